package io.flotilla.node.rdbimport;

import io.flotilla.proto.admin.ImportExisting;
import io.flotilla.proto.nodes.LoadOutcome;
import io.flotilla.statemachine.bytes.Printable;
import java.util.Arrays;

/** Decides what an import does with a key that already exists in the cluster. */
record ConflictPolicy(ImportExisting action) {
  /** Whether existing keys are overwritten, in which case they need not be compared. */
  boolean replaces() {
    return action == ImportExisting.IMPORT_EXISTING_REPLACE;
  }

  /**
   * Counts an existing key as identical or skipped.
   *
   * @throws ImportException if the key differs and the policy is not to skip it
   */
  void resolve(
      byte[] key,
      byte[] fingerprint,
      long expiresAtMillis,
      LoadOutcome current,
      ImportCounters counters) {
    if (current.getDeadlineMillis() == expiresAtMillis
        && Arrays.equals(current.getFingerprint().toByteArray(), fingerprint)) {
      counters.same();
    } else if (action == ImportExisting.IMPORT_EXISTING_SKIP) {
      counters.existing();
    } else {
      throw new ImportException(
          ImportException.Kind.KEY_EXISTS,
          "key "
              + Printable.quoted(key)
              + " exists in the cluster with a different value or expiration time");
    }
  }
}
