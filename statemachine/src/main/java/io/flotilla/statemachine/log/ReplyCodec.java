package io.flotilla.statemachine.log;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.BlockWriter;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.PagedBytes;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;

/**
 * Encodes a {@link Reply} for the link to its origin, which chooses the client's protocol, and for
 * {@link RecordedReplies}. The format must stay readable forever.
 *
 * <pre>
 *   reply := tag:u8 content       an aggregate's content is count:varint reply*
 * </pre>
 */
public final class ReplyCodec {
  /** Deeper than a script can nest its reply. */
  private static final int MAX_DEPTH = 512;

  private static final int SIMPLE = 1;
  private static final int ERROR = 2;
  private static final int INT = 3;
  private static final int BULK = 4;
  private static final int NIL = 5;
  private static final int NIL_ARRAY = 6;
  private static final int ARRAY = 7;
  private static final int MAP = 8;
  private static final int SET = 9;
  private static final int PAIRS = 10;
  private static final int MAP_OF_PAIRS = 11;
  private static final int DOUBLE = 12;
  private static final int BOOL = 13;
  private static final int BIG_NUMBER = 14;
  private static final int VERBATIM = 15;
  private static final int PUSH = 16;
  private static final int OK = 17;
  private static final int LOST = 18;
  private static final int UNBLOCKED = 19;
  private static final int MISSING_SCRIPT = 20;
  private static final int NEEDS_COORDINATOR = 21;
  private static final int BY_PROTOCOL = 30;

  private ReplyCodec() {}

  /** Writes a reply. */
  public static void encode(Reply reply, ByteSink sink, BlockWriter blocks) {
    switch (reply) {
      case Reply.Bulk bulk -> {
        sink.u8(BULK);
        PagedBytes pages = bulk.pages();
        if (pages == null) {
          blocks.accept(bulk.bytes());
        } else {
          blocks.acceptPages(pages, sink);
        }
      }
      case Reply.Simple simple when simple.equals(Reply.OK) -> sink.u8(OK);
      case Reply.Simple simple -> sink.u8(SIMPLE).block(Ascii.bytes(simple.text()));
      case Reply.Int number -> sink.u8(INT).signed(number.value());
      case Reply.Nil nil -> sink.u8(NIL);
      case Reply.NilArray nil -> sink.u8(NIL_ARRAY);
      case Reply.Error error -> sink.u8(ERROR).block(Ascii.bytes(error.text()));
      case Reply.Array array -> encodeAll(ARRAY, array.elements(), sink, blocks);
      case Reply.Map map -> encodeAll(MAP, map.keysAndValues(), sink, blocks);
      case Reply.Set set -> encodeAll(SET, set.elements(), sink, blocks);
      case Reply.Pairs pairs -> encodeAll(PAIRS, pairs.firstsAndSeconds(), sink, blocks);
      case Reply.MapOfPairs map -> encodeAll(MAP_OF_PAIRS, map.keysAndValues(), sink, blocks);
      case Reply.Push push -> encodeAll(PUSH, push.elements(), sink, blocks);
      case Reply.ByProtocol forms ->
          encodeAll(BY_PROTOCOL, List.of(forms.resp2(), forms.resp3()), sink, blocks);
      case Reply.Double number ->
          sink.u8(DOUBLE)
              .u64(Double.doubleToRawLongBits(number.value()))
              .block(Ascii.bytes(Objects.requireNonNullElse(number.digits(), "")));
      case Reply.Bool bool -> sink.u8(BOOL).u8(bool.value() ? 1 : 0);
      case Reply.BigNumber number -> sink.u8(BIG_NUMBER).block(Ascii.bytes(number.digits()));
      case Reply.Verbatim text -> {
        sink.u8(VERBATIM).block(Ascii.bytes(text.format()));
        blocks.accept(text.bytes());
      }
      case Reply.Unblocked unblocked -> {
        sink.u8(UNBLOCKED).u8(unblocked.timeoutReply() instanceof Reply.NilArray ? 1 : 0);
        sink.varint(unblocked.retryArgv().length);
        Arrays.stream(unblocked.retryArgv()).forEach(blocks);
      }
      case Reply.NoReply reason when reason == Reply.NoReply.LOST -> sink.u8(LOST);
      case Reply.NoReply reason when reason == Reply.NoReply.MISSING_SCRIPT ->
          sink.u8(MISSING_SCRIPT);
      case Reply.NoReply reason when reason == Reply.NoReply.NEEDS_COORDINATOR ->
          sink.u8(NEEDS_COORDINATOR);
      case Reply.NoReply reason -> throw notForOrigin(reply);
      case Reply.Elsewhere elsewhere -> throw notForOrigin(reply);
      case Reply.Waits waits -> throw notForOrigin(reply);
      case Reply.Deferred deferred -> throw notForOrigin(reply);
    }
  }

