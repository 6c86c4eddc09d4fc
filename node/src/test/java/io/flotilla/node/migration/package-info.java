/** Tests of slot migration between bare state machines. */
@NullMarked
package io.flotilla.node.migration;

import org.jspecify.annotations.NullMarked;
