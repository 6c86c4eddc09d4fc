/** The audit log: who changed or exported what, and who was refused. */
@NullMarked
package io.flotilla.node.audit;

import org.jspecify.annotations.NullMarked;
