package io.flotilla.statemachine.metadata;

import io.flotilla.proto.metadata.MetadataVerdict;

/**
 * Result of applying a metadata change.
 *
 * <p>All changes are idempotent: a repeated entry returns {@link Already}, so a proposer that does
 * not know the outcome of its entry can propose it again to find out. The version is that of the
 * state after the entry: the index of the last entry that changed anything.
 */
public sealed interface ApplyResult {
  /** The state's version after the entry. */
  long version();

  /** Whether the state is now as requested. */
  default boolean done() {
    return this instanceof Applied || this instanceof Already;
  }

  /** This entry made the requested change. */
  record Applied(long version) implements ApplyResult {}

  /** The state was already as requested. */
  record Already(long version) implements ApplyResult {}

  /** A concurrent change or the current state prevents the change; nothing was changed. */
  record Conflict(long version, String reason) implements ApplyResult {}

  /** The change is invalid; nothing was changed. */
  record Invalid(long version, String reason) implements ApplyResult {}

  /** Converts the result to protobuf. */
  default MetadataVerdict message() {
    MetadataVerdict.Builder b = MetadataVerdict.newBuilder().setVersion(version());
    return switch (this) {
      case Applied a -> b.setKind(MetadataVerdict.Kind.KIND_APPLIED).build();
      case Already a -> b.setKind(MetadataVerdict.Kind.KIND_ALREADY).build();
      case Conflict c -> b.setKind(MetadataVerdict.Kind.KIND_CONFLICT).setText(c.reason()).build();
      case Invalid i -> b.setKind(MetadataVerdict.Kind.KIND_INVALID).setText(i.reason()).build();
    };
  }

  /** Converts a result from protobuf. An unknown kind is an error of the sender. */
  static ApplyResult of(MetadataVerdict message) {
    return switch (message.getKind()) {
      case KIND_APPLIED -> new Applied(message.getVersion());
      case KIND_ALREADY -> new Already(message.getVersion());
      case KIND_CONFLICT -> new Conflict(message.getVersion(), message.getText());
      case KIND_INVALID -> new Invalid(message.getVersion(), message.getText());
      case KIND_UNSPECIFIED, UNRECOGNIZED ->
          throw new IllegalArgumentException(
              "unknown metadata result kind " + message.getKindValue());
    };
  }
}
