package io.flotilla.statemachine.modules.json.document;

/** The limits of a document. Changing one requires a new feature level. */
public final class JsonLimits {
  /** Nested containers, as in Redis. It also bounds the recursion over a document. */
  public static final int MAX_DEPTH = 127;

  /** The length of the compact text, so that any document can be read and dumped whole. */
  public static final int MAX_TEXT_BYTES = 64 << 20;

  /** The error for exceeding {@link #MAX_DEPTH}. */
  public static final String TOO_DEEP = "ERR recursion limit exceeded";

  /** The error for exceeding {@link #MAX_TEXT_BYTES}. */
  public static final String TOO_LARGE = "ERR JSON document exceeds maximum allowed size (64 MiB)";

  private JsonLimits() {}
}
