package io.flotilla.statemachine.command;

import io.flotilla.statemachine.reply.Reply;
import java.util.List;

/** What runs scripts and keeps their texts, for the commands that are about them. */
public interface Scripts {
  /**
   * What a script is called with.
   *
   * @param context that of the command that calls it
   * @param mayWrite whether it may call commands that write
   */
  record Call(ReadContext context, List<byte[]> keys, List<byte[]> arguments, boolean mayWrite) {}

  /** Runs this text. One that may write is kept, too. */
  Reply run(byte[] text, Call call);

  /** Runs the kept text of this digest. */
  Reply runKept(byte[] sha1, Call call);

  /** Runs the function of this name. */
  Reply runFunction(byte[] name, Call call);

  /** Keeps a text; answers its digest. */
  Reply keep(ReadContext context, byte[] text);

  /** Whether the text of this digest is kept. */
  boolean isKept(byte[] sha1);

  /** Forgets all texts. */
  void forget();
}
