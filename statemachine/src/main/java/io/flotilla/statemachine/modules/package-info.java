/** The data types that Redis implements in modules: one package per type, and their registry. */
@NullMarked
package io.flotilla.statemachine.modules;

import org.jspecify.annotations.NullMarked;