  private static IllegalArgumentException notForOrigin(Reply reply) {
    return new IllegalArgumentException("not an outcome for an origin: " + reply);
  }

  private static void encodeAll(
      int tag, List<? extends Reply> elements, ByteSink sink, BlockWriter blocks) {
    sink.u8(tag).varint(elements.size());
    for (Reply element : elements) {
      encode(element, sink, blocks);
    }
  }

  /**
   * Reads a reply.
   *
   * @throws CorruptException if the bytes are not a valid reply
   */
  public static Reply decode(ByteSource source) {
    int tag = source.u8();
    return switch (tag) {
      case LOST -> Reply.NoReply.LOST;
      case MISSING_SCRIPT -> Reply.NoReply.MISSING_SCRIPT;
      case NEEDS_COORDINATOR -> Reply.NoReply.NEEDS_COORDINATOR;
      case UNBLOCKED -> {
        Reply timeoutReply = source.u8() == 0 ? Reply.NIL : Reply.NIL_ARRAY;
        byte[][] argv = new byte[source.count(1)][];
        Arrays.setAll(argv, i -> source.block());
        yield new Reply.Unblocked(argv, timeoutReply);
      }
      default -> decode(tag, source, 0);
    };
  }

  private static Reply decode(int tag, ByteSource source, int depth) {
    return switch (tag) {
      case OK -> Reply.OK;
      case BULK -> Reply.bulk(source.block());
      case INT -> Reply.integer(source.signed());
      case NIL -> Reply.NIL;
      case NIL_ARRAY -> Reply.NIL_ARRAY;
      case SIMPLE -> new Reply.Simple(text(source));
      case ERROR -> Reply.error(text(source));
      case ARRAY -> Reply.array(decodeAll(source, depth));
      case MAP -> new Reply.Map(decodeAll(source, depth));
      case SET -> new Reply.Set(decodeAll(source, depth));
      case PAIRS -> new Reply.Pairs(decodeAll(source, depth));
      case MAP_OF_PAIRS -> new Reply.MapOfPairs(decodeAll(source, depth));
      case PUSH -> new Reply.Push(decodeAll(source, depth));
      case BY_PROTOCOL -> {
        List<Reply> forms = decodeAll(source, depth);
        if (forms.size() != 2) {
          throw new CorruptException("reply has " + forms.size() + " forms instead of 2");
        }
        yield new Reply.ByProtocol(forms.getFirst(), forms.getLast());
      }
      case DOUBLE -> {
        double value = Double.longBitsToDouble(source.u64());
        String digits = text(source);
        yield new Reply.Double(value, digits.isEmpty() ? null : digits);
      }
      case BOOL -> new Reply.Bool(source.u8() != 0);
      case BIG_NUMBER -> new Reply.BigNumber(text(source));
      case VERBATIM -> new Reply.Verbatim(text(source), source.block());
      default -> throw new CorruptException("reply has unknown type " + tag);
    };
  }

  private static List<Reply> decodeAll(ByteSource source, int depth) {
    if (depth == MAX_DEPTH) {
      throw new CorruptException("reply is nested more than " + MAX_DEPTH + " levels deep");
    }
    int count = source.count(1);
    List<Reply> elements = new ArrayList<>(depth == 0 ? count : Math.min(count, 16));
    for (int i = 0; i < count; i++) {
      elements.add(decode(source.u8(), source, depth + 1));
    }
    return elements;
  }

  private static String text(ByteSource source) {
    return Ascii.text(source.block());
  }
}
