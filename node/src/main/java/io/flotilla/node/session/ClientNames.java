package io.flotilla.node.session;

import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.reply.Reply;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Validates the names that a client gives to its connection and its library, and reserves them. */
public final class ClientNames implements SessionFeature {
  /** ACL LOG, SLOWLOG and CLIENT LIST copy a client's name and library for each entry. */
  private static final int MAX_BYTES = 4096;

  /** A name of up to this length is part of the connection's fixed memory. */
  private static final int UNCOUNTED_BYTES = 128;

  private static final Reply.Error NO_MEMORY =
      Reply.error("OOM the node has no memory for further long client names");

  private static final Reply.Error TOO_LONG =
      Reply.error(
          "ERR a client name, lib-name or lib-ver may have at most " + MAX_BYTES + " bytes");

  private final MemoryPool pool;
  private final Reservation memory;
  private final Map<String, Integer> lengths = new HashMap<>();

  /** Creates the names of one connection, which must call {@link #closed} in the end. */
  public ClientNames(MemoryPool pool) {
    this.pool = pool;
    memory = pool.open(MemoryUse.CONNECTIONS);
  }

  /** Reserves the new value of an attribute and returns null, or returns the client's error. */
  public static Reply.@Nullable Error reserve(Session session, String attribute, byte[] name) {
    return name.length <= UNCOUNTED_BYTES
        ? null
        : session
            .feature(ClientNames.class, any -> new ClientNames(session.context().pool()))
            .reserve(attribute, name.length);
  }

  /** Reserves a value that a transaction will set, or throws if it exceeds a limit. */
  public static void reserveAhead(Session session, String attribute, byte[] name) {
    if (name.length > MAX_BYTES) {
      throw CommandException.ofLimit(TOO_LONG);
    }
    ClientNames names = session.featureIfUsed(ClientNames.class);
    boolean grows = names == null || name.length > names.lengths.getOrDefault(attribute, 0);
    if (grows && reserve(session, attribute, name) != null) {
      throw CommandException.ofLimit(NO_MEMORY);
    }
  }

  /**
   * Like {@link #reserve(Session, String, byte[])}, given the length. Names leave a quarter of the
   * memory to new connections.
   */
  public Reply.@Nullable Error reserve(String attribute, int length) {
    if (length <= UNCOUNTED_BYTES) {
      return null;
    }
    int moreBytes = length - lengths.getOrDefault(attribute, 0);
    long spareBytes = pool.limitBytes(memory.use()) / 4;
    if (moreBytes > 0 && moreBytes + spareBytes > pool.remainingBytes(memory.use())) {
      return NO_MEMORY;
    }
    memory.add(moreBytes);
    lengths.put(attribute, length);
    return null;
  }

  @Override
  public void closed() {
    memory.close();
  }

  /** Throws the {@linkplain #error(byte[]) error} for this connection name, if it has one. */
  static void validate(byte[] name) {
    Reply.Error error = error(name);
    if (error != null) {
      throw error.equals(TOO_LONG) ? CommandException.ofLimit(error) : new CommandException(error);
    }
  }

  /** The error for this connection name; null if it is valid. */
  public static Reply.@Nullable Error error(byte[] name) {
    return error("Client names", name);
  }

  /** The error for this value of the given attribute; null if it is valid. */
  public static Reply.@Nullable Error error(String attribute, byte[] name) {
    if (name.length > MAX_BYTES) {
      return TOO_LONG;
    }
    for (byte b : name) {
      if (b < '!' || b > '~') { // Redis's rule: printable ASCII without spaces
        return Reply.error(
            "ERR " + attribute + " cannot contain spaces, newlines or special characters.");
      }
    }
    return null;
  }
}
