/**
 * Recovers a cluster that has permanently lost its quorum from one surviving data directory ({@code
 * flotilla unsafe-recover}).
 */
@NullMarked
package io.flotilla.node.recovery;

import org.jspecify.annotations.NullMarked;
