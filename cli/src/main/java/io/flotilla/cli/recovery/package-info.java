/** Reading an archive through the node executable, and parsing the point to recover. */
@NullMarked
package io.flotilla.cli.recovery;

import org.jspecify.annotations.NullMarked;
