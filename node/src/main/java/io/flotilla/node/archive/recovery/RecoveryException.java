package io.flotilla.node.archive.recovery;

import io.flotilla.proto.recovery.RecoveryFailure;
import io.flotilla.proto.recovery.RecoveryFailure.Kind;
import java.io.IOException;

/** A failure whose message is ready for the user. Its kind determines the CLI's exit code. */
final class RecoveryException extends IOException {
  private static final long serialVersionUID = 1;
  private static final String DAMAGED = "damaged-archive";

  private final Kind kind;
  private final String reason;

  RecoveryException(Kind kind, String reason, String problem) {
    super(problem);
    this.kind = kind;
    this.reason = reason;
  }

  /** An object is missing or corrupt, or the objects contradict each other. */
  static RecoveryException damaged(String problem) {
    return new RecoveryException(Kind.KIND_UNRECOVERABLE, DAMAGED, problem);
  }

  /** The archive does not hold the requested point. */
  static RecoveryException unavailable(String problem) {
    return new RecoveryException(Kind.KIND_UNRECOVERABLE, "not-recoverable", problem);
  }

  boolean isDamage() {
    return reason.equals(DAMAGED);
  }

  /** The message, which begins in lower case and has no final period. */
  String problem() {
    return String.valueOf(getMessage());
  }

  RecoveryFailure toFailure() {
    String sentence = Character.toUpperCase(problem().charAt(0)) + problem().substring(1) + ".";
    return RecoveryFailure.newBuilder()
        .setKind(kind)
        .setReason(reason)
        .setMessage(sentence)
        .build();
  }
}
