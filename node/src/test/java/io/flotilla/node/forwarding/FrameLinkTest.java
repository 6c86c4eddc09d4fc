package io.flotilla.node.forwarding;

import static io.flotilla.node.forwarding.RunMemoryTest.run;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.peer.FrameKind;
import io.flotilla.node.peer.MalformedFrameException;
import io.flotilla.node.peer.PeerConnection;
import io.flotilla.node.peer.PeerMesh;
import io.flotilla.node.resp.RequestMemoryLimit;
import io.flotilla.node.shard.hooks.ClientTrackingListener;
import io.flotilla.statemachine.acl.Denial;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.PagedBytes;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.testing.TestSeed;
import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Queue;
import java.util.Random;
import java.util.UUID;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the encoding of messages, and their transport in frames. */
final class FrameLinkTest {
  private static final GroupId GROUP = new GroupId(new UUID(1, 2));
  private static final String GROUP_HEX = "00000000000000010000000000000002";

  private record Frame(boolean isForward, FrameKind kind, ByteBuffer body, Runnable onWritten) {}

  private final ManualLoop loop = new ManualLoop();
  private final Queue<Runnable> tasks = loop.tasks;
  private final Queue<Frame> frames = new ArrayDeque<>();
  private final List<Message> received = new ArrayList<>();
  private final RequestMemoryLimit requests =
      new RequestMemoryLimit(1 << 20, 4 << 20, new MemoryPool(0));
  private final MemoryPool senderPool = new MemoryPool(1L << 30);

  /** Each use gets 5 MiB. */
  private final MemoryPool pool = new MemoryPool(15 << 20);

  private final RunMemory memory =
      new RunMemory(requests, pool, () -> Long.MAX_VALUE, loop, Duration.ofSeconds(5));
  private int closes;
  private final FrameLink sending = newLink(true, senderPool);
  private final FrameLink receiving = newLink(false, pool);

  @Test
  void everyMessageArrivesUnchanged() {
    List<Message> messages = samples();

    messages.forEach(sending::send);
    deliver();

    assertThat(received.stream().map(FrameLinkTest::hex))
        .containsExactlyElementsOf(messages.stream().map(FrameLinkTest::hex).toList());
    assertThat(received).usingRecursiveComparison().isEqualTo(messages);
  }

  @Test
  void formatIsStable() {
    Message.Numbers numbers = new Message.Numbers(4, 300, 298, 9, true);
    Message execute = new Message.Execute(GROUP, 5, 6, numbers, 0, false, 127, List.of(call("a")));
    Message result =
        new Message.Result(
            GROUP, 5, 7, List.of(Message.Outcome.of(Reply.ONE)), Message.End.SKIPPED, "x");

    assertThat(hex(execute)).isEqualTo("01" + GROUP_HEX + "0506037f04ac02aa020901" + "0203020161");
    assertThat(hex(result)).isEqualTo("02" + GROUP_HEX + "0507010178" + "010302000000");
  }

  @Test
  void runOfReadsKeepsItsLevel3FormatUnlessItHasATerm() {
    List<Call> calls = List.of(call("a"));

    assertThat(hex(new Message.Execute(GROUP, 5, 6, null, 0, false, 127, calls)))
        .isEqualTo("01" + GROUP_HEX + "0506007f01" + "0203020161");
    assertThat(hex(new Message.Execute(GROUP, 5, 6, null, 9, false, 127, calls)))
        .isEqualTo("01" + GROUP_HEX + "0506087f0901" + "0203020161");
  }

  @ParameterizedTest
  @ValueSource(ints = {70_000, 600_000, (1 << 20) + 1})
  void stringInPagesArrivesLikeAnArray(int length) {
    byte[] bytes = new byte[length];
    new Random(length).nextBytes(bytes);
    Reply paged = new Reply.Bulk(PagedBytes.copyOf(bytes, length));
    Message flat = result(Reply.array(Reply.bulk(bytes), Reply.ONE, Reply.bulk(bytes)));
    Message sent = result(Reply.array(paged, Reply.ONE, paged));
    sending.send(sent);
    deliver();

    assertThat(Footprint.of(sent)).isEqualTo(Footprint.of(flat));
    assertThat(hex(received.getFirst()).equals(hex(flat))).isTrue();
  }

