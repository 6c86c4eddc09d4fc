package io.flotilla.node.session;

/** The MONITOR clients at other nodes' plain ports. Thread-safe; never blocks. */
public interface RemoteMonitors {
  /** Sends them a line. */
  void show(String line);

  /** Disconnects them, because lines were lost. */
  void disconnect();
}
