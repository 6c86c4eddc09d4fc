package io.flotilla.statemachine.commands.keys;

import static io.flotilla.statemachine.command.AclCategory.DANGEROUS;
import static io.flotilla.statemachine.command.AclCategory.KEYSPACE;
import static io.flotilla.statemachine.command.AclCategory.LIST;
import static io.flotilla.statemachine.command.AclCategory.SET;
import static io.flotilla.statemachine.command.AclCategory.SORTEDSET;
import static io.flotilla.statemachine.command.CommandFlag.DENYOOM;
import static io.flotilla.statemachine.command.CommandSpec.read;
import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.ACCESS;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.OW;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RO;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.UPDATE;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Doubles;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.KeySpec;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.ListValue;
import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * SORT: sorts the elements of a collection and optionally stores them as a list.
 *
 * <p>Unless the scope allows any keys, references to other keys (BY or GET with a {@link
 * SortPattern}) must stay in the collection's slot, and are rejected below feature level 4. BY
 * without a {@code *}, which disables sorting, is allowed, and so is {@code GET #}, the element
 * itself, from feature level 3. Ties are broken by byte order, so every replica produces the same
 * result.
 */
final class SortCommand {
  private static final String OPTIONS =
      " [BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] [ASC | DESC] [ALPHA]";
  private static final int NO_INDEX = -1;
  private static final int COMPARISON_STEPS = 3;

  /** Approximate overhead per list element, in bytes. */
  private static final int STORED_BYTES = 4;

  private static final Reply.Error NOT_DOUBLES =
      new Reply.Error("ERR One or more scores can't be converted into double");

  static List<CommandSpec> specs() {
    return List.of(
        withDocs(write("SORT key" + OPTIONS + " [STORE destination]", SortCommand::sort))
            .since("1.0.0")
            .flags(DENYOOM)
            .keys(
                KeySpec.at(1, RO, ACCESS), KeySpec.unknown(RO, ACCESS), KeySpec.unknown(OW, UPDATE))
            .keyFinder(SortCommand::findKeys),
        withDocs(read("SORT_RO key" + OPTIONS, SortCommand::sortRo))
            .since("7.0.0")
            .keys(KeySpec.at(1, RO, ACCESS), KeySpec.unknown(RO, ACCESS))
            .keyFinder((argv, keyIndexes) -> {
              keyIndexes.add(1);
              return true;
            }));
  }

  private static CommandSpec withDocs(CommandSpec spec) {
    return spec.summary("Orders the elements of a list, set or sorted set by number or by bytes.")
        .complexity("O(N+M*log(N)) for N elements, of which M are returned")
        .withoutCategories(KEYSPACE)
        .categories(SET, SORTEDSET, LIST, DANGEROUS);
  }

  private SortCommand() {}

  /** Finds the source key and the destination after the last STORE. */
  private static boolean findKeys(byte[][] argv, KeySpec.IndexList keyIndexes) {
    keyIndexes.add(1);
    int destination = NO_INDEX;
    for (int i = 2; i < argv.length; i++) {
      if (Ascii.equalsIgnoreCase(argv[i], "LIMIT")) {
        i += 2;
      } else if (Ascii.equalsIgnoreCase(argv[i], "GET") || Ascii.equalsIgnoreCase(argv[i], "BY")) {
        i++;
      } else if (Ascii.equalsIgnoreCase(argv[i], "STORE") && i + 1 < argv.length) {
        destination = ++i;
      }
    }
    if (destination != NO_INDEX) {
      keyIndexes.add(destination);
    }
    return true;
  }

  /**
   * The parsed options.
   *
   * @param by finds the weights; null if the elements are their own weights
   * @param gets each of them outputs one value per element
   */
  record Query(
      boolean ordered,
      boolean alpha,
      boolean descending,
      long offset,
      long count,
      @Nullable SortPattern by,
      List<SortPattern> gets,
      int store) {
    boolean stores() {
      return store != NO_INDEX;
    }

    /** The position of the first result among this many sorted elements. */
    long from(long size) {
      return Math.min(Math.max(offset, 0), size);
    }

    /** The position after the last result. */
    long to(long size) {
      return count < 0 ? size : Math.min(size, from(size) + Math.min(count, size));
    }

    boolean getsOtherValues() {
      return !gets.stream().allMatch(SortPattern::isElement);
    }
  }

  private static Reply sort(WriteContext context, Arguments arguments) {
    Query query = options(context, arguments, true);
    if (query.store == NO_INDEX) {
      return reply(context, arguments, query);
    }
    // Redis leaves elements with equal texts as weights in any order, and ends a pattern at a NUL.
    context.propagateIf(
        arguments,
        () ->
            (query.by == null || !query.alpha)
                && Arrays.stream(arguments.all())
                    .noneMatch(each -> Ascii.text(each).contains("\0")));
    List<byte[]> sorted =
        query.getsOtherValues()
            ? values(context, arguments, query).stream()
                .map(value -> value == null ? new byte[0] : value)
                .toList()
            : output(context, arguments, query);
    byte[] destination = arguments.at(query.store);
    if (sorted.isEmpty()) {
      context.remove(destination);
      return Reply.ZERO;
    }
    long bytes = bytes(sorted);
    context.meter().store(bytes + bytes / 8 + (long) STORED_BYTES * sorted.size());
    context.meter().work((long) Meter.ELEMENT_STEPS * sorted.size());
    ListValue list = ListValue.restoring(true);
    sorted.forEach(list::pushRight);
    list.fit(context.limits());
    context.put(destination, list, Expirable.NEVER, NotificationClass.LIST, "sortstore");
    return Reply.integer(sorted.size());
  }

  private static Reply sortRo(ReadContext context, Arguments arguments) {
    return reply(context, arguments, options(context, arguments, false));
  }

  private static Reply reply(ReadContext context, Arguments arguments, Query query) {
    List<? extends byte @Nullable []> values =
        query.getsOtherValues()
            ? values(context, arguments, query)
            : output(context, arguments, query);
    if (!context.meter().isReplyNeeded()) {
      return Reply.NIL;
    }
    List<Reply> replies = new ArrayList<>(values.size());
    for (byte[] value : values) {
      replies.add(value == null ? Reply.NIL : Reply.bulk(value));
    }
    return Reply.array(replies);
  }

  /** What each GET finds for each sorted element; null where it finds nothing. */
  private static List<byte @Nullable []> values(
      ReadContext context, Arguments arguments, Query query) {
    List<byte[]> sorted = sorted(context, arguments, query);
    Meter meter = context.meter();
    long size = Meter.product(sorted.size(), query.gets.size());
    meter.scratch(Meter.product(size, ReplySize.ELEMENT_BYTES));
    meter.work(Meter.product(size, Meter.ELEMENT_STEPS));
    List<byte @Nullable []> values = new ArrayList<>();
    for (byte[] element : sorted) {
      for (SortPattern get : query.gets) {
        byte[] value = get.find(context, element);
        if (query.store == NO_INDEX) {
          meter.reply(1, value == null ? 0 : value.length);
        }
        values.add(value);
      }
    }
    return values;
  }

  private static long bytes(List<byte[]> elements) {
    return elements.stream().mapToLong(element -> element.length).sum();
  }

  private static Query options(ReadContext context, Arguments arguments, boolean mayStore) {
    return options(
        arguments,
        mayStore,
        (option, pattern) -> {
          if (!context.scope().allowsAnyKeys()
              && (!pattern.isElement() || context.featureLevel() < FeatureLevel.REDIS_8)) {
            requireSameSlot(context, option, pattern, arguments.at(1));
          }
        });
  }

  /** Parses the options, and reports each GET pattern and each BY pattern with a wildcard. */
  static Query options(
      Arguments arguments, boolean mayStore, BiConsumer<String, SortPattern> onPattern) {
    boolean ordered = true;
    boolean alpha = false;
    boolean descending = false;
    long offset = 0;
    long count = -1;
    SortPattern by = null;
    List<SortPattern> gets = new ArrayList<>();
    int store = NO_INDEX;
    for (int i = 2; i < arguments.count(); i++) {
      int remaining = arguments.count() - i - 1;
      if (arguments.is(i, "ASC")) {
        descending = false;
      } else if (arguments.is(i, "DESC")) {
        descending = true;
      } else if (arguments.is(i, "ALPHA")) {
        alpha = true;
      } else if (arguments.is(i, "LIMIT") && remaining >= 2) {
        offset = arguments.integer(++i);
        count = arguments.integer(++i);
      } else if (mayStore && arguments.is(i, "STORE") && remaining >= 1) {
        store = ++i;
      } else if (arguments.is(i, "BY") && remaining >= 1) {
        by = new SortPattern(arguments.at(++i));
        if (by.hasWildcard()) {
          onPattern.accept("BY", by);
        }
        ordered &= by.hasWildcard();
      } else if (arguments.is(i, "GET") && remaining >= 1) {
        SortPattern get = new SortPattern(arguments.at(++i));
        onPattern.accept("GET", get);
        gets.add(get);
      } else {
        throw arguments.syntaxError();
      }
    }
    return new Query(ordered, alpha, descending, offset, count, ordered ? by : null, gets, store);
  }

  private static void requireSameSlot(
      ReadContext context, String option, SortPattern pattern, byte[] key) {
    String denied = "ERR " + option + " option of SORT denied in Cluster mode";
    if (context.featureLevel() < FeatureLevel.SORT_IN_SLOT) {
      throw new CommandException(denied + ".");
    }
    if (!pattern.staysInSlot(context.keyspace().slotOf(key))) {
      throw new CommandException(
          denied + " when keys formed by the pattern may be in different slots.");
    }
  }

  /** The sorted elements, each repeated for every {@code GET #}. */
  private static List<byte[]> output(ReadContext context, Arguments arguments, Query query) {
    List<byte[]> sorted = sorted(context, arguments, query);
    if (query.gets.size() <= 1) {
      return sorted;
    }
    Meter meter = context.meter();
    long size = Meter.product(sorted.size(), query.gets.size());
    meter.scratch(Meter.product(size, ReplySize.ELEMENT_BYTES));
    meter.work(Meter.product(size, Meter.ELEMENT_STEPS));
    if (query.store == NO_INDEX) {
      meter.reply(size - sorted.size(), Meter.product(bytes(sorted), query.gets.size() - 1));
    }
    List<byte[]> repeated = new ArrayList<>();
    sorted.forEach(element -> repeated.addAll(Collections.nCopies(query.gets.size(), element)));
    return repeated;
  }

  /** The result, which is reserved as the reply unless it is to be stored. */
  private static List<byte[]> sorted(ReadContext context, Arguments arguments, Query query) {
    context.countLookup(arguments.at(1));
    SortSource source = SortSource.of(context.readAny(arguments.at(1)));
    long size = source.size();
    long from = query.from(size);
    long to = query.to(size);
    Meter meter = context.meter();
    boolean replies = query.store == NO_INDEX;
    boolean alpha = query.alpha;
    if (!query.ordered) {
      boolean inScript = context.isInScript() && context.featureLevel() >= FeatureLevel.REDIS_8;
      if (source.hasOrder() || (replies && !inScript)) {
        return query.descending && source.hasOrder()
            ? reversed(source.elements(size - to, size - from, meter, replies))
            : source.elements(from, to, meter, replies);
      }
      alpha = true; // as in Redis, a stored result and a script's result have a defined order
    }
    boolean repliesAll = replies && to - from == size;
    List<byte[]> elements = source.elements(0, size, meter, repliesAll);
    long bytes = bytes(elements);
    int depth = Long.SIZE - Long.numberOfLeadingZeros(size);
    meter.work(depth * (COMPARISON_STEPS * size + bytes / Meter.BYTES_PER_STEP));
    meter.work(alpha ? 0 : Meter.ELEMENT_STEPS * size + bytes);
    if (query.by == null) {
      if (!alpha && query.stores()) {
        elements.forEach(element -> noteWeight(context, element));
      }
      order(elements, alpha, query.descending, context.featureLevel());
    } else {
      orderBy(context, query.by, elements, query, depth);
    }
    List<byte[]> result = elements.subList((int) from, (int) to);
    if (replies && !repliesAll) {
      meter.reply(result.size(), bytes(result));
    }
    return result;
  }

  /** Makes Redis replicas get the result if they could reject this weight. */
  private static void noteWeight(ReadContext context, byte[] weight) {
    if (context instanceof WriteContext write && Doubles.mayBeUnportable(weight)) {
      write.propagateAs(List::of);
    }
  }

  private static List<byte[]> reversed(List<byte[]> elements) {
    Collections.reverse(elements);
    return elements;
  }

  private static void order(
      List<byte[]> elements, boolean alpha, boolean descending, int featureLevel) {
    if (alpha) {
      Comparator<byte[]> order = Arrays::compareUnsigned;
      elements.sort(descending ? order.reversed() : order);
      return;
    }
    List<Weighted> weighted = new ArrayList<>(elements.size());
    for (byte[] element : elements) {
      double weight =
          featureLevel >= FeatureLevel.REDIS_8 ? weight(element) : lenientWeight(element);
      weighted.add(new Weighted(weight, element));
    }
    weighted.sort(descending ? Collections.reverseOrder() : null);
    for (int i = 0; i < elements.size(); i++) {
      elements.set(i, weighted.get(i).element);
    }
  }

  /** Orders by the values that a pattern finds. A missing one is 0, or the lowest with ALPHA. */
  private static void orderBy(
      ReadContext context, SortPattern by, List<byte[]> elements, Query query, int depth) {
    context.meter().scratch((long) elements.size() * ReplySize.ELEMENT_BYTES);
    orderBy(
        elements,
        query,
        element -> {
          byte[] found = by.find(context, element);
          long length = found == null ? 0 : found.length;
          if (found != null && query.stores()) {
            noteWeight(context, found);
          }
          context.meter().work(query.alpha ? depth * length / Meter.BYTES_PER_STEP : length);
          return found;
        });
  }

  /** Finds the value by which an element is ordered. Called once for each element, in order. */
  @FunctionalInterface
  interface Weights {
    byte @Nullable [] find(byte[] element);
  }

  static void orderBy(List<byte[]> elements, Query query, Weights weights) {
    List<Ranked> ranked = new ArrayList<>(elements.size());
    for (byte[] element : elements) {
      byte[] found = weights.find(element);
      double weight = query.alpha || found == null ? 0 : weight(found);
      ranked.add(new Ranked(query.alpha ? found : null, new Weighted(weight, element)));
    }
    ranked.sort(query.descending ? Collections.reverseOrder() : null);
    for (int i = 0; i < elements.size(); i++) {
      elements.set(i, ranked.get(i).weighted.element);
    }
  }

  @SuppressWarnings("ArrayRecordComponent") // compared by bytes, never hashed
  private record Ranked(byte @Nullable [] text, Weighted weighted) implements Comparable<Ranked> {
    @Override
    public int compareTo(Ranked other) {
      int byText = Arrays.compareUnsigned(text, other.text); // null is the lowest
      return byText != 0 ? byText : weighted.compareTo(other.weighted);
    }
  }

  @SuppressWarnings("ArrayRecordComponent") // compared by weight and bytes, never hashed
  private record Weighted(double weight, byte[] element) implements Comparable<Weighted> {
    @Override
    public int compareTo(Weighted other) {
      if (weight != other.weight) { // +0 and -0 compare equal here
        return weight < other.weight ? -1 : 1;
      }
      return Arrays.compareUnsigned(element, other.element);
    }
  }

  private static double weight(byte[] element) {
    double weight = Doubles.parse(element);
    if (Double.isNaN(weight)) {
      throw new CommandException(NOT_DOUBLES);
    }
    return weight;
  }

  /**
   * Below feature level 3, parses an element like C's {@code strtod}, up to the first zero byte and
   * with no trailing characters. Leading whitespace is skipped, and an empty string is 0.
   */
  private static double lenientWeight(byte[] element) {
    int end = 0;
    while (end < element.length && element[end] != 0) {
      end++;
    }
    int from = 0;
    while (from < end
        && (element[from] == ' ' || (element[from] >= '\t' && element[from] <= '\r'))) {
      from++;
    }
    if (end == 0) {
      return 0;
    }
    double weight = Doubles.parse(Arrays.copyOfRange(element, from, end));
    boolean underflows = weight != 0 && Math.abs(weight) < Double.MIN_NORMAL;
    if (Double.isNaN(weight) || underflows) {
      throw new CommandException(NOT_DOUBLES);
    }
    return weight;
  }
}