  @Test
  void smallMessageOvertakesALargeOne() {
    Message large = result(Reply.bulk(new byte[20 << 20]));

    sending.send(large);
    assertThat(sending.isCongested()).isTrue();
    sending.send(new Message.Track(true));
    deliver();

    assertThat(received).hasSize(2).first().isEqualTo(new Message.Track(true));
    assertThat(hex(received.getLast()).equals(hex(large))).isTrue();
    assertThat(sending.isCongested()).isFalse();
  }

  @Test
  void largeResultIsCountedUntilItIsSentOrItsLinkCloses() {
    Message large = result(Reply.bulk(new byte[2 << 20]));
    sending.limitRuns(memory.open(false));

    sending.send(large);
    assertThat(senderPool.reservedBytes()).isGreaterThanOrEqualTo(2 << 20);
    deliver();
    assertThat(senderPool.reservedBytes()).isZero();

    sending.send(large);
    sending.closed();
    assertThat(senderPool.reservedBytes()).isZero();
  }

  @ParameterizedTest
  @ValueSource(ints = {60_000, 1 << 20})
  void resultsWaitAtTheLeaderUntilTheirOriginHasMemory(int valueBytes) {
    Reservation unread = pool.open(MemoryUse.REPLIES);
    receiving.onMessage(message -> {
      received.add(message);
      unread.add(MessageCodec.estimateBytes(message));
    });
    receiving.limitResults();
    deliver();

    for (int i = 0; i < 200; i++) {
      sending.sendInTurn(result(Reply.bulk(new byte[valueBytes])), false);
    }
    deliver();
    assertThat(pool.reservedBytes()).isBetween(3L << 20, (5L << 20) + ResultWindow.BASE_BYTES);
    assertThat(senderPool.reservedBytes()).isGreaterThan(100L * valueBytes);

    for (int round = 0; round < 200; round++) {
      unread.close();
      deliver();
    }
    assertThat(received.size()).isEqualTo(200);
    assertThat(pool.reservedBytes() + senderPool.reservedBytes()).isZero();
  }

  @Test
  void smallResultsAndStepsOvertakeAWaitingResult() {
    fillOrigin();
    for (int i = 0; i < 4; i++) {
      sending.sendInTurn(result(Reply.bulk(new byte[5 << 20])), false);
    }
    sending.sendInTurn(result(Reply.OK), true);
    sending.send(result(Reply.bulk(new byte[1 << 20])));
    deliver();

    assertThat(received.size()).isEqualTo(2);
    assertThat(sending.isCongested()).isTrue();
    assertThat(sending.hasBacklog()).as("writes wait").isFalse();
    sending.sendInTurn(result(Reply.bulk(new byte[1 << 20])), true);
    assertThat(sending.hasBacklog()).as("writes wait").isTrue();

    sending.closed();
    receiving.closed();
    assertThat(senderPool.reservedBytes() + pool.waiters(MemoryUse.REPLIES)).isZero();
  }

  @ParameterizedTest
  @CsvSource({"false, REJECTED", "true, UNKNOWN"})
  void resultThatGetsNoMemoryArrivesWithoutItsReplies(boolean isLogged, Message.End end) {
    fillOrigin();
    sending.sendInTurn(result(Reply.bulk(new byte[1 << 20])), isLogged);
    deliver();
    for (int waits = isLogged ? 6 : 1; waits > 0; waits--) {
      assertThat(received).isEmpty();
      loop.expireTimers();
      deliver();
    }

    Message.Result result = (Message.Result) received.getFirst();
    assertThat(result.end()).isEqualTo(end);
    assertThat(result.outcomes()).isEmpty();
    assertThat(senderPool.reservedBytes()).isZero();
  }

