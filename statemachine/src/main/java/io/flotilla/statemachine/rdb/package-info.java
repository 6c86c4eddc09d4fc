/** Redis's RDB serialization format, used by DUMP, RESTORE and RDB files. */
@NullMarked
package io.flotilla.statemachine.rdb;

import org.jspecify.annotations.NullMarked;
