package io.flotilla.statemachine.datatypes;

/**
 * Estimates the memory of a {@link Value#draft} or {@link Value#checkpoint}.
 *
 * <p>The results depend only on replicated state. They decide whether a script can be undone, so
 * changing them requires a new feature level.
 */
public final class CopyCosts {
  /** A value of up to this size may share nothing with its copy. */
  private static final int UNSHARED_BYTES = 16 << 10;

  /** The root of a {@link LeafSequence}, or a list of pages, relative to the value. */
  private static final int ROOT_FRACTION = 4096;

  /** A consumer group without its consumers and pending entries, which are shared. */
  private static final int GROUP_BYTES = 512;

  private CopyCosts() {}

  /** Whether a copy shares the value's parts until they change. */
  public static boolean isShared(Value value) {
    return value.footprint() > UNSHARED_BYTES && !isOneArray(value);
  }

  /** The memory that it takes before any write. */
  public static long initialBytes(Value value) {
    return isShared(value) ? UNSHARED_BYTES + rootBytes(value) : value.footprint();
  }

  /** The memory that the copy of a {@linkplain #isShared shared} value does not share. */
  public static long rootBytes(Value value) {
    long groups = value instanceof StreamValue stream ? stream.groups().size() : 0;
    return value.footprint() / ROOT_FRACTION + groups * GROUP_BYTES;
  }

  /** The memory that it takes once every part of the value has changed. */
  public static long maxBytes(Value value) {
    long bytes = value.footprint();
    return value instanceof StringValue || value instanceof ModuleValue
        ? bytes * CopiedBlocks.BLOCK_FOOTPRINT / CopiedBlocks.BLOCK_BYTES
        : bytes;
  }

  /** Settings can make such a collection arbitrarily large. */
  private static boolean isOneArray(Value value) {
    String encoding = value.encoding();
    return encoding.startsWith("listpack") || encoding.equals("intset");
  }
}
