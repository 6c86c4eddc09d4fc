package io.flotilla.statemachine.scripting.libraries;

import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.scripting.values.LuaString;
import io.flotilla.statemachine.scripting.values.LuaTable;
import io.flotilla.statemachine.scripting.values.Values;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Converts between replies and Lua values. Reply types without a Lua equivalent become tables with
 * one field that names the type: {@code {ok="QUEUED"}}, {@code {err="ERR …"}}, and after {@code
 * redis.setresp(3)} {@code {double=1.5}}, {@code {map={…}}}, {@code {set={member=true}}}.
 */
final class ReplyConverter {
  static final LuaString OK = LuaString.constant("ok");
  static final LuaString ERR = LuaString.constant("err");
  private static final LuaString IGNORE_ERROR_STATS =
      LuaString.constant("ignore_error_stats_update");
  private static final LuaString DOUBLE = LuaString.constant("double");
  private static final LuaString MAP = LuaString.constant("map");
  private static final LuaString SET = LuaString.constant("set");
  private static final LuaString BIG_NUMBER = LuaString.constant("big_number");
  private static final LuaString VERBATIM = LuaString.constant("verbatim_string");
  private static final LuaString STRING = LuaString.constant("string");
  private static final LuaString FORMAT = LuaString.constant("format");

  /** Maximum nesting of a reply; needed because a table may contain itself. */
  private static final int MAX_DEPTH = 200;

  /** The size of a reply element, excluding its text. */
  private static final int ELEMENT_BYTES = 32;

  private ReplyConverter() {}

  /** Creates a table with one field. */
  static LuaTable single(Budget budget, LuaString field, @Nullable Object value) {
    LuaTable table = new LuaTable(budget);
    table.put(field, value);
    return table;
  }

  // ---------------------------------------------------------------- to Lua

  /** Converts a command's reply according to this RESP version. */
  static @Nullable Object toLua(Reply reply, Budget budget, int protocol) {
    budget.chargeSteps(1);
    boolean resp3 = protocol == 3;
    return switch (reply) {
      case Reply.Simple simple -> single(budget, OK, text(budget, simple.text()));
      case Reply.Error error -> {
        LuaTable table = single(budget, ERR, text(budget, error.text()));
        table.put(IGNORE_ERROR_STATS, true);
        yield table;
      }
      case Reply.Int integer -> Values.box((double) integer.value());
      case Reply.Bulk bulk -> {
        chargeText(budget, bulk.length()); // before pages are copied
        yield LuaString.of(bulk.bytes());
      }
      case Reply.Nil nil -> resp3 ? null : Boolean.FALSE;
      case Reply.NilArray nil -> resp3 ? null : Boolean.FALSE;
      case Reply.Array array -> array(array.elements(), budget, protocol);
      case Reply.Push push -> array(push.elements(), budget, protocol);
      case Reply.Set set ->
          resp3
              ? single(budget, SET, set(set.elements(), budget))
              : array(set.elements(), budget, protocol);
      case Reply.Map map ->
          resp3
              ? single(budget, MAP, map(map.keysAndValues(), budget))
              : array(map.keysAndValues(), budget, protocol);
      case Reply.Pairs pairs ->
          resp3
              ? arrayOfPairs(pairs.firstsAndSeconds(), budget, protocol)
              : array(pairs.firstsAndSeconds(), budget, protocol);
      case Reply.MapOfPairs map ->
          resp3
              ? single(budget, MAP, map(map.keysAndValues(), budget))
              : arrayOfPairs(map.keysAndValues(), budget, protocol);
      case Reply.Double number ->
          resp3 ? single(budget, DOUBLE, Values.box(number.value())) : text(budget, number.text());
      case Reply.Bool bool -> resp3 ? (Object) bool.value() : Values.box(bool.value() ? 1 : 0);
      case Reply.BigNumber number ->
          resp3
              ? single(budget, BIG_NUMBER, text(budget, number.digits()))
              : text(budget, number.digits());
      case Reply.Verbatim verbatim -> {
        LuaString text = text(budget, verbatim.bytes());
        if (!resp3) {
          yield text;
        }
        LuaTable parts = single(budget, FORMAT, text(budget, verbatim.format()));
        parts.put(STRING, text);
        yield single(budget, VERBATIM, parts);
      }
      case Reply.ByProtocol forms -> toLua(resp3 ? forms.resp3() : forms.resp2(), budget, protocol);
      case Reply.Elsewhere elsewhere -> throw new IllegalStateException("no reply for a script");
      case Reply.Deferred deferred -> throw new IllegalStateException("a script was deferred");
      case Reply.Forwarding forwarding ->
          throw new IllegalStateException("a script does not forward commands");
      case Reply.Waits waits -> throw new IllegalStateException("a script cannot wait");
    };
  }

  private static LuaString text(Budget budget, byte[] bytes) {
    chargeText(budget, bytes.length);
    return LuaString.of(bytes);
  }

  private static void chargeText(Budget budget, int length) {
    budget.chargeStepsForBytes(length); // they may be copied
    budget.chargeLibraryBytes(LuaString.OVERHEAD_BYTES + length);
  }

