/** The places that hold an archive: a shared directory or an S3 bucket. */
@NullMarked
package io.flotilla.node.archive.store;

import org.jspecify.annotations.NullMarked;