  @Test
  void originThatGrantsNothingGetsItsResults() {
    pool.open(MemoryUse.REPLIES).add(5 << 20);
    sending.sendInTurn(result(Reply.bulk(new byte[1 << 20])), false);
    deliver();

    assertThat(received.size()).isOne();
  }

  @Test
  void resultThatCanNeverFitIsRefusedAtOnce() {
    receiving.limitResults();
    deliver();
    sending.sendInTurn(result(Reply.bulk(new byte[20 << 20])), false);
    deliver();

    assertThat(((Message.Result) received.getFirst()).end()).isEqualTo(Message.End.REJECTED);
    assertThat(pool.isFull(MemoryUse.REPLIES)).isFalse();
  }

  @Test
  void longStringNeedsItsMemoryOnlyOnce() {
    receiving.limitResults();
    deliver();
    Message.Result large = result(Reply.bulk(new byte[12 << 20]));
    sending.sendInTurn(large, false);
    deliver();

    assertThat(hex(received.getFirst()).equals(hex(large))).isTrue();
  }

  @Test
  void decodingCopiesNoLongString() {
    byte[] value = new byte[8 << 20];
    Message run = new Message.Execute(GROUP, 1, 1, null, 0, false, 1, List.of(callWith(value)));
    var threads = (com.sun.management.ThreadMXBean) ManagementFactory.getThreadMXBean();
    for (Message message : List.of(result(Reply.bulk(value)), run)) {
      long before = threads.getCurrentThreadAllocatedBytes();
      sending.send(message);
      deliver();

      // The fake connection allocates the frames.
      assertThat(threads.getCurrentThreadAllocatedBytes() - before)
          .isBetween(2L * value.length, 5L * value.length / 2);
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 20, Integer.MAX_VALUE})
  void hugeStringIsAllocatedOffTheLoop(int piecesBeforeAllocation) {
    byte[] value = new byte[33 << 20];
    new Random(TestSeed.get()).nextBytes(value);
    Queue<Runnable> allocations = new ArrayDeque<>();
    Reservation backlog = senderPool.open(MemoryUse.REPLIES);
    IncomingMessage message =
        new IncomingMessage(
            value.length,
            List.of(new IncomingMessage.LongString(5, value.length - 10)),
            allocations::add,
            backlog);

    for (int i = 0; message.missingBytes() > 0; i++) {
      message.add(ByteBuffer.wrap(value, i << 18, 1 << 18));
      assertThat(backlog.bytes()).isEqualTo(i > piecesBeforeAllocation ? 0 : ((i + 1L) << 18) - 5);
      if (i == piecesBeforeAllocation) {
        allocations.remove().run();
      }
    }

    ByteSource content = message.content();
    ByteBuffer read = ByteBuffer.allocate(value.length);
    read.put(content.raw(5)).put(content.raw(value.length - 10)).put(content.raw(5));
    assertThat(Arrays.equals(read.array(), value)).isTrue();
    assertThat(backlog.bytes()).isZero();
  }

  private static Call callWith(byte[] argument) {
    return call("a").withArguments(new byte[][] {argument});
  }

  @Test
  void stringsOfAnyLengthArriveUnchanged() {
    Random random = new Random(TestSeed.get());
    int[] lengths = {0, 1, 64 << 10, (256 << 10) - 64, 1 << 20, (1 << 20) + (256 << 10)};
    for (int i = 0; i < 30; i++) {
      List<Reply> strings = new ArrayList<>();
      for (int count = 1 + random.nextInt(5); count > 0; count--) {
        int length = lengths[random.nextInt(lengths.length)] + random.nextInt(-1, 2);
        byte[] bytes = new byte[Math.max(0, length)];
        random.nextBytes(bytes);
        strings.add(Reply.bulk(bytes));
      }
      Message message = result(Reply.array(strings));
      sending.send(message);
      deliver();

      assertThat(hex(received.removeFirst()).equals(hex(message))).isTrue();
    }
  }

