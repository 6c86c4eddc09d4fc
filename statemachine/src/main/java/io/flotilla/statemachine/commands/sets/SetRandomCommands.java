package io.flotilla.statemachine.commands.sets;

import static io.flotilla.statemachine.command.CommandFlag.FAST;
import static io.flotilla.statemachine.command.CommandSpec.read;
import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.ACCESS;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.DELETE;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RW;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.RandomSample;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.SetValue;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** SPOP and SRANDMEMBER: pop or sample random members. */
final class SetRandomCommands {
  /**
   * A large set is rebuilt in the most compact encoding when the remaining members are at most a
   * fifth of those popped. Source: Redis's SPOP.
   */
  private static final long REBUILD_RATIO = 5;

  static List<CommandSpec> specs() {
    return List.of(
        write("SPOP key [count]", SetRandomCommands::spop)
            .summary("Pops random members from a set; an empty set is deleted.")
            .complexity("O(N) for N members popped")
            .flags(FAST)
            .keyFlags(RW, ACCESS, DELETE)
            .tips("nondeterministic_output"),
        read("SRANDMEMBER key [count]", SetRandomCommands::srandmember)
            .summary("Samples members of a set at random.")
            .complexity("O(N) for N members returned")
            .tips("nondeterministic_output"));
  }

  private SetRandomCommands() {}

  private static Reply spop(WriteContext context, Arguments arguments) {
    if (arguments.count() > 3) {
      throw arguments.syntaxError();
    }
    boolean counted = arguments.count() == 3;
    long count =
        counted ? arguments.integer(2, 0, Long.MAX_VALUE, RedisErrors.MUST_BE_POSITIVE) : 1;
    byte[] key = arguments.at(1);
    SetValue set = count == 0 ? context.read(key, DataType.SET) : context.modify(key, DataType.SET);
    if (set == null || count == 0) {
      return counted ? Reply.EMPTY_SET : Reply.NIL;
    }
    Meter meter = context.meter();
    boolean several = Math.min(count, set.size()) > 1; // a single member is not reserved
    List<Reply> popped = new ArrayList<>();
    SetValue remaining = set;
    if (count >= set.size()) {
      if (several) {
        SetMemberCommands.reserveAll(meter, set);
      } else {
        meter.checkDestination(set.bytesUpTo(Long.MAX_VALUE));
      }
      set.forEach(member -> popped.add(Reply.bulk(member)));
      remaining = SetValue.empty(context.hash(), SetValue.Form.SMALL);
    } else {
      if (several) {
        meter.reply(count, 0);
      }
      meter.work(count * (RandomSample.DRAW_STEPS + SetCommands.lookupSteps(set)));
      List<byte[]> members = new ArrayList<>();
      long bytesLeft = set.footprint();
      for (long rank : RandomSample.distinct(set.size(), count, context.random())) {
        members.add(set.at(rank));
        bytesLeft -= members.getLast().length;
        if (several) {
          meter.reply(0, members.getLast().length);
        } else {
          meter.checkDestination(members.getLast().length);
        }
      }
      boolean rebuild =
          set.form() == SetValue.Form.LARGE && (set.size() - count) * REBUILD_RATIO <= count;
      if (rebuild) {
        meter.scratch(bytesLeft);
        meter.worked(bytesLeft / Meter.BYTES_PER_STEP);
      }
      for (byte[] member : members) {
        set.remove(member);
        popped.add(Reply.bulk(member));
      }
      context.propagateAs(
          () -> Stream.concat(Stream.of(Ascii.bytes("SREM"), key), members.stream()).toList());
      if (rebuild) {
        SetValue rebuilt = SetValue.empty(context.hash(), SetValue.Form.SMALL);
        set.forEach(member -> rebuilt.add(member, context.limits()));
        remaining = rebuilt;
      }
    }
    context.changed(key, remaining, NotificationClass.SET, "spop");
    return counted ? new Reply.Set(popped) : popped.get(0);
  }

  private static Reply srandmember(ReadContext context, Arguments arguments) {
    if (arguments.count() > 3) {
      throw arguments.syntaxError();
    }
    if (arguments.count() == 2) {
      SetValue set = context.read(arguments.at(1), DataType.SET);
      context.meter().worked(RandomSample.DRAW_STEPS);
      return set == null ? Reply.NIL : Reply.bulk(set.at(context.random().below(set.size())));
    }
    long count = RandomSample.count(arguments, 2);
    SetValue set = context.read(arguments.at(1), DataType.SET);
    if (set == null || count == 0) {
      return Reply.EMPTY_ARRAY;
    }
    if (count >= set.size()) {
      SetMemberCommands.reserveAll(context.meter(), set);
      return context.meter().isReplyNeeded()
          ? Reply.array(SetMemberCommands.bulks(set))
          : Reply.NIL;
    }
    return Reply.array(
        RandomSample.draw(
            context, set.size(), count, 1, rank -> List.of(Reply.bulk(set.at(rank)))));
  }
}
