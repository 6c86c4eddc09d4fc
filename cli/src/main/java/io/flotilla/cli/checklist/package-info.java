/** The production checklist of {@code flotilla check}, as pure functions of a cluster's status. */
@NullMarked
package io.flotilla.cli.checklist;

import org.jspecify.annotations.NullMarked;