  @ParameterizedTest
  @CsvSource({"-1, 5", "5, 0", "5, 26", "2147483647, 2"})
  void stringOutsideItsMessageIsRejected(long offset, long length) {
    receiving.onSize(ByteBuffer.allocate(48).putLong(32, offset).putLong(40, length));

    assertThatThrownBy(() -> receiving.onPiece(firstPieceOfRun(30)))
        .isInstanceOf(MalformedFrameException.class);
  }

  @Test
  void resultThatSubscriptionsLeaveNoMemoryForIsRefusedAtOnce() {
    pool.open(MemoryUse.SUBSCRIPTIONS).add(10 << 20);
    receiving.limitResults();
    deliver();
    sending.sendInTurn(result(Reply.bulk(new byte[8 << 20])), false);
    deliver();

    assertThat(((Message.Result) received.getFirst()).end()).isEqualTo(Message.End.REJECTED);
  }

  private void fillOrigin() {
    pool.open(MemoryUse.REPLIES).add(5 << 20);
    receiving.limitResults();
    deliver();
  }

  @Test
  void manyResultsAtOnceAreAllDelivered() {
    Message message = result(Reply.bulk(new byte[400 << 10]));

    for (int i = 0; i < 200; i++) {
      sending.send(message);
    }
    assertThat(sending.hasBacklog()).isTrue();
    deliver();

    assertThat(closes).isZero();
    assertThat(received.size()).isEqualTo(200);
  }

  @Test
  void linkClosesWhenInvalidationsPileUp() {
    var use =
        new ClientTrackingListener.KeyUse(ClientTrackingListener.Use.WRITTEN, new byte[400 << 10]);
    Message message = new Message.KeysAccessed(GROUP, 1, List.of(use));

    for (int i = 0; i < 200; i++) {
      sending.send(message);
    }

    assertThat(closes).isOne();
  }

  @Test
  void damagedFrameIsRejectedOrDecoded() {
    Random random = new Random(TestSeed.get());
    int rejected = 0;
    for (int i = 0; i < 5_000; i++) {
      List<Message> samples = samples();
      byte[] bytes = HexFormat.of().parseHex(hex(samples.get(random.nextInt(samples.size()))));
      bytes[random.nextInt(bytes.length)] = (byte) random.nextInt();
      try {
        receiving.onFrame(ByteBuffer.wrap(bytes, 0, bytes.length - random.nextInt(2)));
      } catch (MalformedFrameException e) {
        rejected++;
      }
    }
    assertThat(rejected).isBetween(2_000, 4_999);
  }

  @Test
  void pieceOutOfSequenceIsRejected() {
    receiving.onPiece(ByteBuffer.allocate(14).putInt(0, 100));

    assertThatThrownBy(() -> receiving.onPiece(ByteBuffer.allocate(14).putInt(0, 80)))
        .isInstanceOf(MalformedFrameException.class);
  }

  @Test
  void largeRunIsRejectedByItsHeapSizeUntilOtherOriginsReleaseMemory() {
    byte[][] argv = new byte[100_000][0];
    Message execute =
        new Message.Execute(GROUP, 7, 1, null, 0, false, 1, List.of(call("a").withArguments(argv)));
    RunMemory.Account other = memory.open(false);
    assertThat(other.reserve(run(3 << 20))).isNull();
    receiving.limitRuns(memory.open(false));

    sending.send(execute);
    deliver();
    loop.expireTimers();
    deliver();
    assertThat(received).containsExactly(MemoryRejection.OVERLOADED.resultOf(GROUP, 7));

    other.release(run(3 << 20));
    sending.send(execute);
    deliver();
    assertThat(hex(received.getLast()).equals(hex(execute))).isTrue();
    assertThat(requests.heldBytes() + pool.reservedBytes()).isZero();
  }

