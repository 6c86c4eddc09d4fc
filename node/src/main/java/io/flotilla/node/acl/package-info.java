/** Users and their rights: one truth in the metadata, obeyed by every session of every node. */
@NullMarked
package io.flotilla.node.acl;

import org.jspecify.annotations.NullMarked;
