package io.flotilla.node.resp;

/**
 * Size limits for a single request. Exceeding a protocol limit closes the connection, as in Redis.
 * A well-formed request that is merely too large is read to its end, discarded, and gets an error
 * reply.
 *
 * @param maxBulkBytes Redis's proto-max-bulk-len: the longest single argument
 * @param maxRequestBytes the largest request, by {@link RequestDecoder#cost}: at least what fits in
 *     a log entry, and not much more, so that little is buffered that cannot be proposed
 */
public record RequestLimits(long maxBulkBytes, long maxRequestBytes) {
  /** Redis's default for proto-max-bulk-len. */
  public static final long DEFAULT_MAX_BULK_BYTES = 512L << 20;

  /**
   * Memory limit for one request, including its arguments' headers, sized so that a million short
   * arguments fit. Whether it fits in a log entry is checked when it is proposed.
   */
  public static final long DEFAULT_MAX_REQUEST_BYTES = 32L << 20;

  /**
   * Maximum number of arguments per request, as in Redis. The memory limit applies long before
   * this.
   */
  public static final int MAX_ARGUMENTS = Integer.MAX_VALUE;

  /** Maximum length of a line (an inline command, a count or a length), as in Redis. */
  public static final int MAX_LINE_BYTES = 64 << 10;

  /** Maximum number of arguments from an unauthenticated client, as in Redis. */
  public static final int MAX_UNAUTHENTICATED_ARGUMENTS = 10;

  /** Maximum argument length from an unauthenticated client, as in Redis. */
  public static final int MAX_UNAUTHENTICATED_BULK_BYTES = 16 << 10;

  /** Maximum unread reply bytes of an unauthenticated client, so that it cannot tie up memory. */
  public static final int MAX_UNAUTHENTICATED_OUTPUT_BYTES = 16 << 10;

  /** Redis's limits where Redis has them. */
  public static final RequestLimits DEFAULTS =
      new RequestLimits(DEFAULT_MAX_BULK_BYTES, DEFAULT_MAX_REQUEST_BYTES);
}
