package io.flotilla.node.peer;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.GroupTerm;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.guards.HealthReport;
import io.flotilla.node.guards.LeaderFitness;
import io.flotilla.node.shard.hooks.MemoryReport;
import io.flotilla.node.shard.readindex.ProgressReport;
import io.flotilla.node.shard.readindex.ReadIndexRequest;
import io.flotilla.node.shard.readindex.ReadIndexResponse;
import io.flotilla.node.shard.readindex.TermCheckRequest;
import io.flotilla.node.shard.readindex.TermCheckResponse;
import io.flotilla.statemachine.ids.NodeId;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.function.Function;
import java.util.stream.Stream;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.Size;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Pins the frame encoding, since two releases communicate during a rolling upgrade, and checks that
 * malformed frames are rejected as a whole.
 */
final class FrameCodecTest {
  private static final GroupId GROUP =
      new GroupId(new UUID(0x0102030405060708L, 0x090a0b0c0d0e0f10L));
  private static final NodeId NODE = new NodeId("00112233445566778899aabbccddeeff01234567");

  private static final TermCheckRequest CONFIRM =
      new TermCheckRequest(
          0x1111,
          0x2222,
          List.of(new GroupTerm(GROUP, 3), new GroupTerm(new GroupId(new UUID(0, 1)), 4)));
  private static final TermCheckResponse CONFIRMED =
      new TermCheckResponse(0x1111, 0x2222, List.of(new GroupTerm(GROUP, 3)));
  private static final ReadIndexRequest REQUEST = new ReadIndexRequest(0x1111, 7, GROUP);
  private static final ReadIndexResponse RESPONSE =
      new ReadIndexResponse(0x1111, 7, ReadIndexResponse.REJECTED);
  private static final LeaderHint HINT = new LeaderHint(9, NODE);
  private static final ProgressReport PROGRESS =
      new ProgressReport(true, Map.of(GROUP, new ProgressReport.Progress(7, false, true, true)));
  private static final MemoryReport MEMORY = new MemoryReport(9, 7, 8, 1, true, Map.of(GROUP, 5L));

  private static final HealthReport HEALTH =
      new HealthReport(LeaderFitness.DRAINED, true, false, Set.of(GROUP));
  private static final HealthReport PORT_CLOSED =
      new HealthReport(LeaderFitness.DRAINED, false, true, Set.of());
  private static final HealthReport READY =
      new HealthReport(LeaderFitness.FIT, false, false, Set.of(), true, false);
  private static final HealthReport RESTORING =
      new HealthReport(LeaderFitness.FIT, false, false, Set.of(), false, true);

  private static final String GROUP_HEX = "0102030405060708090a0b0c0d0e0f10";

  static Stream<Arguments> golden() {
    return Stream.of(
        golden(FrameCodec.health(HEALTH), "04010001" + GROUP_HEX, FrameCodec::health, HEALTH),
        golden(FrameCodec.health(PORT_CLOSED), "04020000", FrameCodec::health, PORT_CLOSED),
        golden(FrameCodec.health(READY), "00040000", FrameCodec::health, READY),
        golden(FrameCodec.health(RESTORING), "00080000", FrameCodec::health, RESTORING),
        golden(
            FrameCodec.memory(MEMORY),
            "0000000000000009000000000000000700000000000000080000000000000001"
                + "01000001"
                + GROUP_HEX
                + "0000000000000005",
            FrameCodec::memory,
            MEMORY),
        golden(
            FrameCodec.progress(PROGRESS),
            "010001" + GROUP_HEX + "000000000000000706",
            FrameCodec::progress,
            PROGRESS),
        golden(
            FrameCodec.confirm(CONFIRM),
            "00000000000011110000000000002222"
                + "0002"
                + GROUP_HEX
                + "0000000000000003"
                + "00000000000000000000000000000001"
                + "0000000000000004",
            FrameCodec::confirm,
            CONFIRM),
        golden(
            FrameCodec.confirmed(CONFIRMED),
            "00000000000011110000000000002222" + "0001" + GROUP_HEX + "0000000000000003",
            FrameCodec::confirmed,
            CONFIRMED),
        golden(
            FrameCodec.readIndexRequest(REQUEST),
            "00000000000011110000000000000007" + GROUP_HEX,
            FrameCodec::readIndexRequest,
            REQUEST),
        golden(
            FrameCodec.readIndexResponse(RESPONSE),
            "00000000000011110000000000000007" + "ffffffffffffffff",
            FrameCodec::readIndexResponse,
            RESPONSE),
        golden(
            FrameCodec.leaderHint(GROUP, HINT),
            GROUP_HEX + "0000000000000009" + NODE.hex(),
            FrameCodec::leaderHint,
            new FrameCodec.Hint(GROUP, HINT)));
  }

  private static Arguments golden(
      byte[] written, String hex, Function<ByteBuffer, Object> read, Object frame) {
    return Arguments.of(written, hex, read, frame);
  }

  @ParameterizedTest
  @MethodSource("golden")
  void bytesAreGolden(byte[] written, String hex, Function<ByteBuffer, Object> read, Object frame) {
    assertThat(HexFormat.of().formatHex(written)).isEqualTo(hex);
    assertThat(read.apply(ByteBuffer.wrap(HexFormat.of().parseHex(hex)))).isEqualTo(frame);
  }

  @ParameterizedTest
  @MethodSource("golden")
  void truncatedOrOversizedFrameIsRejected(
      byte[] written, String hex, Function<ByteBuffer, Object> read, Object frame) {
    for (int length = 0; length < written.length; length++) {
      ByteBuffer truncated = ByteBuffer.wrap(written, 0, length);
      assertThatThrownBy(() -> read.apply(truncated)).isInstanceOf(MalformedFrameException.class);
    }
    ByteBuffer longer = ByteBuffer.wrap(java.util.Arrays.copyOf(written, written.length + 1));
    assertThatThrownBy(() -> read.apply(longer)).isInstanceOf(MalformedFrameException.class);
  }

  @Property(tries = 200)
  void roundsOfAnySizeRoundTrip(
      @ForAll long incarnation, @ForAll long round, @ForAll @Size(max = 40) List<Long> terms) {
    List<GroupTerm> groups =
        terms.stream().map(t -> new GroupTerm(new GroupId(new UUID(t, ~t)), t)).toList();
    TermCheckRequest frame = new TermCheckRequest(incarnation, round, groups);
    assertThat(FrameCodec.confirm(ByteBuffer.wrap(FrameCodec.confirm(frame)))).isEqualTo(frame);
  }
}
