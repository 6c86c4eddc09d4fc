package io.flotilla.node.pubsub;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;

/**
 * A message on its way to this node's subscribers, who share its bytes.
 *
 * @param topic what it was published to: a channel or a shard channel
 * @param channel the name of that
 * @param text what was published
 * @param patterns those of this node's patterns that match the channel
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
record Message(Topic topic, String channel, byte[] text, List<String> patterns) {
  private static final Reply OF_CHANNEL = Reply.bulk("message");
  private static final Reply OF_PATTERN = Reply.bulk("pmessage");
  private static final Reply OF_SHARD_CHANNEL = Reply.bulk("smessage");

  /** What a message takes beside its text, about. */
  private static final long OVERHEAD_BYTES = 200;

  /** What it takes while it waits, bytes. */
  long bytes() {
    return OVERHEAD_BYTES + channel.length() + text.length;
  }

  /** The channel's name, for all replies of one delivery to share. */
  Reply channelName() {
    return Reply.bulk(Ascii.bytes(channel));
  }

  /** What those are told who have subscribed to the channel. */
  Reply told(Reply channelName) {
    Reply word = topic == Topic.SHARD_CHANNEL ? OF_SHARD_CHANNEL : OF_CHANNEL;
    return new Reply.Push(List.of(word, channelName, Reply.bulk(text)));
  }

  /** What those are told who have subscribed to the pattern. */
  Reply told(Reply channelName, String pattern) {
    return new Reply.Push(
        List.of(OF_PATTERN, Reply.bulk(Ascii.bytes(pattern)), channelName, Reply.bulk(text)));
  }
}
