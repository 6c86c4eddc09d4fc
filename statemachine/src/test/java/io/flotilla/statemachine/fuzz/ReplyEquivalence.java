package io.flotilla.statemachine.fuzz;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Doubles;
import io.flotilla.statemachine.reply.Reply;
import java.util.Arrays;
import java.util.List;

/**
 * Checks whether a reply received over RESP2 or RESP3 is equivalent to one of ours, without
 * converting either. Doubles are compared by value: Redis 7.0 prints 17 digits, 7.2 the shortest
 * representation.
 */
final class ReplyEquivalence {
  private ReplyEquivalence() {}

  static boolean same(Reply ours, Reply theirs, int protocol) {
    boolean flat = protocol == 2;
    return switch (ours) {
      case Reply.Simple simple -> simple.equals(theirs);
      case Reply.Error error ->
          theirs instanceof Reply.Error other
              && singleLine(error.text()).equals(singleLine(other.text()));
      case Reply.Int integer -> integer.equals(theirs);
      case Reply.Bulk bulk ->
          theirs instanceof Reply.Bulk other && Arrays.equals(bulk.bytes(), other.bytes());
      case Reply.Nil nil -> theirs instanceof Reply.Nil;
      case Reply.NilArray nil ->
          flat ? theirs instanceof Reply.NilArray : theirs instanceof Reply.Nil;
      case Reply.Bool bool -> flat ? Reply.yesNo(bool.value()).equals(theirs) : bool.equals(theirs);
      case Reply.BigNumber number -> number.equals(theirs);
      case Reply.Verbatim verbatim -> verbatim.equals(theirs);
      case Reply.ByProtocol forms -> same(flat ? forms.resp2() : forms.resp3(), theirs, protocol);
      case Reply.Double number -> sameNumber(number, theirs);
      case Reply.Array array -> sameElements(array.elements(), elements(theirs), protocol);
      case Reply.Set set ->
          flat == theirs instanceof Reply.Array
              && sameElements(set.elements(), elements(theirs), protocol);
      case Reply.Push push -> sameElements(push.elements(), elements(theirs), protocol);
      case Reply.Map map ->
          flat == theirs instanceof Reply.Array
              && sameElements(map.keysAndValues(), elements(theirs), protocol);
      case Reply.Pairs pairs ->
          flat
              ? sameElements(pairs.firstsAndSeconds(), elements(theirs), protocol)
              : samePairs(pairs.firstsAndSeconds(), elements(theirs), protocol);
      case Reply.MapOfPairs map ->
          flat
              ? samePairs(map.keysAndValues(), elements(theirs), protocol)
              : theirs instanceof Reply.Map other
                  && sameElements(map.keysAndValues(), other.keysAndValues(), protocol);
      case Reply.Elsewhere elsewhere -> false;
      case Reply.Waits waits -> false;
      case Reply.Deferred deferred -> false;
      case Reply.Forwarding forwarding -> false;
    };
  }

  /**
   * The flattened elements of an aggregate. For any other reply, a single element that equals
   * nothing.
   */
  static List<? extends Reply> elements(Reply reply) {
    return switch (reply) {
      case Reply.Array array -> array.elements();
      case Reply.Set set -> set.elements();
      case Reply.Map map -> map.keysAndValues();
      case Reply.Push push -> push.elements();
      default -> List.of(new Reply.Elsewhere(-1));
    };
  }

  private static boolean sameElements(
      List<? extends Reply> ours, List<? extends Reply> theirs, int protocol) {
    if (ours.size() != theirs.size()) {
      return false;
    }
    for (int i = 0; i < ours.size(); i++) {
      if (!same(ours.get(i), theirs.get(i), protocol)) {
        return false;
      }
    }
    return true;
  }

  private static boolean samePairs(
      List<? extends Reply> flat, List<? extends Reply> nested, int protocol) {
    if (flat.size() != 2 * nested.size()) {
      return false;
    }
    for (int i = 0; i < nested.size(); i++) {
      if (!(nested.get(i) instanceof Reply.Array pair)
          || !sameElements(flat.subList(2 * i, 2 * i + 2), pair.elements(), protocol)) {
        return false;
      }
    }
    return true;
  }

  private static boolean sameNumber(Reply.Double ours, Reply theirs) {
    double value = ours.digits() == null ? ours.value() : value(ours.text());
    return switch (theirs) {
      case Reply.Double other ->
          Double.compare(value, other.digits() == null ? other.value() : value(other.text())) == 0;
      case Reply.Bulk other -> {
        String text = Ascii.text(other.bytes());
        yield isNumber(text) && Double.compare(value, value(text)) == 0;
      }
      default -> false;
    };
  }

  /** Converts a numeric bulk string to a double; returns any other reply unchanged. */
  static Reply number(Reply reply) {
    return reply instanceof Reply.Bulk bulk && isNumber(Ascii.text(bulk.bytes()))
        ? new Reply.Double(value(Ascii.text(bulk.bytes())))
        : reply;
  }

  private static double value(String text) {
    return text.endsWith("nan") ? Double.NaN : Doubles.parse(Ascii.bytes(text));
  }

  private static boolean isNumber(String text) {
    return !text.isEmpty() && text.matches("-?(inf|nan|[0-9][0-9.]*(e[+-]?[0-9]+)?)");
  }

  /** Replaces line breaks in an error, as the encoder does. */
  private static String singleLine(String text) {
    return text.replace('\r', ' ').replace('\n', ' ');
  }
}
