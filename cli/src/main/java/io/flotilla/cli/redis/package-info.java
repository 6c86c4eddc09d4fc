/** Reads values and the replication stream from a running Redis, Valkey or Redis Cluster. */
@NullMarked
package io.flotilla.cli.redis;

import org.jspecify.annotations.NullMarked;
