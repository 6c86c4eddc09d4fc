/**
 * ACL users and permissions, stored in the cluster metadata and enforced for every session on every
 * node.
 */
@NullMarked
package io.flotilla.node.acl;

import org.jspecify.annotations.NullMarked;
