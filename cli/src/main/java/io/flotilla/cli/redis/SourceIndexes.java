package io.flotilla.cli.redis;

import com.google.protobuf.ByteString;
import com.google.protobuf.TextFormat;
import io.flotilla.proto.metadata.SearchIndex;
import java.io.IOException;
import java.net.ProtocolException;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The search indexes of a source.
 *
 * <p>FT.ALIASLIST exists from Redis 8.10 on. An earlier version resolves an alias with FT.INFO, but
 * cannot list them: the replication stream has only their changes, and the RDB file has them only
 * if it also has all keys. The user therefore names them.
 *
 * @param listed whether FT._LIST succeeded on a master
 * @param listsAliases whether FT.ALIASLIST succeeded for every index
 * @param definitions the distinct definitions of all masters, with the listed and named aliases
 * @param problems why other definitions or aliases could not be read
 */
public record SourceIndexes(
    boolean listed, boolean listsAliases, List<SearchIndex> definitions, List<String> problems) {
  public static final SourceIndexes NONE = new SourceIndexes(false, false, List.of(), List.of());

  /** Reads the definitions, the aliases that the source lists, and the aliases with these names. */
  public static SourceIndexes read(RedisSource source, List<String> aliasNames) throws IOException {
    Reader reader = new Reader();
    for (ServerInfo master : source.masters()) {
      RedisConnection connection = source.connection(master.address());
      connection.select(0);
      reader.readIndexes(source, connection);
      for (String alias : aliasNames) {
        reader.resolve(connection, ByteString.copyFromUtf8(alias));
      }
    }
    return reader.result();
  }

  /** Merges the replies of the masters. */
  private static final class Reader {
    private final Set<SearchIndex> definitions = new LinkedHashSet<>();
    private final Map<ByteString, ByteString> indexOfAlias = new LinkedHashMap<>();
    private final Set<String> problems = new LinkedHashSet<>();
    private boolean listed;
    private boolean listsAliases = true;

    void readIndexes(RedisSource source, RedisConnection connection) throws IOException {
      RedisReply names = call(connection, "FT._LIST");
      listed |= !names.isError();
      // A user without this permission may migrate a Redis 8 that does not use search.
      if (names.isError()
          && !names.text().startsWith("ERR unknown command")
          && source.usedCommands().stream().anyMatch(name -> name.matches("ft\\.[a-z]+"))) {
        problems.add("list: the source refuses FT._LIST: " + names.text());
      }
      for (RedisReply name : names.elements()) {
        addDefinition(name.bytes(), call(connection, "FT.INFO", name.bytes()));
        if (listsAliases) {
          RedisReply aliases = call(connection, "FT.ALIASLIST", name.bytes());
          listsAliases = !aliases.isError();
          aliases.elements().forEach(alias -> addAlias(alias.bytes(), name.bytes()));
        }
      }
    }

    private void addDefinition(ByteString name, RedisReply info) {
      if (info.isError()) {
        problems.add(quoted(name) + ": FT.INFO failed: " + info.text());
        return;
      }
      try {
        definitions.add(
            SearchIndex.newBuilder()
                .setName(name)
                .addAllArguments(IndexInfo.createArguments(info))
                .build());
      } catch (ProtocolException e) {
        problems.add(quoted(name) + ": the reply to FT.INFO has an unknown format");
      }
    }

    void resolve(RedisConnection connection, ByteString alias) throws IOException {
      RedisReply info = call(connection, "FT.INFO", alias);
      ByteString index = IndexInfo.name(info);
      if (info.isError()) {
        problems.add("alias " + quoted(alias) + ": FT.INFO failed: " + info.text());
      } else if (index.isEmpty() || index.equals(alias)) {
        problems.add("alias " + quoted(alias) + ": FT.INFO does not report it as an alias");
      } else {
        addAlias(alias, index);
      }
    }

    private void addAlias(ByteString alias, ByteString index) {
      if (!indexOfAlias.computeIfAbsent(alias, first -> index).equals(index)) {
        problems.add("alias " + quoted(alias) + ": the masters resolve it to different indexes");
      }
    }

    SourceIndexes result() {
      return new SourceIndexes(
          listed,
          listsAliases,
          definitions.stream().map(this::withAliases).toList(),
          List.copyOf(problems));
    }

    private SearchIndex withAliases(SearchIndex definition) {
      SearchIndex.Builder index = definition.toBuilder();
      indexOfAlias.forEach((alias, name) -> {
        if (name.equals(definition.getName())) {
          index.addAliases(alias);
        }
      });
      return index.build();
    }
  }

  private static String quoted(ByteString name) {
    return '"' + TextFormat.escapeBytes(name) + '"';
  }

  private static RedisReply call(RedisConnection connection, String name, ByteString... arguments)
      throws IOException {
    List<ByteString> command = RedisConnection.arguments(name);
    command.addAll(List.of(arguments));
    connection.send(command);
    RedisReply reply = connection.receive();
    if (reply.isTemporaryError()) {
      connection.check(reply, name);
    }
    return reply;
  }
}
