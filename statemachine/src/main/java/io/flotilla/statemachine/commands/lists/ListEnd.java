package io.flotilla.statemachine.commands.lists;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.ListValue;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/** An end of a list: the head is left, the tail is right. */
enum ListEnd {
  LEFT("lpush", "lpop"),
  RIGHT("rpush", "rpop");

  /** The keyspace notification for a push at this end. */
  final String pushEvent;

  /** The keyspace notification for a pop at this end. */
  final String popEvent;

  ListEnd(String pushEvent, String popEvent) {
    this.pushEvent = pushEvent;
    this.popEvent = popEvent;
  }

  /** Parses LEFT or RIGHT at the given argument index. */
  static ListEnd of(Arguments arguments, int index) {
    if (arguments.is(index, "LEFT")) {
      return LEFT;
    }
    if (arguments.is(index, "RIGHT")) {
      return RIGHT;
    }
    throw arguments.syntaxError();
  }

  void push(ListValue list, byte[] element) {
    if (this == LEFT) {
      list.pushLeft(element);
    } else {
      list.pushRight(element);
    }
  }

  /** Pops an element for the reply, which also has this many other bytes. */
  byte[] popOne(ListValue list, int otherBytes, WriteContext context) {
    checkDestination(list, otherBytes, context.meter());
    byte[] element = this == LEFT ? list.popLeft() : list.popRight();
    list.compactAfterShrink(context.limits());
    return element;
  }

  private void checkDestination(ListValue list, int otherBytes, Meter meter) {
    if (meter.destination().isLimited()) {
      meter.checkDestination(otherBytes + list.bytes(this == LEFT ? 0 : list.size() - 1, 1));
    }
  }

  /**
   * Pops up to {@code max} elements and returns them in pop order. Reply space is reserved first if
   * there are several; only its destination can reject a single element.
   *
   * @param otherBytes the rest of the reply
   */
  List<Reply> pop(ListValue list, long max, int otherBytes, WriteContext context) {
    long count = Math.min(max, list.size());
    long from = this == LEFT ? 0 : list.size() - count;
    if (count > 1) {
      context.meter().reply(count, 0);
      context.meter().reply(0, list.bytes(from, count));
      context.meter().checkDestination(otherBytes);
    } else {
      checkDestination(list, otherBytes, context.meter());
    }
    List<Reply> popped = new ArrayList<>((int) count);
    list.forEach(from, count, element -> popped.add(Reply.bulk(element)));
    if (this == LEFT) {
      list.removeLeft(count);
    } else {
      Collections.reverse(popped);
      list.removeRight(count);
    }
    list.compactAfterShrink(context.limits());
    return popped;
  }
}
