/** JSONPath and Redis's legacy paths: their parser, and their metered evaluation. */
@NullMarked
package io.flotilla.statemachine.modules.json.path;

import org.jspecify.annotations.NullMarked;
