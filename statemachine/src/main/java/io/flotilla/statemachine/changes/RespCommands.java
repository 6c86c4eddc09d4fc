package io.flotilla.statemachine.changes;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.bytes.PagedBytes;
import io.flotilla.statemachine.keyspace.Databases;
import java.util.ArrayList;
import java.util.List;

/** Encodes commands in RESP. Each sequence starts and ends in database 0. */
public final class RespCommands {

  public static final ByteString MULTI = of("MULTI");
  public static final ByteString EXEC = of("EXEC");
  static final ByteString FLUSHDB = of("FLUSHDB", "ASYNC");

  /** An argument of this length is shared instead of copied. */
  static final int SHARED_BYTES = 16 << 10;

  private static final int INITIAL_BYTES = 256;

  private final List<ByteString> pieces = new ArrayList<>();
  private ByteSink sink = new ByteSink(INITIAL_BYTES);
  private int selected = Databases.FIRST;

  /** Encodes one command. An argument that is not a byte array stands for its text. */
  public static ByteString of(Object... arguments) {
    RespCommands commands = new RespCommands();
    commands.add(Databases.FIRST, argv(arguments));
    return commands.take();
  }

  /** Converts each argument to a byte array, unless it is {@link PagedBytes}. */
  static Object[] argv(Object... arguments) {
    Object[] argv = new Object[arguments.length];
    for (int i = 0; i < argv.length; i++) {
      Object each = arguments[i];
      argv[i] =
          each instanceof byte[] || each instanceof PagedBytes
              ? each
              : Ascii.bytes(each.toString());
    }
    return argv;
  }

  /** The length of an element of {@link #argv}. */
  static int lengthOf(Object argument) {
    return argument instanceof byte[] bytes ? bytes.length : ((PagedBytes) argument).length();
  }

  /** Appends a command, whose arguments must never be modified. */
  void add(int database, Object[] argv) {
    select(database);
    add(argv);
  }

  /** Appends a command that uses no database. */
  void add(Object[] argv) {
    header('*', argv.length);
    for (Object argument : argv) {
      header('$', lengthOf(argument));
      if (argument instanceof byte[] bytes && bytes.length < SHARED_BYTES) {
        sink.raw(bytes, 0, bytes.length);
      } else {
        endPiece();
        pieces.add(
            argument instanceof byte[] bytes
                ? UnsafeByteOperations.unsafeWrap(bytes)
                : ((PagedBytes) argument).toByteString());
      }
      sink.u8('\r').u8('\n');
    }
    if (sink.size() >= SHARED_BYTES) {
      endPiece();
    }
  }

  private void select(int database) {
    if (database != selected) {
      selected = database;
      add(argv("SELECT", database));
    }
  }

  private void header(char type, int number) {
    byte[] digits = Integers.format(number);
    sink.u8(type).raw(digits, 0, digits.length).u8('\r').u8('\n');
  }

  private void endPiece() {
    pieces.add(ByteString.copyFrom(sink.array(), 0, sink.size()));
    sink.clear();
  }

  /** Returns the commands so far, and starts a new sequence. */
  ByteString take() {
    select(Databases.FIRST);
    endPiece();
    ByteString all = ByteString.copyFrom(pieces);
    pieces.clear();
    if (sink.array().length > 4 * SHARED_BYTES) {
      sink = new ByteSink(INITIAL_BYTES);
    }
    return all;
  }
}
