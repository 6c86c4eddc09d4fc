/** Creates and reads the certificates of a cluster and its clients. */
@NullMarked
package io.flotilla.cli.cert;

import org.jspecify.annotations.NullMarked;
