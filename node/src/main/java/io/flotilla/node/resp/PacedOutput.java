package io.flotilla.node.resp;

import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.TimeUnit;

/**
 * Writes to a socket, and a huge value piece by piece as the client takes it. Netty would copy all
 * of it out of the heap in one go, on the thread that carries Raft's heartbeats too. On the
 * socket's loop.
 */
final class PacedOutput {
  private static final int HUGE_BYTES = 16 << 20;
  private static final int PIECE_BYTES = 1 << 20;

  private final Channel socket;
  private final Runnable drained;

  /** The rest of a huge value, and all that came behind it. */
  private final Queue<ByteBuf> waiting = new ArrayDeque<>(0);

  private long waitingBytes;

  PacedOutput(Channel socket, Runnable drained) {
    this.socket = socket;
    this.drained = drained;
  }

  long waitingBytes() {
    return waitingBytes;
  }

  void write(ByteBuf bytes) {
    if (waitingBytes == 0) {
      if (bytes.readableBytes() < HUGE_BYTES) {
        var unused = socket.write(bytes, socket.voidPromise());
        return;
      }
      goOnSoon();
    }
    waitingBytes += bytes.readableBytes();
    waiting.add(bytes);
  }

  /** By a timer, since tasks that post tasks would keep the loop from its sockets. */
  private void goOnSoon() {
    var unused = socket.eventLoop().schedule(this::goOn, 1, TimeUnit.NANOSECONDS);
  }

  /** On a closed socket each write fails and lets go of its piece. */
  private void goOn() {
    ByteBuf piece =
        waiting.element().readableBytes() > PIECE_BYTES
            ? waiting.element().readRetainedSlice(PIECE_BYTES)
            : waiting.remove();
    int length = piece.readableBytes();
    var unused =
        socket
            .writeAndFlush(piece)
            .addListener(written -> {
              waitingBytes -= length;
              if (waitingBytes > 0) {
                goOnSoon();
              } else {
                socket.eventLoop().execute(drained);
              }
            });
  }
}
