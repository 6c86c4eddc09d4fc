package io.flotilla.node.raft;

import java.io.IOException;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.jspecify.annotations.Nullable;

/** The {@link Intake} of each replica of a server, by the group's id as it stands in messages. */
final class Intakes {
  private final RaftServer server;
  private final Executor patient;
  private final Map<ByteString, Intake> known = new ConcurrentHashMap<>();

  /**
   * @param patient threads that may block
   */
  Intakes(RaftServer server, Executor patient) {
    this.server = server;
    this.patient = patient;
  }

  /** Threads that may block, as many as it takes; each ends after a minute without work. */
  static ExecutorService patientThreads() {
    return Executors.newCachedThreadPool(
        Thread.ofPlatform().daemon().name("flotilla-raft-questions-", 0).factory());
  }

  /** That of a group that is known to be open; null if it takes {@link #of} to know. */
  @Nullable Intake known(ByteString group) {
    Intake intake = known.get(group);
    return intake != null && intake.isOpen() ? intake : null;
  }

  /**
   * That of a group; waits if it is being opened.
   *
   * @throws IOException if there is no such group here
   */
  Intake of(ByteString group) throws IOException {
    Intake open = known(group);
    if (open != null) {
      return open;
    }
    forgetClosed();
    RaftServer.Division replica = server.getDivision(RaftGroupId.valueOf(group));
    return known.compute(
        group,
        (id, last) -> last != null && last.isOf(replica) ? last : new Intake(replica, patient));
  }

  void forgetClosed() {
    known.values().removeIf(intake -> !intake.isOpen());
  }
}
