/**
 * The servers under test, Flotilla and Redis: starting them, connecting to them and reading their
 * resource usage. Depends on no other benchmark package.
 */
@NullMarked
package io.flotilla.bench.server;

import org.jspecify.annotations.NullMarked;
