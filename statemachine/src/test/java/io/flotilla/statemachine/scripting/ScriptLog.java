package io.flotilla.statemachine.scripting;

import com.google.protobuf.ByteString;
import io.flotilla.statemachine.apply.ConsistencyCheckResult;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.Sha1;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.transcripts.Notation;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Generates a log of scripts from a seed and applies it to a state machine. Also runs as a
 * standalone program.
 */
final class ScriptLog {
  private static final int PROGRAMS = 100;

  /**
   * Each script stores something that the JIT or GC could affect: where it stopped, an iteration
   * order, or low-order digits.
   */
  private static final List<String> JVM_SENSITIVE_SCRIPTS =
      List.of(
          "local s = ('x'):rep(2000) while true do redis.call('INCR', 'steps') pcall(string.rep, s, 500) end",
          "local t = {} while true do t[#t + 1] = ('x'):rep(1000):rep(500) redis.call('INCR', 'bytes') end",
          "local n = 0 local function f() n = n + 1 return 1 + f() end pcall(f) redis.call('SET', 'frames', n)",
          "local n = 0 local function f() n = n + 1 string.gsub('a', 'a', f) end pcall(f) redis.call('SET', 'nesting', n)",
          "local t = {} for i = 1, 200 do t[{}] = i t[function() end] = -i end for k, v in pairs(t) do redis.call('RPUSH', 'order', tostring(k), v) end",
          "local x = 0 for i = 1, 10000 do x = x + math.sin(i) * math.exp(i % 7) + i ^ 0.3 / math.log(i + 1) + math.random() end redis.call('SET', 'digits', x)",
          "redis.call('SET', 'packed', struct.pack('dd', 0 / 0, -(0 / 0)) .. cmsgpack.pack({a = 0.1, 0 / 0}) .. cjson.encode({b = 1 / 3, c = {}}))");

  private static final String LIBRARY =
      "#!lua name=lib\nredis.register_function('run', function(keys, args) return redis.call('RPUSH', 'results', tostring(select(2, pcall(loadstring(args[1]))))) end)";

  private final List<ConsistencyCheckResult> checks = new ArrayList<>();
  private final ShardStateMachine machine =
      new ShardStateMachine(new CommandTable(CommandGroups.ALL), 1, checks::add);
  private final StringBuilder replies = new StringBuilder();
  private long index;

  private ScriptLog() {}

  /** Prints the result of {@link #replay} for the given seed. */
  public static void main(String[] arguments) {
    System.out.println(replay(Long.parseLong(arguments[0])));
  }

  /** Returns the number of keys and digests of the state and of all replies. */
  static String replay(long seed) {
    ScriptLog log = new ScriptLog();
    log.apply(new LogEntry.Genesis(1, new SipHash(1, 2)));
    log.apply(new LogEntry.Own(1, List.of(new LogEntry.SlotRange(0, HashSlot.COUNT - 1, 1))));
    log.apply(new LogEntry.Raise(1, 2));
    log.apply(new LogEntry.Libraries(1, 1, List.of(ByteString.copyFromUtf8(LIBRARY))));
    RandomPrograms programs = new RandomPrograms(seed);
    for (int i = 0; i < PROGRAMS; i++) {
      String program = programs.next();
      if (!Scripts.run(program, new Budget(50_000, 1 << 20))
          .startsWith("overrun")) { // exhausting a full budget takes too long with -Xint
        log.run("FCALL", "run", "0", program);
      }
    }
    JVM_SENSITIVE_SCRIPTS.forEach(script -> log.run("EVAL", script, "0"));
    return log.digests();
  }

  private Reply[] apply(LogEntry entry) {
    return machine.apply(1, ++index, entry);
  }

  private void run(String... args) {
    BatchItem item =
        new BatchItem.Single(Arrays.stream(args).map(Ascii::bytes).toArray(byte[][]::new));
    BatchId id = new BatchId(new NodeId("ab".repeat(20)), 1, index);
    replies.append(Notation.inline(apply(new LogEntry.Batch(id, index, List.of(item)))[0]));
  }

  private String digests() {
    apply(new LogEntry.Check(1, 1));
    while (machine.hasWork()) {
      machine.step(Integer.MAX_VALUE);
    }
    ConsistencyCheckResult check = checks.getFirst();
    return check.keys()
        + " keys "
        + check.digest()
        + " "
        + Sha1.hex(Ascii.bytes(replies.toString()));
  }
}
