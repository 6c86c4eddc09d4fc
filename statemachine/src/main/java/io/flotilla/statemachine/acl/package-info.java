/** Parses and evaluates Redis ACL rules. The node and scripts share this code. */
@NullMarked
package io.flotilla.statemachine.acl;

import org.jspecify.annotations.NullMarked;
