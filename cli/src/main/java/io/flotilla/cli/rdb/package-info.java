/**
 * Dump files for backup, restore and import: reading and writing them, streaming them to a node,
 * and recording checkpoints. Only nodes parse the keys in a dump.
 */
@NullMarked
package io.flotilla.cli.rdb;

import org.jspecify.annotations.NullMarked;
