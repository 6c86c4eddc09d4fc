/** An S3-compatible store for tests. */
@NullMarked
package io.flotilla.testing.s3;

import org.jspecify.annotations.NullMarked;
