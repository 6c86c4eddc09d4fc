package io.flotilla.statemachine.commands.keys;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.SortPatterns;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Computes the output of a SORT with patterns from commands on single keys, in three batches: the
 * elements, their weights, and the values of those within the LIMIT.
 */
public final class SortByLookups {
  /** Runs the commands. */
  public interface KeyReader {
    /** Queues a read of one key. Asking for a reply runs all that are queued. */
    Supplier<Reply> read(byte[][] argv);

    /** Accounts for temporary memory, and throws if there is too little. */
    void reserve(long bytes);
  }

  private final byte[][] argv;
  private final SortCommand.Query query;

  /** Throws a {@link CommandException} if the options are invalid. */
  public SortByLookups(Command command, byte[][] argv) {
    this.argv = argv;
    this.query =
        SortCommand.options(new Arguments(argv), command.writes(), (option, pattern) -> {});
  }

  /** Whether it is a SORT with a pattern that the one-slot rule forbids. */
  public static boolean leavesSlot(Command command, byte[][] argv) {
    if (!SortPatterns.isSort(command)) {
      return false;
    }
    List<SortPattern> patterns = new ArrayList<>();
    try {
      var unused =
          SortCommand.options(
              new Arguments(argv), command.writes(), (option, each) -> patterns.add(each));
    } catch (CommandException ignored) {
      // A shard checks the patterns that precede the invalid option.
    }
    int slot = HashSlot.of(argv[1]);
    return patterns.stream().anyMatch(each -> !each.isElement() && !each.staysInSlot(slot));
  }

  /** The key after STORE; null if there is none. */
  public byte @Nullable [] destination() {
    return query.stores() ? argv[query.store()] : null;
  }

  /** Returns bulk strings and nils, or throws a {@link CommandException}. */
  public List<Reply> output(KeyReader reader) {
    List<byte[]> elements = elements(reader);
    SortPattern by = query.by();
    if (by != null) {
      Iterator<Reply> weights = find(reader, elements, List.of(by)).iterator();
      SortCommand.orderBy(
          elements,
          query,
          element -> weights.next() instanceof Reply.Bulk weight ? weight.bytes() : null);
      elements =
          elements.subList((int) query.from(elements.size()), (int) query.to(elements.size()));
    }
    return query.gets().isEmpty()
        ? elements.stream().<Reply>map(Reply::bulk).toList()
        : find(reader, elements, query.gets());
  }

  /** Without weights, the collection's shard also sorts the elements and applies the LIMIT. */
  private List<byte[]> elements(KeyReader reader) {
    List<String> options = new ArrayList<>();
    if (query.by() != null || !query.ordered()) {
      options.addAll(List.of("BY", "nosort"));
    }
    if (query.by() == null) {
      options.addAll(List.of("LIMIT", Long.toString(query.offset()), Long.toString(query.count())));
      options.add(query.descending() ? "DESC" : "ASC");
    }
    if (query.alpha()) {
      options.add("ALPHA");
    }
    Stream<byte[]> sort =
        Stream.concat(
            Stream.of(Ascii.bytes("SORT_RO"), argv[1]), options.stream().map(Ascii::bytes));
    Reply reply = reader.read(sort.toArray(byte[][]::new)).get();
    if (reply instanceof Reply.Error error) {
      throw new CommandException(error);
    }
    List<byte[]> elements = new ArrayList<>();
    ((Reply.Array) reply).elements().forEach(each -> elements.add(((Reply.Bulk) each).bytes()));
    return elements;
  }

  /** A key of the wrong type counts as missing. */
  private static List<Reply> find(
      KeyReader reader, List<byte[]> elements, List<SortPattern> patterns) {
    List<Supplier<Reply>> values = new ArrayList<>();
    for (byte[] element : elements) {
      for (SortPattern pattern : patterns) {
        reader.reserve((long) ReplySize.ELEMENT_BYTES + pattern.length() + element.length);
        values.add(
            pattern.hasWildcard()
                ? reader.read(pattern.lookup(element))
                : () -> pattern.isElement() ? Reply.bulk(element) : Reply.NIL);
      }
    }
    return values.stream()
        .map(Supplier::get)
        .map(value -> value instanceof Reply.Bulk ? value : Reply.NIL)
        .toList();
  }
}