  private static LuaString text(Budget budget, String latin) {
    budget.chargeLibraryBytes(LuaString.OVERHEAD_BYTES + latin.length());
    return LuaString.of(latin);
  }

  private static LuaTable array(List<? extends Reply> elements, Budget budget, int protocol) {
    LuaTable table = new LuaTable(budget, elements.size(), 0);
    int index = 0;
    for (Reply element : elements) {
      table.put(++index, toLua(element, budget, protocol));
    }
    return table;
  }

  private static LuaTable arrayOfPairs(List<? extends Reply> flat, Budget budget, int protocol) {
    LuaTable table = new LuaTable(budget, flat.size() / 2, 0);
    for (int i = 0; i < flat.size(); i += 2) {
      table.put(i / 2 + 1, array(flat.subList(i, i + 2), budget, protocol));
    }
    return table;
  }

  private static LuaTable set(List<? extends Reply> elements, Budget budget) {
    LuaTable table = new LuaTable(budget, 0, elements.size());
    for (Reply element : elements) {
      table.put(toLua(element, budget, 3), true);
    }
    return table;
  }

  private static LuaTable map(List<? extends Reply> keysAndValues, Budget budget) {
    LuaTable table = new LuaTable(budget, 0, keysAndValues.size() / 2);
    for (int i = 0; i < keysAndValues.size(); i += 2) {
      table.put(toLua(keysAndValues.get(i), budget, 3), toLua(keysAndValues.get(i + 1), budget, 3));
    }
    return table;
  }

  // ---------------------------------------------------------------- from Lua

  /**
   * Converts a script's return value to the client's reply. Numbers are truncated to integers, and
   * an array ends at its first nil.
   */
  static Reply toReply(@Nullable Object value, Budget budget, int protocol) {
    return toReply(value, budget, protocol, 1);
  }

  private static Reply toReply(@Nullable Object value, Budget budget, int protocol, int depth) {
    budget.chargeSteps(1);
    budget.chargeReplyElement(ReplySize.ELEMENT_BYTES, 0);
    budget.chargeLibraryBytes(ELEMENT_BYTES);
    if (depth > MAX_DEPTH) {
      return new Reply.Error("ERR reached lua stack limit");
    }
    return switch (value) {
      case Boolean bool when protocol == 3 -> new Reply.Bool(bool);
      case Boolean bool -> bool ? Reply.ONE : Reply.NIL;
      case Double number -> Reply.integer(Values.toLong(number));
      case LuaString text -> Reply.bulk(chargedBytes(text, budget));
      case LuaTable table -> toReply(table, budget, protocol, depth);
      case null, default -> Reply.NIL;
    };
  }

  private static Reply toReply(LuaTable table, Budget budget, int protocol, int depth) {
    if (table.get(ERR) instanceof LuaString message) {
      return new Reply.Error(singleLine(message, budget));
    }
    if (table.get(OK) instanceof LuaString status) {
      return new Reply.Simple(singleLine(status, budget));
    }
    if (table.get(DOUBLE) instanceof Double number) {
      return new Reply.Double(number);
    }
    if (table.get(MAP) instanceof LuaTable map) {
      return new Reply.Map(elements(map, true, budget, protocol, depth));
    }
    if (table.get(SET) instanceof LuaTable set) {
      return new Reply.Set(elements(set, false, budget, protocol, depth));
    }
    if (table.get(BIG_NUMBER) instanceof LuaString digits) {
      return new Reply.BigNumber(singleLine(digits, budget));
    }
    if (table.get(VERBATIM) instanceof LuaTable parts
        && parts.get(STRING) instanceof LuaString text
        && parts.get(FORMAT) instanceof LuaString format) {
      return new Reply.Verbatim(
          (singleLine(format, budget) + "   ").substring(0, 3), chargedBytes(text, budget));
    }
    List<Reply> elements = new ArrayList<>();
    Object element = table.get(1);
    while (element != null) {
      elements.add(toReply(element, budget, protocol, depth + 1));
      element = table.get(elements.size() + 1);
    }
    return Reply.array(elements);
  }

  private static List<Reply> elements(
      LuaTable table, boolean values, Budget budget, int protocol, int depth) {
    List<Reply> elements = new ArrayList<>();
    for (int position = table.next(-1); position >= 0; position = table.next(position)) {
      elements.add(toReply(table.keyAt(position), budget, protocol, depth + 1));
      if (values) {
        elements.add(toReply(table.valueAt(position), budget, protocol, depth + 1));
      }
    }
    return elements;
  }

  private static byte[] chargedBytes(LuaString text, Budget budget) {
    budget.chargeReplyElement(0, text.length());
    return text.bytes();
  }

  private static String singleLine(LuaString text, Budget budget) {
    budget.chargeOverhead(text.length() / Budget.BYTES_PER_STEP);
    budget.chargeLibraryBytes(text.length());
    return text.toString().replace('\r', ' ').replace('\n', ' ');
  }
}
