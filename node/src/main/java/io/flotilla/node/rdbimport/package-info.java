/** Loads keys into a running cluster, from RDB files or from the DUMP payloads of a server. */
@NullMarked
package io.flotilla.node.rdbimport;

import org.jspecify.annotations.NullMarked;
