/**
 * The connection to the admin API, and the types that all commands use: the environment, failures
 * and exit codes. Depends on no other CLI package.
 */
@NullMarked
package io.flotilla.cli.client;

import org.jspecify.annotations.NullMarked;
