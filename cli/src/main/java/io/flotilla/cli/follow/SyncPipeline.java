package io.flotilla.cli.follow;

import io.flotilla.proto.follow.SyncKeysRequest;
import io.flotilla.proto.follow.SyncKeysResponse;
import java.io.IOException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Lets the caller read the next batch while Flotilla stores the previous one.
 *
 * <p>Invariant: at most one batch is in flight, so a key's writes take effect in the order in which
 * its values were read. Callbacks run on the caller's thread, and never for a failed batch.
 */
final class SyncPipeline implements AutoCloseable {
  /** Starts the call for a batch. */
  interface Sender {
    FollowTarget.Pending<SyncKeysResponse> start(SyncKeysRequest request, long valueBytes)
        throws IOException;
  }

  private record InFlight(
      FollowTarget.Pending<SyncKeysResponse> call, Consumer<SyncKeysResponse> onStored) {}

  private final Sender sender;
  private @Nullable InFlight inFlight;

  SyncPipeline(Sender sender) {
    this.sender = sender;
  }

  /** Sends a batch once the previous one is stored. */
  void send(SyncKeysRequest request, long valueBytes, Consumer<SyncKeysResponse> onStored)
      throws IOException {
    await();
    inFlight = new InFlight(sender.start(request, valueBytes), onStored);
  }

  /** Runs the action once all batches so far are stored. */
  void whenStored(Runnable action) {
    InFlight last = inFlight;
    if (last == null) {
      action.run();
    } else {
      inFlight = new InFlight(last.call(), last.onStored().andThen(response -> action.run()));
    }
  }

  /** Waits until all batches are stored. After a failure, the pipeline may only be closed. */
  void await() throws IOException {
    InFlight last = inFlight;
    inFlight = null;
    if (last != null) {
      last.onStored().accept(last.call().await());
    }
  }

  @Override
  public void close() throws IOException {
    await();
  }
}
