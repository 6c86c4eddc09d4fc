package io.flotilla.cli.redis;

import com.google.protobuf.ByteString;
import com.google.protobuf.TextFormat;
import io.flotilla.proto.metadata.SearchIndex;
import java.io.IOException;
import java.net.ProtocolException;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * The search indexes of a source. RediSearch has no command that lists aliases.
 *
 * @param listed whether FT._LIST succeeded on a master
 * @param definitions the distinct definitions of all masters
 * @param problems why other definitions could not be read
 */
public record SourceIndexes(boolean listed, Set<SearchIndex> definitions, Set<String> problems) {
  public static final SourceIndexes NONE = new SourceIndexes(false, Set.of(), Set.of());

  public static SourceIndexes read(RedisSource source) throws IOException {
    SourceIndexes found = new SourceIndexes(true, new LinkedHashSet<>(), new LinkedHashSet<>());
    boolean listed = false;
    for (ServerInfo master : source.masters()) {
      RedisConnection connection = source.connection(master.address());
      connection.select(0);
      RedisReply names = call(connection, RedisConnection.arguments("FT._LIST"));
      listed |= !names.isError();
      // A user without this permission may migrate a Redis 8 that does not use search.
      if (names.isError()
          && !names.text().startsWith("ERR unknown command")
          && source.usedCommands().stream().anyMatch(name -> name.matches("ft\\.[a-z]+"))) {
        found.problems.add("list: the source refuses FT._LIST: " + names.text());
      }
      for (RedisReply name : names.elements()) {
        found.add(
            name, call(connection, List.of(ByteString.copyFromUtf8("FT.INFO"), name.bytes())));
      }
    }
    return new SourceIndexes(listed, found.definitions, found.problems);
  }

  private void add(RedisReply name, RedisReply info) {
    String quoted = '"' + TextFormat.escapeBytes(name.bytes()) + '"';
    if (info.isError()) {
      problems.add(quoted + ": FT.INFO failed: " + info.text());
      return;
    }
    try {
      definitions.add(
          SearchIndex.newBuilder()
              .setName(name.bytes())
              .addAllArguments(IndexInfo.createArguments(info))
              .build());
    } catch (ProtocolException e) {
      problems.add(quoted + ": the reply to FT.INFO has an unknown format");
    }
  }

  private static RedisReply call(RedisConnection connection, List<ByteString> command)
      throws IOException {
    connection.send(command);
    RedisReply reply = connection.receive();
    if (reply.isTemporaryError()) {
      connection.check(reply, command.getFirst().toStringUtf8());
    }
    return reply;
  }
}