  @Test
  void largeRunIsSentAgainOnlyWhenItFitsAndIsNotOvertaken() {
    RunMemory.Account other = queueRunOfClient1();
    sendRun(2, 1 << 20);
    assertThat(received).isEmpty();

    other.release(run(3 << 20));
    deliver();
    assertThat(received)
        .containsExactly(
            MemoryRejection.SEND_AGAIN.resultOf(GROUP, 1),
            MemoryRejection.SEND_AGAIN.resultOf(GROUP, 2));
    sendRun(3, 4 << 20);
    assertThat(received).hasSize(2);

    sendRun(1, 3 << 20);
    assertThat(((Message.Execute) received.get(2)).client()).isEqualTo(1);
  }

  @Test
  void memoryForARunThatIsNotSentAgainIsReleased() {
    RunMemory.Account other = queueRunOfClient1();
    other.release(run(3 << 20));
    deliver();
    assertThat(other.reserve(run(3 << 20))).isEqualTo(MemoryRejection.OVERLOADED);

    loop.expireTimers();
    deliver();
    assertThat(other.reserve(run(5 << 20))).isNull();
    assertThat(received).hasSize(1);
  }

  /** Returns the origin whose 3 MiB the run waits for. */
  private RunMemory.Account queueRunOfClient1() {
    RunMemory.Account other = memory.open(false);
    assertThat(other.reserve(run(3 << 20))).isNull();
    receiving.limitRuns(memory.open(false));
    sendRun(1, 3 << 20);
    return other;
  }

  private void sendRun(long client, int bytes) {
    Call call = call("a").withArguments(new byte[1][bytes]);
    sending.send(new Message.Execute(GROUP, client, client, null, 0, false, 1, List.of(call)));
    deliver();
  }

  @Test
  void partialRunCountsUntilItsLinkCloses() {
    receiving.limitRuns(memory.open(false));
    receiving.onPiece(firstPieceOfRun(1 << 20));
    assertThat(pool.reservedBytes()).isEqualTo(2 << 20);

    receiving.closed();
    assertThat(requests.heldBytes() + pool.reservedBytes()).isZero();
  }

  @Test
  void damagedLargeRunClosesTheLinkAndReleasesItsMemory() {
    receiving.limitRuns(memory.open(false));
    receiving.onPiece(firstPieceOfRun(30));
    deliver();

    assertThat(closes).isOne();
    assertThat(requests.heldBytes() + pool.reservedBytes()).isZero();
  }

  /** Has 30 bytes of a run, all zero except for its type. */
  private static ByteBuffer firstPieceOfRun(int runBytes) {
    return ByteBuffer.allocate(34).putInt(0, runBytes).put(4, (byte) 1);
  }

