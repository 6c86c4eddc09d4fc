package io.flotilla.cli.redis;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Extracts the names of the changed keys from a replication stream. Values are skipped. */
final class ChangeParser {
  private static final Set<String> WITHOUT_DATA =
      Set.of("ping", "replconf", "publish", "spublish", "script");

  /** A master also sends these while it refuses writes: for expiration, eviction and PFCOUNT. */
  private static final Set<String> HOUSEKEEPING = Set.of("del", "unlink", "hdel", "pfcount");

  /** These write to another database than the selected one. */
  private static final Set<String> CROSS_DATABASE = Set.of("move", "copy");

  /** Changes of search indexes, including their internal forms such as FT._CREATEIFNX. */
  private static final Pattern INDEX_CHANGE =
      Pattern.compile("_?ft\\._?(create|alter|alias|drop).*");

  /** The heap that an argument takes besides its bytes. */
  private static final int ARGUMENT_OVERHEAD_BYTES = 64;

  private static final int NO_SLOT = -1;
  private static final int SEVERAL_SLOTS = -2;

  /** Runs COMMAND GETKEYS. */
  interface KeyLookup {
    /** Returns a command's keys; empty if the server cannot name any. */
    List<ByteString> keysOf(List<ByteString> command) throws IOException;
  }

  private final RespReader in;
  private final CommandKeys table;
  private final KeyLookup lookup;
  private final ChangeListener listener;
  private int database;
  private boolean commandDeletes;
  private int commandSlot = NO_SLOT;
  private int transactionSlot = NO_SLOT;
  private boolean commandIsCopied;

  /** The keys that one SCAN expires also arrive as a transaction. */
  private boolean transactionWrites;

  ChangeParser(
      RespReader in, CommandKeys table, KeyLookup lookup, ChangeListener listener, int database) {
    this.in = in;
    this.table = table;
    this.lookup = lookup;
    this.listener = listener;
    this.database = database;
  }

  int selectedDatabase() {
    return database;
  }

  /** Whether the last command was a deletion, expiration or eviction in a copied database. */
  boolean wasDeletion() {
    return commandDeletes && commandIsCopied;
  }

  /** Reads one command. Returns whether it is certainly a client's write to a copied database. */
  boolean next() throws IOException {
    String header = in.line();
    long count = RespReader.number(header.substring(1));
    if (header.charAt(0) != '*' || count < 1) {
      throw RespReader.malformed();
    }
    List<ByteString> command = new ArrayList<>();
    String name = readName(command);
    String fullName =
        count > 1 && table.hasSubcommands(name) ? name + "|" + readName(command) : name;
    CommandKeys.Range range = CROSS_DATABASE.contains(name) ? null : table.range(fullName);
    commandSlot = NO_SLOT;
    commandIsCopied = false;
    commandDeletes = HOUSEKEEPING.contains(name) && !name.equals("pfcount");
    if (WITHOUT_DATA.contains(name)) {
      readKeys(command.size(), count, null);
    } else if (name.contains("ft.") && INDEX_CHANGE.matcher(name).matches()) {
      readKeys(command.size(), count, null);
      indexChanged(name);
    } else if (range != null) {
      readKeys(command.size(), count, range);
    } else if (readArguments(command, count)) {
      interpret(name, command);
    } else {
      unknownKeys(name);
    }
    if (commandSlot == SEVERAL_SLOTS) {
      listener.multiSlotWrite(database, name.toUpperCase(Locale.ROOT));
    }
    if (commandSlot == NO_SLOT) {
      return false;
    }
    boolean isWrite = !HOUSEKEEPING.contains(name);
    transactionSlot = merge(transactionSlot, commandSlot);
    transactionWrites |= isWrite;
    if (isWrite && !listener.copies(database)) {
      listener.otherDatabaseWritten(database);
    }
    return isWrite && commandIsCopied;
  }

  private String readName(List<ByteString> command) throws IOException {
    command.add(in.reply(RedisConnection.MAX_STRING_BYTES).bytes());
    return command.getLast().toStringUtf8().toLowerCase(Locale.ROOT);
  }

  private void readKeys(int from, long count, CommandKeys.@Nullable Range range)
      throws IOException {
    for (long i = from; i < count; i++) {
      boolean isKey = range != null && range.contains(i, count);
      RedisReply argument = in.reply(isKey ? RedisConnection.MAX_STRING_BYTES : 0);
      if (isKey && argument.type() == RedisReply.Type.SKIPPED) {
        listener.unknownKeysChanged("the source wrote a key with a very long name");
      } else if (isKey) {
        changed(database, argument.bytes());
      }
    }
  }

  /** Reads the rest of a command. Returns false if it is too large to keep. */
  private boolean readArguments(List<ByteString> command, long count) throws IOException {
    int remainingBytes = RedisConnection.MAX_STRING_BYTES;
    while (command.size() < count) {
      RedisReply argument = in.reply(remainingBytes);
      command.add(argument.bytes());
      if (argument.type() == RedisReply.Type.SKIPPED) {
        readKeys(command.size(), count, null);
        return false;
      }
      remainingBytes -= argument.bytes().size() + ARGUMENT_OVERHEAD_BYTES;
    }
    return true;
  }

  private void interpret(String name, List<ByteString> command) throws IOException {
    switch (name) {
      case "select" -> database = databaseAt(command, 1);
      case "multi" -> {
        transactionSlot = NO_SLOT;
        transactionWrites = false;
      }
      case "exec" -> {
        if (transactionWrites && transactionSlot == SEVERAL_SLOTS) {
          listener.multiSlotWrite(database, "MULTI or a script");
        }
      }
      case "function" -> listener.definitionsChanged();
      case "flushdb" -> listener.databaseFlushed(database);
      case "flushall", "swapdb" -> unknownKeys(name);
      case "eval", "evalsha" -> // A script can write keys that it does not declare.
          listener.unknownKeysChanged(
              "the source replicates whole scripts; set lua-replicate-commands to yes");
      case "move" -> {
        changed(databaseAt(command, 2), command.get(1));
        changed(database, command.get(1));
      }
      case "copy" -> copy(command);
      default -> {
        List<ByteString> keys = lookup.keysOf(command);
        keys.forEach(key -> changed(database, key));
        if (keys.isEmpty()) {
          unknownKeys(name);
        }
      }
    }
  }

  private void indexChanged(String command) {
    if (command.contains("drop")) {
      unknownKeys(command); // It may have deleted the documents.
    } else {
      listener.definitionsChanged();
    }
  }

  private void copy(List<ByteString> command) throws IOException {
    int destination = database;
    for (int i = 3; i < command.size(); i++) {
      if (command.get(i).toStringUtf8().equalsIgnoreCase("db")) {
        destination = databaseAt(command, i + 1);
      }
    }
    commandSlot = SlotMap.slot(command.get(1));
    changed(destination, command.get(2));
  }

  private static int databaseAt(List<ByteString> command, int index) throws IOException {
    return Math.toIntExact(RespReader.number(command.get(index).toStringUtf8()));
  }

  private void unknownKeys(String name) {
    listener.unknownKeysChanged("the source ran " + name.toUpperCase(Locale.ROOT));
  }

  private void changed(int keyDatabase, ByteString key) {
    commandSlot = merge(commandSlot, SlotMap.slot(key));
    commandIsCopied |= listener.copies(keyDatabase);
    listener.keyChanged(keyDatabase, key);
  }

  private static int merge(int slotSoFar, int slot) {
    return slotSoFar == NO_SLOT || slotSoFar == slot ? slot : SEVERAL_SLOTS;
  }
}
