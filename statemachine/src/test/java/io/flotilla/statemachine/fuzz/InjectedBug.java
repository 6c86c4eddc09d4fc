package io.flotilla.statemachine.fuzz;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.BareMachine;

/** Bugs injected between the state machine and its caller, to verify that the fuzzer finds them. */
enum InjectedBug {
  /** No bug. */
  NONE {
    @Override
    Reply execute(BareMachine machine, FuzzCommand line) {
      return machine.execute(line.argv());
    }
  },
  /** ZCOUNT returns one too few when the count is three or more. */
  MISCOUNT {
    @Override
    Reply execute(BareMachine machine, FuzzCommand line) {
      Reply reply = machine.execute(line.argv());
      return line.name().equals("ZCOUNT") && reply instanceof Reply.Int count && count.value() >= 3
          ? Reply.integer(count.value() - 1)
          : reply;
    }
  },
  /** LREM reports two removed elements but does not remove them. */
  LOST_WRITE {
    @Override
    Reply execute(BareMachine machine, FuzzCommand line) {
      if (!line.name().equals("LREM") || line.size() != 4) {
        return machine.execute(line.argv());
      }
      FuzzCommand before = FuzzCommand.of("LRANGE", line.text(1), "0", "-1");
      Reply elements = machine.execute(before.argv());
      Reply reply = machine.execute(line.argv());
      if (reply instanceof Reply.Int removed
          && removed.value() == 2
          && elements instanceof Reply.Array all) {
        machine.execute(FuzzCommand.of("DEL", line.text(1)).argv());
        for (Reply element : all.elements()) {
          if (element instanceof Reply.Bulk bulk) {
            machine.execute(
                new FuzzCommand(new byte[][] {Ascii.bytes("RPUSH"), line.argv()[1], bulk.bytes()})
                    .argv());
          }
        }
      }
      return reply;
    }
  },
  /** HSETNX on an existing field returns a nonstandard error. */
  DIFFERENT_MESSAGE {
    @Override
    Reply execute(BareMachine machine, FuzzCommand line) {
      Reply reply = machine.execute(line.argv());
      return line.name().equals("HSETNX") && reply.equals(Reply.ZERO)
          ? Reply.error("ERR the field is there")
          : reply;
    }
  },
  /** SINTERSTORE with three keys throws. */
  BROKEN {
    @Override
    Reply execute(BareMachine machine, FuzzCommand line) {
      if (line.name().equals("SINTERSTORE") && line.size() == 4) {
        throw new IllegalStateException("broken on purpose");
      }
      return machine.execute(line.argv());
    }
  };

  abstract Reply execute(BareMachine machine, FuzzCommand line);
}
