package io.flotilla.statemachine.apply;

import static io.flotilla.statemachine.apply.Lines.argv;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.BareMachine;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Replaying a shard's reported write calls on a copy with the same initial keys gives the same
 * result.
 */
final class WriteCallListenerTest {
  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);

  /** A separate state on which the calls are replayed. */
  private final ShardState copy = new ShardState();

  private final CommandExecutor replayer;
  private final List<String> reported = new ArrayList<>();
  private final BareMachine shard = new BareMachine(TABLE);

  WriteCallListenerTest() {
    copy.initialize(new SipHash(1, 2));
    copy.ownership.own(new LogEntry.SlotRange(0, HashSlot.COUNT - 1, 1));
    replayer = new CommandExecutor(TABLE, copy);
    shard
        .machine()
        .writeCallListener((replicatedTimeMillis, randomSeed, argv, reply, grownBytes) -> {
          reported.add(Ascii.text(argv[0]));
          copy.replicatedTimeMillis = replicatedTimeMillis;
          copy.databases().at(Databases.FIRST).beginWrite(replicatedTimeMillis, 1);
          replayer.begin(Permissions.ALL, Scope.CLUSTER, false, 0, false, randomSeed);
          assertThat(replayer.call(replayer.find(argv), argv)).isNotNull();
        });
  }

  @Test
  void replayWithSameTimeAndSeedProducesSameKeys() {
    shard.execute(argv("SADD s a b c d e f g h i j k l m n o p"));
    shard.advance(500);
    shard.execute(argv("SPOP s 3"));
    shard.transaction(
        List.of(argv("SPOP s"), argv("GET t"), argv("SPOP s 4"), argv("SET t 1 PX 1000")));
    shard.execute(argv("LPUSH t x")); // wrong type: changes nothing

    assertThat(reported).containsExactly("SADD", "SPOP", "SPOP", "SPOP", "SET");
    for (String query : List.of("SMEMBERS s", "PEXPIRETIME t", "GET t")) {
      byte[][] argv = argv(query);
      Reply reply = shard.execute(argv);
      assertThat(replayer.call(replayer.find(argv), argv))
          .as(query)
          .usingRecursiveComparison()
          .isEqualTo(reply);
    }
  }
}
