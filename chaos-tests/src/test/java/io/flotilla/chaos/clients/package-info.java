/** Tests of unmodified third-party clients against a cluster. */
@NullMarked
package io.flotilla.chaos.clients;

import org.jspecify.annotations.NullMarked;
