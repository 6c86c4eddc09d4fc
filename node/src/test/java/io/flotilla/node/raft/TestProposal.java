package io.flotilla.node.raft;

import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.Proposal;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.jspecify.annotations.Nullable;

/** A proposal that records its callbacks, in order. */
public class TestProposal implements Proposal {
  private final String text;
  private final List<String> events = new CopyOnWriteArrayList<>();
  private volatile @Nullable LogPosition position;

  public TestProposal(String text) {
    this.text = text;
  }

  @Override
  public ByteBuffer entry() {
    return ByteBuffer.wrap(text.getBytes(StandardCharsets.UTF_8)).asReadOnlyBuffer();
  }

  @Override
  public void rejected(Rejection reason) {
    events.add("refused " + reason);
  }

  @Override
  public void appended(LogPosition logPosition) {
    position = logPosition;
  }

  @Override
  public void unknown(String reason) {
    events.add("unknown");
  }

  @Override
  public void overwritten() {
    events.add("overtaken");
  }

  void applied(LogPosition logPosition, String applied) {
    events.add(
        logPosition.equals(position) && applied.equals(text)
            ? "applied"
            : "applied elsewhere: " + logPosition + " not " + position);
  }

  /** The recorded callbacks, in order. */
  public List<String> events() {
    return List.copyOf(events);
  }

  /** Its log position, or null. */
  public @Nullable LogPosition position() {
    return position;
  }
}
