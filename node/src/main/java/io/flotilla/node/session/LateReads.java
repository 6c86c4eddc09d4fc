package io.flotilla.node.session;

import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.command.Coverage;
import io.flotilla.statemachine.reply.Reply;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Finds a search that cannot run at its position in a transaction. It runs after the log entry, so
 * no write that follows it may change what it reads.
 */
final class LateReads {
  /** Bounds the work for each written key. Further searches count as reading all keys. */
  private static final int MAX_INDEXES = 16;

  private final Set<Predicate<byte[]>> readKeys = new HashSet<>();
  private boolean readsAllKeys;

  private LateReads() {}

  /** The reason to refuse these commands; null if each has the result of its position. */
  static Reply.@Nullable Error rejection(List<ClientRequest> commands) {
    LateReads reads = null;
    boolean indexesMayChange = false;
    for (ClientRequest each : commands) {
      Command command = each.entry().command();
      if (!each.entry().isShardCommand()) {
        Predicate<byte[]> keys = each.entry().runner().keysReadInExec(each);
        if (keys != null) {
          reads = reads == null ? new LateReads() : reads;
          reads.add(keys, indexesMayChange);
        }
        indexesMayChange |= command.has(CommandFlag.WRITE);
      } else if (reads != null && command.writes() && reads.maySee(command, each.arguments())) {
        return new Reply.Error(
            "ERR '"
                + command.fullName()
                + "' follows a search whose documents it may change. Search after the writes, or outside the transaction");
      }
    }
    return null;
  }

  private void add(Predicate<byte[]> keys, boolean mayDiffer) {
    readsAllKeys |= mayDiffer || readKeys.size() > MAX_INDEXES;
    if (!readsAllKeys) {
      readKeys.add(keys);
    }
  }

  private boolean maySee(Command write, byte[][] argv) {
    if (write.runsScript()
        || write.coverage().hasUnnamedKeys()
        || write.coverage() == Coverage.NAMED_DATABASES) {
      return true;
    }
    int[] keyIndexes = write.keyIndexes(argv);
    return keyIndexes != null
        && Arrays.stream(keyIndexes)
            .anyMatch(i -> readsAllKeys || readKeys.stream().anyMatch(keys -> keys.test(argv[i])));
  }
}
