package io.flotilla.statemachine.commands.sets;

import static io.flotilla.statemachine.command.CommandFlag.DENYOOM;
import static io.flotilla.statemachine.command.CommandFlag.FAST;
import static io.flotilla.statemachine.command.CommandSpec.read;
import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.ACCESS;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.DELETE;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.INSERT;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RO;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RW;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.KeySpec;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.ReplyElements;
import io.flotilla.statemachine.command.ScanOptions;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.SetValue;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** SADD, SREM and related commands: address set members by value. */
final class SetMemberCommands {
  static List<CommandSpec> specs() {
    return List.of(
        write("SADD key member [member ...]", SetMemberCommands::sadd)
            .boundedCost()
            .summary("Inserts members into a set, creating it if needed.")
            .complexity("O(N) for N members to add")
            .flags(DENYOOM, FAST)
            .keyFlags(RW, INSERT),
        write("SREM key member [member ...]", SetMemberCommands::srem)
            .boundedCost()
            .summary("Removes members from a set; an empty set is deleted.")
            .complexity("O(N) for N members to remove")
            .flags(FAST)
            .keyFlags(RW, DELETE),
        write("SMOVE source destination member", SetMemberCommands::smove)
            .summary("Transfers a member between two sets.")
            .complexity("O(1)")
            .flags(FAST)
            .keys(KeySpec.at(1, RW, ACCESS, DELETE), KeySpec.at(2, RW, INSERT)),
        read("SCARD key", SetMemberCommands::scard)
            .summary("Counts the members of a set.")
            .complexity("O(1)")
            .flags(FAST)
            .keyFlags(RO),
        read("SISMEMBER key member", SetMemberCommands::sismember)
            .boundedCost()
            .summary("Checks whether a set contains a member.")
            .complexity("O(1)")
            .flags(FAST)
            .keyFlags(RO),
        read("SMISMEMBER key member [member ...]", SetMemberCommands::smismember)
            .summary("Checks which of the given members a set contains.")
            .since("6.2.0")
            .complexity("O(N) for N requested members")
            .flags(FAST),
        read("SMEMBERS key", SetMemberCommands::smembers)
            .summary("Lists every member of a set.")
            .complexity("O(N) for N members")
            .tips("nondeterministic_output_order"),
        read("SSCAN key cursor [MATCH pattern] [COUNT count]", SetMemberCommands::sscan)
            .summary("Pages through a set with a cursor.")
            .since("2.8.0")
            .complexity("O(1) per call, O(N) for a full iteration over N members")
            .tips("nondeterministic_output"));
  }

  private SetMemberCommands() {}

  private static Reply sadd(WriteContext context, Arguments arguments) {
    byte[] key = arguments.at(1);
    int members = arguments.count() - 2;
    SetValue set = context.modify(key, DataType.SET);
    if (set == null) {
      set = SetValue.sizedFor(context.hash(), arguments.at(2), members, context.limits());
    }
    reserveLookups(context, set, members);
    SetValue.Form form = set.form();
    set.prepareAdd(members, context.limits());
    int added = 0;
    for (int i = 2; i < arguments.count(); i++) {
      added += set.add(arguments.at(i), context.limits()) ? 1 : 0;
    }
    if (added > 0) {
      context.changed(key, set, NotificationClass.SET, "sadd");
    } else if (set.form() != form) {
      context.reencoded(key, set);
    }
    return Reply.integer(added);
  }

  private static Reply srem(WriteContext context, Arguments arguments) {
    byte[] key = arguments.at(1);
    SetValue set = context.modify(key, DataType.SET);
    if (set == null) {
      return Reply.ZERO;
    }
    reserveLookups(context, set, arguments.count() - 2);
    int removed = 0;
    for (int i = 2; i < arguments.count(); i++) {
      removed += set.remove(arguments.at(i)) ? 1 : 0;
    }
    if (removed > 0) {
      context.changed(key, set, NotificationClass.SET, "srem");
    }
    return Reply.integer(removed);
  }

  private static Reply smove(WriteContext context, Arguments arguments) {
    byte[] sourceKey = arguments.at(1);
    byte[] targetKey = arguments.at(2);
    byte[] member = arguments.at(3);
    if (context.readAny(sourceKey) == null) {
      return Reply.ZERO;
    }
    SetValue source = context.modify(sourceKey, DataType.SET);
    SetValue target = context.modify(targetKey, DataType.SET);
    reserveLookups(context, source, 2);
    reserveLookups(context, target, 1);
    if (source == null || !source.contains(member)) {
      return Reply.ZERO;
    }
    if (Arrays.equals(sourceKey, targetKey)) {
      return Reply.ONE;
    }
    context.checkFree((long) member.length + (target == null ? targetKey.length : 0) + 1);
    source.remove(member);
    context.changed(sourceKey, source, NotificationClass.SET, "srem");
    if (target == null) {
      target = SetValue.sizedFor(context.hash(), member, 1, context.limits());
    }
    if (target.add(member, context.limits())) {
      context.changed(targetKey, target, NotificationClass.SET, "sadd");
    }
    return Reply.ONE;
  }

  private static Reply scard(ReadContext context, Arguments arguments) {
    SetValue set = context.read(arguments.at(1), DataType.SET);
    return Reply.integer(set == null ? 0 : set.size());
  }

  private static Reply sismember(ReadContext context, Arguments arguments) {
    SetValue set = context.read(arguments.at(1), DataType.SET);
    reserveLookups(context, set, 1);
    return Reply.yesNo(set != null && set.contains(arguments.at(2)));
  }

  private static Reply smismember(ReadContext context, Arguments arguments) {
    SetValue set = context.read(arguments.at(1), DataType.SET);
    reserveLookups(context, set, arguments.count() - 2);
    List<Reply> replies = new ArrayList<>();
    for (int i = 2; i < arguments.count(); i++) {
      replies.add(Reply.yesNo(set != null && set.contains(arguments.at(i))));
    }
    return Reply.array(replies);
  }

  private static Reply smembers(ReadContext context, Arguments arguments) {
    SetValue set = context.read(arguments.at(1), DataType.SET);
    return set == null ? Reply.EMPTY_SET : all(context.meter(), set);
  }

  /** All members as a reply, which is reserved first. */
  static Reply all(Meter meter, SetValue set) {
    reserveAll(meter, set);
    return meter.isReplyNeeded() ? new Reply.Set(bulks(set)) : Reply.NIL;
  }

  static void reserveAll(Meter meter, SetValue set) {
    meter.reply(set.size(), set.bytesUpTo(Long.MAX_VALUE));
  }

  static List<Reply> bulks(SetValue set) {
    List<Reply> members = new ArrayList<>((int) set.size());
    set.forEach(member -> members.add(Reply.bulk(member)));
    return members;
  }

  private static void reserveLookups(ReadContext context, @Nullable SetValue set, int count) {
    if (set != null) {
      context.meter().work(count * SetCommands.lookupSteps(set));
    }
  }

  private static Reply sscan(ReadContext context, Arguments arguments) {
    long cursor = ScanOptions.cursor(context.featureLevel(), arguments, 2);
    SetValue set = context.read(arguments.at(1), DataType.SET);
    if (set == null) {
      return ScanOptions.reply(0, List.of());
    }
    ScanOptions options = ScanOptions.of(context, arguments, 3);
    ReplyElements found = new ReplyElements(context.meter());
    long next =
        set.scan(
            cursor,
            options.count(),
            member -> {
              if (options.matches(member, context.meter())) {
                found.add(member);
              }
            });
    return ScanOptions.reply(next, found.list());
  }
}
