package io.flotilla.node.rdbimport;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.flotilla.proto.nodes.LoadCommand;
import io.flotilla.proto.nodes.LoadOutcome;
import io.flotilla.proto.nodes.LoadRequest;
import io.flotilla.proto.nodes.LoadResponse;
import io.flotilla.proto.nodes.LoadVerdict;
import io.flotilla.proto.nodes.LoadWork;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.keyspace.Databases;
import java.util.List;

/** Builds import work items for a leader, and responses that give all items the same outcome. */
public final class ImportBatch {
  private static final ByteString RESTORE = ByteString.copyFromUtf8("RESTORE");
  private static final ByteString NO_TTL = ByteString.copyFromUtf8("0");
  private static final ByteString ABSTTL = ByteString.copyFromUtf8("ABSTTL");
  private static final ByteString REPLACE = ByteString.copyFromUtf8("REPLACE");

  private ImportBatch() {}

  /** Returns a command with these arguments, without copying them. */
  static byte[][] command(byte[]... args) {
    return args;
  }

  static byte[] arg(String text) {
    return Ascii.bytes(text);
  }

  static byte[] arg(long number) {
    return Ascii.bytes(Long.toString(number));
  }

  /** Creates a work item that applies these commands atomically at one log position. */
  public static LoadWork of(List<byte[][]> commands) {
    LoadWork.Builder work = LoadWork.newBuilder();
    for (byte[][] command : commands) {
      LoadCommand.Builder b = LoadCommand.newBuilder();
      for (byte[] argument : command) {
        b.addArguments(UnsafeByteOperations.unsafeWrap(argument));
      }
      work.addCommands(b);
    }
    return work.build();
  }

  /** Creates a work item that stores a DUMP payload. */
  static LoadWork restore(byte[] key, byte[] payload, long expiresAtMillis, boolean replace) {
    boolean expires = expiresAtMillis != Expirable.NEVER;
    LoadCommand.Builder command =
        LoadCommand.newBuilder()
            .addArguments(RESTORE)
            .addArguments(UnsafeByteOperations.unsafeWrap(key))
            .addArguments(expires ? UnsafeByteOperations.unsafeWrap(arg(expiresAtMillis)) : NO_TTL)
            .addArguments(UnsafeByteOperations.unsafeWrap(payload));
    if (expires) {
      command.addArguments(ABSTTL);
    }
    if (replace) {
      command.addArguments(REPLACE);
    }
    return LoadWork.newBuilder().addCommands(command).build();
  }

  /** The same work in another database. */
  static LoadWork inDatabase(int database, LoadWork work) {
    return database == Databases.FIRST ? work : work.toBuilder().setDatabase(database).build();
  }

  /** Creates a work item that reads a key's fingerprint and expiration time. */
  static LoadWork compare(byte[] key) {
    return LoadWork.newBuilder().setCompare(UnsafeByteOperations.unsafeWrap(key)).build();
  }

  /** Converts protobuf bytes to an argument. */
  static byte[] bytes(ByteString bytes) {
    return bytes.toByteArray();
  }

  /** Creates a response in which every work item failed for the given reason. */
  public static LoadResponse allFailed(LoadRequest request, LoadVerdict verdict, String reason) {
    LoadResponse.Builder b = LoadResponse.newBuilder();
    LoadOutcome outcome = LoadOutcome.newBuilder().setVerdict(verdict).setError(reason).build();
    for (int i = 0; i < request.getWorkCount(); i++) {
      b.addOutcomes(outcome);
    }
    return b.build();
  }
}
