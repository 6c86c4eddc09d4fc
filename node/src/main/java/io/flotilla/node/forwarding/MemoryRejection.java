package io.flotilla.node.forwarding;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.forwarding.Message.End;
import io.flotilla.proto.text.ProtocolMessage;
import java.util.List;

/**
 * The reasons for which {@link RunMemory} rejects an attempt. Their texts are part of the protocol:
 * an origin that does not recognize one treats it like any other result with that {@link End}.
 */
enum MemoryRejection {
  /** The run fits once others have completed, so its origin retries. */
  OVERLOADED(End.REJECTED, ProtocolMessage.LEADER_MEMORY_FULL.text()),
  /** The run has waited, and memory is now reserved for its next attempt. */
  SEND_AGAIN(End.REJECTED, "the request had to wait for memory on the shard's leader"),
  OUT_OF_MEMORY(End.REJECTED, "the request does not fit in the free heap of the shard's nodes"),
  TOO_LARGE(
      End.TOO_LARGE, "the request is larger than an eighth of the heap of the shard's leader");

  private final End end;
  private final String reason;

  MemoryRejection(End end, String reason) {
    this.end = end;
    this.reason = reason;
  }

  Message.Result resultOf(GroupId group, long attempt) {
    return new Message.Result(group, attempt, 0, List.of(), end, reason);
  }

  boolean matches(Message.Result result) {
    return result.end() == end && result.reason().equals(reason);
  }
}
