package io.flotilla.node.pubsub;

import io.flotilla.node.heap.HeapSize;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A message queued for this node's subscribers, which share its bytes.
 *
 * @param topic whether it was published to a channel or a shard channel
 * @param channel the channel name
 * @param payload the payload
 * @param patterns this node's subscribed patterns that match the channel
 * @param audience which of the subscribers receive it
 * @param source the node that published it; null for this node
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
record Message(
    Topic topic,
    String channel,
    byte[] payload,
    List<String> patterns,
    Audience audience,
    @Nullable NodeId source) {
  private static final Reply MESSAGE = Reply.bulk("message");
  private static final Reply PMESSAGE = Reply.bulk("pmessage");
  private static final Reply SMESSAGE = Reply.bulk("smessage");

  /** Approximate memory per message, excluding its payload. */
  private static final long OVERHEAD_BYTES = 200;

  /** Returns the memory that the message uses while queued, in bytes. */
  long bytes() {
    return OVERHEAD_BYTES + channel.length() + HeapSize.ofArray(payload.length);
  }

  /** Returns the channel name, to be shared by all pushes of one delivery. */
  Reply channelName() {
    return Reply.bulk(Ascii.bytes(channel));
  }

  /** Returns the push for subscribers of the channel. */
  Reply toPush(Reply channelName) {
    Reply kind = topic == Topic.SHARD_CHANNEL ? SMESSAGE : MESSAGE;
    return new Reply.Push(List.of(kind, channelName, Reply.bulk(payload)));
  }

  /** Returns the push for subscribers of the pattern. */
  Reply toPush(Reply channelName, String pattern) {
    return new Reply.Push(
        List.of(PMESSAGE, Reply.bulk(Ascii.bytes(pattern)), channelName, Reply.bulk(payload)));
  }
}
