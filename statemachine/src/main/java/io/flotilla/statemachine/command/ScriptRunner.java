package io.flotilla.statemachine.command;

import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Runs and caches scripts on behalf of the scripting commands. */
public interface ScriptRunner {
  /** The reply to EVALSHA with a digest that is not cached. */
  Reply.Error NO_SCRIPT = new Reply.Error("NOSCRIPT No matching script. Please use EVAL.");

  /**
   * The parameters of a script call.
   *
   * @param context the context of the calling command
   * @param mayWrite whether the script may call write commands
   */
  record Call(ReadContext context, List<byte[]> keys, List<byte[]> arguments, boolean mayWrite) {}

  /** Runs and caches this source. Below feature level 4, it is cached only if it may write. */
  Reply run(byte[] text, Call call);

  /** Runs the cached script with this SHA1. */
  Reply runCached(byte[] sha1, Call call);

  /** Runs the function with this name. */
  Reply runFunction(byte[] name, Call call);

  /** Caches a script and replies with its SHA1. */
  Reply load(ReadContext context, byte[] text);

  /** Returns the source of the cached script with this SHA1, or null. */
  byte @Nullable [] source(ReadContext context, byte[] sha1);

  /** Removes all cached scripts. */
  void flush(ReadContext context);
}
