package io.flotilla.statemachine.transactions;

import io.flotilla.statemachine.reply.Reply;

/**
 * What a LOCK has found that constrains the time of its transaction.
 *
 * @param nowMillis the shard's clock
 * @param version the shard's version
 * @param lastChange no existing key of the step has changed after this version
 * @param lastDeletion the same for its absent keys, for which any deletion in their slots counts
 * @param expiresAtMillis when the first of its keys or their fields expires; {@link Long#MAX_VALUE}
 *     if none does
 * @param watchedExpiresAtMillis the same for its watched keys
 */
public record KeyTimes(
    long nowMillis,
    long version,
    long lastChange,
    long lastDeletion,
    long expiresAtMillis,
    long watchedExpiresAtMillis) {
  Reply toReply() {
    return Reply.array(
        Reply.integer(nowMillis),
        Reply.integer(version),
        Reply.integer(lastChange),
        Reply.integer(lastDeletion),
        Reply.integer(expiresAtMillis),
        Reply.integer(watchedExpiresAtMillis));
  }

  static KeyTimes of(Reply reply) {
    return new KeyTimes(
        at(reply, 0), at(reply, 1), at(reply, 2), at(reply, 3), at(reply, 4), at(reply, 5));
  }

  private static long at(Reply reply, int index) {
    return ((Reply.Int) ((Reply.Array) reply).elements().get(index)).value();
  }
}