  private static List<Message> samples() {
    BatchItem exec =
        new BatchItem.Transaction(
            List.of(new BatchItem.Watched(Ascii.bytes("k"), -1, 15)),
            List.<byte[][]>of(new byte[][] {Ascii.bytes("PING")}));
    Scope split = new Scope(0, Scope.Mode.PLAIN_SPLIT);
    List<Call> calls =
        List.of(
            call("GET"),
            new Call(exec, split, false, true, true, new ClusterView.SlotRange(1, 16383)));
    List<Reply> two = List.of(Reply.bulk("a"), Reply.integer(-5));
    Reply nested =
        Reply.array(
            Reply.OK,
            Reply.PONG,
            Reply.NIL,
            Reply.NIL_ARRAY,
            Reply.error("ERR \u00ff"),
            new Reply.Map(two),
            new Reply.Set(two),
            new Reply.Pairs(two),
            new Reply.MapOfPairs(two),
            new Reply.ByProtocol(Reply.OK, new Reply.Set(two)),
            new Reply.Push(two),
            new Reply.Double(-0.0),
            new Reply.Double(1.5, "1.50"),
            new Reply.Bool(true),
            new Reply.BigNumber("123"),
            new Reply.Verbatim("txt", Ascii.bytes("v")));
    Denial denial = new Denial("ada", Denial.Reason.CHANNEL, "news", 1);
    ScriptCallReport scriptCalls =
        new ScriptCallReport(
            List.of(new ScriptCallReport.CommandCount("xgroup|create", 300, 2, 1)),
            List.of(new ScriptCallReport.ErrorCount("OOM", 3)),
            List.of(new ScriptCallReport.Line(15, List.of(Ascii.bytes("get"), new byte[0]))),
            true);
    var use = new ClientTrackingListener.KeyUse(ClientTrackingListener.Use.EXPIRED, new byte[1]);
    return List.of(
        new Message.Execute(GROUP, 1, 2, null, 300, false, 3, calls),
        new Message.Execute(
            GROUP,
            1,
            2,
            new Message.Numbers(4, 5, 6, 7, false),
            0,
            true,
            3,
            List.of(call("BLPOP"))),
        new Message.Result(
            GROUP,
            1,
            2,
            List.of(new Message.Outcome(nested, 99, List.of(denial), scriptCalls, List.of())),
            Message.End.UNKNOWN,
            "why"),
        result(Reply.NoReply.LOST),
        result(Reply.NoReply.MISSING_SCRIPT),
        result(new Reply.Unblocked(new byte[][] {Ascii.bytes("BLPOP")}, Reply.NIL_ARRAY)),
        new Message.Blocked(GROUP, 1),
        new Message.Served(GROUP, 1),
        new Message.WaitsForLock(GROUP, 1),
        new Message.Withdraw(GROUP, 1),
        new Message.OpenSender(GROUP, Long.MAX_VALUE),
        new Message.SenderOpened(GROUP, 8),
        new Message.CountReplicas(GROUP, -1),
        new Message.ReplicasCounted(GROUP, 9, new ReplicaCounts(2, 1)),
        new Message.Track(false),
        new Message.KeysAccessed(GROUP, 1L << 52, List.of(use)),
        new Message.InvalidateAll(GROUP));
  }

  private static Call call(String name) {
    BatchItem item = new BatchItem.Single(new byte[][] {Ascii.bytes(name)});
    return new Call(item, new Scope(3, Scope.Mode.PLAIN), true, false, false, null);
  }

  private static Message.Result result(Reply reply) {
    return new Message.Result(
        GROUP, 1, 2, List.of(Message.Outcome.of(reply)), Message.End.COMPLETE, "");
  }

  private static String hex(Message message) {
    ByteSink sink = new ByteSink(64);
    MessageCodec.encode(message, sink, sink::block);
    return HexFormat.of().formatHex(sink.toByteArray());
  }

  private void deliver() {
    while (!tasks.isEmpty() || !frames.isEmpty()) {
      while (!tasks.isEmpty()) {
        tasks.remove().run();
      }
      Frame frame = frames.poll();
      if (frame != null) {
        FrameLink to = frame.isForward ? receiving : sending;
        if (frame.kind.equals(FrameKind.FORWARD)) {
          to.onFrame(frame.body);
        } else if (frame.kind.equals(FrameKind.FORWARD_SIZE)) {
          to.onSize(frame.body);
        } else if (frame.kind.equals(FrameKind.FORWARD_CREDIT)) {
          to.onCredit(frame.body);
        } else {
          to.onPiece(frame.body);
        }
        frame.onWritten.run();
      }
    }
  }

  private FrameLink newLink(boolean isForward, MemoryPool memory) {
    FrameLink link = new FrameLink(new FakeConnection(isForward), loop, tasks::add, memory);
    link.onMessage(received::add);
    return link;
  }

  private final class FakeConnection implements PeerConnection {
    private final boolean isForward;

    FakeConnection(boolean isForward) {
      this.isForward = isForward;
    }

    @Override
    public void sendReliably(
        FrameKind kind, int bytes, Consumer<ByteBuffer> body, Runnable onWritten) {
      assertThat(bytes).isLessThan(PeerMesh.FRAME_BYTES_MAX);
      ByteBuffer buffer = ByteBuffer.allocate(bytes);
      body.accept(buffer);
      frames.add(new Frame(isForward, kind, buffer.flip(), onWritten));
    }

    @Override
    public void onClose(Runnable listener) {}

    @Override
    public void close() {
      closes++;
    }
  }
}
