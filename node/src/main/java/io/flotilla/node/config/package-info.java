/** A node's typed settings and limits, each with its rationale. An unknown key prevents startup. */
@NullMarked
package io.flotilla.node.config;

import org.jspecify.annotations.NullMarked;
