package io.flotilla.cli.redis;

import com.google.protobuf.ByteString;
import java.net.ProtocolException;
import java.util.List;
import java.util.regex.Pattern;

/**
 * A RESP2 reply.
 *
 * @param bytes the content of a string or error, or the digits of an integer
 */
public record RedisReply(Type type, ByteString bytes, List<RedisReply> elements) {
  private static final Pattern TEMPORARY =
      Pattern.compile(
          "(LOADING|BUSY|TRYAGAIN|CLUSTERDOWN|MASTERDOWN|NOMASTERLINK|MOVED|ASK|REDIRECT|ERR max number) ");

  /** The kinds of replies. */
  public enum Type {
    SCALAR,
    NIL,
    ARRAY,
    ERROR,
    /** A string over the reader's limit. The reply holds its length instead of its content. */
    SKIPPED
  }

  static RedisReply of(Type type, String text) {
    return new RedisReply(type, ByteString.copyFromUtf8(text), List.of());
  }

  public boolean isError() {
    return type == Type.ERROR;
  }

  boolean isTemporaryError() {
    return isError() && TEMPORARY.matcher(text()).lookingAt();
  }

  public String text() {
    return bytes.toStringUtf8();
  }

  public long number() throws ProtocolException {
    return RespReader.number(bytes);
  }

  public RedisReply at(int index) throws ProtocolException {
    if (index >= elements.size()) {
      throw RespReader.malformed();
    }
    return elements.get(index);
  }
}
