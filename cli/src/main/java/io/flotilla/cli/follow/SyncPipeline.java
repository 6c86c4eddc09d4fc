package io.flotilla.cli.follow;

import com.google.protobuf.ByteString;
import io.flotilla.proto.follow.SyncKeysRequest;
import io.flotilla.proto.follow.SyncKeysResponse;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;

/**
 * Lets the caller read the next batch while Flotilla stores the previous ones.
 *
 * <p>Invariant: no key is in two batches in flight, so its writes take effect in the order in which
 * its values were read. Callbacks run in order on the caller's thread, and never for a failed batch
 * or a later one.
 */
final class SyncPipeline implements AutoCloseable {
  /**
   * One batch can be decoded while another is replicated and a third waits for its slowest shard.
   */
  static final int MAX_BATCHES = 3;

  /** Bounds the memory of both sides. A larger batch is sent alone. */
  static final long MAX_BYTES = 10 << 20;

  /** Starts the call for a batch. */
  interface Sender {
    FollowTarget.Pending<SyncKeysResponse> start(SyncKeysRequest request, long valueBytes)
        throws IOException;
  }

  private record InFlight(
      FollowTarget.Pending<SyncKeysResponse> call,
      Set<ByteString> names,
      long bytes,
      List<Consumer<SyncKeysResponse>> onStored) {}

  private final Sender sender;
  private final Deque<InFlight> inFlight = new ArrayDeque<>();

  SyncPipeline(Sender sender) {
    this.sender = sender;
  }

  /** Sends a batch once the limits allow it, and earlier writes of its keys are stored. */
  void send(SyncKeysRequest request, long valueBytes, Consumer<SyncKeysResponse> onStored)
      throws IOException {
    Set<ByteString> names = HashSet.newHashSet(request.getValuesCount());
    request.getValuesList().forEach(value -> names.add(value.getKey().getName()));
    while (!inFlight.isEmpty() && mustWait(names, valueBytes)) {
      awaitOldest();
    }
    inFlight.add(
        new InFlight(
            sender.start(request, valueBytes),
            names,
            valueBytes,
            new ArrayList<>(List.of(onStored))));
  }

  private boolean mustWait(Set<ByteString> names, long bytes) {
    return inFlight.size() == MAX_BATCHES
        || bytes + inFlight.stream().mapToLong(InFlight::bytes).sum() > MAX_BYTES
        || inFlight.stream().anyMatch(batch -> !Collections.disjoint(batch.names(), names));
  }

  /** Runs the action once all batches so far are stored. */
  void whenStored(Runnable action) {
    if (inFlight.isEmpty()) {
      action.run();
    } else {
      inFlight.getLast().onStored().add(response -> action.run());
    }
  }

  /** Waits until all batches are stored. After a failure, the pipeline may only be closed. */
  void await() throws IOException {
    while (!inFlight.isEmpty()) {
      awaitOldest();
    }
  }

  private void awaitOldest() throws IOException {
    InFlight oldest = inFlight.removeFirst();
    try {
      SyncKeysResponse response = oldest.call().await();
      oldest.onStored().forEach(callback -> callback.accept(response));
    } catch (IOException | RuntimeException e) {
      inFlight.clear(); // The next fence settles their outcomes.
      throw e;
    }
  }

  @Override
  public void close() throws IOException {
    await();
  }
}
