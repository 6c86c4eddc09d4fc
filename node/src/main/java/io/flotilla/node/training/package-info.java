/**
 * Runs a short workload against a three-node cluster in one process, so that the JVM can write the
 * AOT startup cache (bin/lib/aot.sh).
 */
@NullMarked
package io.flotilla.node.training;

import org.jspecify.annotations.NullMarked;
