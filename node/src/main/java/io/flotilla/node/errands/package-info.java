/** What features share whose commands are said to one node and done for the whole cluster. */
@NullMarked
package io.flotilla.node.errands;

import org.jspecify.annotations.NullMarked;
