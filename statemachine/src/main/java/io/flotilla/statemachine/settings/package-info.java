/** The cluster settings: their names, accepted values, defaults and feature levels. */
@NullMarked
package io.flotilla.statemachine.settings;

import org.jspecify.annotations.NullMarked;
