/** Count-min sketches and the CMS commands. */
@NullMarked
package io.flotilla.statemachine.modules.cms;

import org.jspecify.annotations.NullMarked;
