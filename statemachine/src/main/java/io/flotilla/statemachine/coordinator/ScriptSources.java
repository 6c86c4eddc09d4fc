package io.flotilla.statemachine.coordinator;

import io.flotilla.statemachine.apply.Workspace;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Sha1;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.Operation;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * One attempt's view of the cluster's script cache. A script exists if any shard has it, and is
 * cached at the home once it has run. The workspace only saves fetching and compiling it again.
 */
final class ScriptSources {
  private static final byte[] EVAL = Ascii.bytes("EVAL");

  private final Attempt attempt;
  private final Supplier<Workspace> workspace;

  /** The scripts that the attempt's own effects add to the home. */
  private final Set<String> added = new TreeSet<>();

  /** The home's reply for each digest. */
  private final Map<String, Supplier<Reply>> atHome = new TreeMap<>();

  private boolean flushed;

  /** The script that is about to run, if the home lacks it. */
  private @Nullable String missingAtHome;

  ScriptSources(Attempt attempt, Supplier<Workspace> workspace) {
    this.attempt = attempt;
    this.workspace = workspace;
  }

  /**
   * Returns a script command in a form that the workspace can run; null if its script does not
   * exist.
   */
  byte @Nullable [][] resolve(byte[][] argv) {
    missingAtHome = null;
    String name = Ascii.text(argv[0]).toUpperCase(Locale.ROOT);
    if (!name.startsWith("EVAL")) {
      return argv;
    }
    boolean byDigest = name.startsWith("EVALSHA");
    Operation.Source query = queryOf(argv, byDigest);
    String sha1 = query.sha1();
    Reply found = findAtHome(query);
    if (found instanceof Reply.Nil) {
      missingAtHome = sha1;
      found = byDigest ? findElsewhere(query) : Reply.ONE;
    }
    if (found instanceof Reply.Bulk source && query.wantsText()) {
      byte[][] eval = argv.clone();
      eval[0] = Ascii.bytes(name.replace("SHA", ""));
      eval[1] = source.bytes();
      return eval;
    }
    return found instanceof Reply.Nil ? null : argv;
  }

  private Operation.Source queryOf(byte[][] argv, boolean byDigest) {
    String sha1 = byDigest ? Ascii.text(argv[1]).toLowerCase(Locale.ROOT) : Sha1.hex(argv[1]);
    return new Operation.Source(sha1, byDigest && workspace.get().source(sha1) == null);
  }

  /** Queues the lookup that {@link #resolve} will need for a command, if it has a script. */
  void prefetch(byte[][] argv) {
    String name = Ascii.text(argv[0]).toUpperCase(Locale.ROOT);
    if (name.startsWith("EVAL")) {
      var unused = askHome(queryOf(argv, name.startsWith("EVALSHA")));
    }
  }

  private Supplier<Reply> askHome(Operation.Source query) {
    return atHome.computeIfAbsent(query.sha1(), sha1 -> attempt.read(List.of(), query));
  }

  /** Called after the resolved command has run. A script that does not compile is not cached. */
  void cacheAtHome() {
    byte[] source = missingAtHome == null ? null : workspace.get().source(missingAtHome);
    if (source != null) {
      added.add(missingAtHome);
      attempt.writeToHome(
          new Operation.Call(Databases.FIRST, 0, false, new byte[][] {EVAL, source}, null));
    }
  }

  /** The reply to SCRIPT EXISTS. */
  Reply exist(byte[][] argv) {
    List<Reply> replies = new ArrayList<>();
    for (int i = 2; i < argv.length; i++) {
      Operation.Source query =
          new Operation.Source(Ascii.text(argv[i]).toLowerCase(Locale.ROOT), false);
      replies.add(
          Reply.yesNo(
              !(findAtHome(query) instanceof Reply.Nil
                  && findElsewhere(query) instanceof Reply.Nil)));
    }
    return Reply.array(replies);
  }

  /** Records a SCRIPT LOAD or SCRIPT FLUSH of the attempt. */
  void changed(Command command, Reply reply) {
    if (command.fullName().equals("script|flush")) {
      flushed = true;
      added.clear();
    } else if (reply instanceof Reply.Bulk sha1) {
      added.add(Ascii.text(sha1.bytes()));
    }
  }

  private Reply findAtHome(Operation.Source query) {
    if (added.contains(query.sha1())) {
      return Reply.ONE;
    }
    Reply found = flushed ? Reply.NIL : askHome(query).get();
    return query.wantsText() && found instanceof Reply.Int
        ? attempt.read(List.of(), query).get()
        : found;
  }

  private Reply findElsewhere(Operation.Source query) {
    return attempt.placement().shards().stream()
        .filter(shard -> !flushed)
        .map(shard -> attempt.ask(shard, query))
        .filter(reply -> !(reply instanceof Reply.Nil))
        .findFirst()
        .orElse(Reply.NIL);
  }
}
