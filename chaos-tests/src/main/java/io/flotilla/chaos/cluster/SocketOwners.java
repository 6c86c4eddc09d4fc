package io.flotilla.chaos.cluster;

import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;

/**
 * Finds the process that owns a local TCP connection, using Linux's {@code /proc}.
 *
 * <p>One scan covers all connections of all known processes and serves every lookup requested
 * before it started. A cluster that has lost its connections opens hundreds of new ones; with one
 * scan per connection, callers timed out before they were identified, reconnected, and never got
 * through. Thread-safe.
 */
final class SocketOwners {
  private static final List<Path> TABLES =
      List.of(Path.of("/proc/net/tcp"), Path.of("/proc/net/tcp6"));
  private static final int LOCAL = 1;
  private static final int REMOTE = 2;
  private static final int INODE = 9;
  private static final int HEX = 16;

  /** The process at the other end of a connection. */
  sealed interface Owner {
    /** One of the known processes. */
    record Known(int number) implements Owner {}

    /** Any other process. */
    record Other() implements Owner {}

    /** The connection is closed or not yet visible. */
    record Gone() implements Owner {}
  }

  private record Ports(int local, int remote) {}

  private final Map<Integer, Long> pids;
  private Map<Ports, Owner> lastScan = Map.of();
  private long lastScanNanos = System.nanoTime();

  /**
   * Creates an instance without scanning.
   *
   * @param pids process IDs by node number; may change
   */
  SocketOwners(Map<Integer, Long> pids) {
    this.pids = pids;
  }

  /**
   * Returns the owner of the connection between two local ports.
   *
   * @param sinceNanos a scan that started after this time may be reused
   */
  Owner ownerOf(int fromPort, int toPort, long sinceNanos) throws IOException {
    synchronized (this) {
      if (lastScanNanos - sinceNanos < 0) {
        long startNanos = System.nanoTime();
        lastScan = scan();
        lastScanNanos = startNanos;
      }
      return lastScan.getOrDefault(new Ports(fromPort, toPort), new Owner.Gone());
    }
  }

  private Map<Ports, Owner> scan() throws IOException {
    Map<String, Owner> owners = new HashMap<>();
    pids.forEach((number, pid) -> addSockets(pid, new Owner.Known(number), owners));
    Map<Ports, Owner> all = new HashMap<>();
    for (Path table : TABLES) {
      if (!Files.exists(table)) {
        continue;
      }
      for (String line : Files.readAllLines(table)) {
        String[] fields = line.trim().split("\\s+", -1);
        if (fields.length > INODE && !fields[INODE].equals("0")) {
          OptionalInt local = portIn(fields[LOCAL]);
          OptionalInt remote = portIn(fields[REMOTE]);
          if (local.isPresent() && remote.isPresent()) {
            all.put(
                new Ports(local.getAsInt(), remote.getAsInt()),
                owners.getOrDefault("socket:[" + fields[INODE] + "]", new Owner.Other()));
          }
        }
      }
    }
    return all;
  }

  private static OptionalInt portIn(String address) {
    int colon = address.lastIndexOf(':');
    try {
      return colon < 0
          ? OptionalInt.empty()
          : OptionalInt.of(Integer.parseInt(address.substring(colon + 1), HEX));
    } catch (NumberFormatException e) {
      return OptionalInt.empty(); // the table's header line
    }
  }

  private static void addSockets(long pid, Owner owner, Map<String, Owner> owners) {
    try (DirectoryStream<Path> descriptors =
        Files.newDirectoryStream(Path.of("/proc/" + pid + "/fd"))) {
      for (Path descriptor : descriptors) {
        addSocket(descriptor, owner, owners);
      }
    } catch (IOException e) {
      return; // the process has exited
    }
  }

  private static void addSocket(Path descriptor, Owner owner, Map<String, Owner> owners) {
    try {
      String link = Files.readSymbolicLink(descriptor).toString();
      if (link.startsWith("socket:")) {
        owners.put(link, owner);
      }
    } catch (IOException e) {
      return; // closed concurrently
    }
  }
}
