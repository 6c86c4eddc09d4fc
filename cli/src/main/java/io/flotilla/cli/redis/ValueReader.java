package io.flotilla.cli.redis;

import com.google.protobuf.ByteString;
import io.flotilla.cli.client.CliException;
import io.flotilla.proto.follow.SourceValue;
import java.io.IOException;
import java.net.ProtocolException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Reads keys from a source. Results omit the keys that do not exist.
 *
 * <p>A value and its TTL are not read atomically: a write between the two reads appears in the
 * replication stream, so the key is read again. Without a stream, writes have stopped.
 */
public final class ValueReader {
  /** Before Redis 7.0, an expiration time is the sum of two replies. */
  private static final int INEXACT_TOLERANCE_MILLIS = 10;

  private static final int NO_SUCH_KEY = -2;
  private static final int NO_TTL = -1;

  private static final ByteString MEMORY = ByteString.copyFromUtf8("MEMORY");
  private static final ByteString USAGE = ByteString.copyFromUtf8("USAGE");
  private static final ByteString TYPE = ByteString.copyFromUtf8("TYPE");
  private static final ByteString DUMP = ByteString.copyFromUtf8("DUMP");
  private static final ByteString PEXPIRETIME = ByteString.copyFromUtf8("PEXPIRETIME");
  private static final ByteString PTTL = ByteString.copyFromUtf8("PTTL");
  private static final ByteString TIME = ByteString.copyFromUtf8("TIME");

  /**
   * A key's content.
   *
   * @param value the value without its key; null if it exceeded the limit
   */
  public record Dump(@Nullable SourceValue value, long payloadBytes) {}

  private final RedisSource source;
  private boolean refusesMemoryUsage;

  public ValueReader(RedisSource source) {
    this.source = source;
  }

  /**
   * Returns the source's estimate of each key's size, or the size of its name if the source refuses
   * MEMORY USAGE. It may omit a key whose slot is moving.
   */
  public Map<ByteString, Long> sizes(int database, List<ByteString> keys) throws IOException {
    if (!refusesMemoryUsage) {
      try {
        return memoryUsage(database, keys);
      } catch (CliException refusal) {
        refusesMemoryUsage = true;
        source.disconnect(); // Replies are outstanding.
      }
    }
    Map<ByteString, Long> sizes = HashMap.newHashMap(keys.size());
    types(database, keys).keySet().forEach(key -> sizes.put(key, (long) key.size()));
    return sizes;
  }

  private Map<ByteString, Long> memoryUsage(int database, List<ByteString> keys)
      throws IOException {
    Map<ByteString, Long> sizes = HashMap.newHashMap(keys.size());
    for (var each :
        new KeyPipeline(source, 0, key -> List.of(List.of(MEMORY, USAGE, key)))
            .run(database, keys)) {
      RedisReply size = each.getValue().getFirst();
      if (size.type() != RedisReply.Type.NIL) {
        sizes.put(each.getKey(), size.number());
      }
    }
    return sizes;
  }

  public Map<ByteString, String> types(int database, List<ByteString> keys) throws IOException {
    Map<ByteString, String> types = new LinkedHashMap<>();
    new KeyPipeline(source, 0, key -> List.of(List.of(TYPE, key)))
        .run(database, keys)
        .forEach(each -> types.put(each.getKey(), each.getValue().getFirst().text()));
    types.values().removeIf("none"::equals);
    return types;
  }

  /** Returns the keys' contents, and keeps at most this many bytes of them in total. */
  public Map<ByteString, Dump> dumps(int database, List<ByteString> keys, int maxBytes)
      throws IOException {
    boolean exact = source.isRedis7();
    KeyPipeline pipeline =
        new KeyPipeline(
            source,
            maxBytes,
            key ->
                exact
                    ? List.of(List.of(DUMP, key), List.of(PEXPIRETIME, key))
                    : List.of(
                        List.of(DUMP, key), List.of(TIME), List.of(PTTL, key), List.of(TIME)));
    Map<ByteString, Dump> dumps = HashMap.newHashMap(keys.size());
    List<ByteString> imprecise = new ArrayList<>();
    for (var each : pipeline.run(database, keys)) {
      List<RedisReply> replies = each.getValue();
      RedisReply payload = replies.getFirst();
      long ttl = replies.get(exact ? 1 : 2).number();
      if (payload.type() == RedisReply.Type.SKIPPED) {
        dumps.put(each.getKey(), new Dump(null, payload.number()));
      } else if (!exact
          && ttl >= 0
          && millis(replies.get(3)) - millis(replies.get(1)) > INEXACT_TOLERANCE_MILLIS) {
        imprecise.add(each.getKey()); // The server stalled around PTTL.
      } else if (payload.type() != RedisReply.Type.NIL && ttl != NO_SUCH_KEY) {
        SourceValue.Builder value = SourceValue.newBuilder().setPayload(payload.bytes());
        if (ttl != NO_TTL) {
          value
              .setExpiresAtMillis(exact ? ttl : ttl + millis(replies.get(3)))
              .setToleranceMillis(exact ? 0 : INEXACT_TOLERANCE_MILLIS);
        }
        dumps.put(each.getKey(), new Dump(value.build(), payload.bytes().size()));
      }
    }
    if (!imprecise.isEmpty()) {
      long usedBytes = dumps.values().stream().mapToLong(Dump::payloadBytes).sum();
      dumps.putAll(dumps(database, imprecise, (int) Math.max(0, maxBytes - usedBytes)));
    }
    return dumps;
  }

  /** Converts a reply to TIME. */
  public static long millis(RedisReply time) throws ProtocolException {
    return time.at(0).number() * 1000 + time.at(1).number() / 1000;
  }
}
