/** The decisions of {@code flotilla node join} and {@code node trim}, which run unattended. */
@NullMarked
package io.flotilla.cli.membership;

import org.jspecify.annotations.NullMarked;
