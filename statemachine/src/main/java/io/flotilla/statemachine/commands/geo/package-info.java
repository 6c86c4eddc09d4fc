/**
 * Geo commands, which store positions as sorted set members: adding, distances and area searches.
 */
@NullMarked
package io.flotilla.statemachine.commands.geo;

import org.jspecify.annotations.NullMarked;
