package io.flotilla.chaos.harness;

import io.flotilla.chaos.cluster.NodeProcesses;
import java.util.List;

/**
 * Source edits that record how far each open log segment is fsynced.
 *
 * <p>Each group has one record in {@link NodeProcesses#syncRecords}: the fsynced length as eight
 * bytes, a byte that is 1 while an fsync is stalled, and the segment's path. The length is updated
 * before the fsync returns to the log writer, so nothing beyond it was acknowledged.
 *
 * <p>While {@link NodeProcesses#powerSwitch} contains a block size, the fsync of a write that spans
 * two such blocks never starts. A power loss then has a write to tear.
 */
final class PowerLossInstrumentation {
  static final String LOG_FILE = "node/src/main/java/io/flotilla/node/raft/storage/LogFile.java";
  private static final String LOG_FILE_IO =
      "node/src/main/java/io/flotilla/node/raft/storage/LogFileIo.java";

  private PowerLossInstrumentation() {}

  static List<SeededFault.Edit> edits() {
    return List.of(
        new SeededFault.Edit(
            LOG_FILE_IO,
            "new LogFile(FileChannel.open(file.toPath(), options))",
            "new LogFile(FileChannel.open(file.toPath(), options)).recorded(file.toPath())"),
        new SeededFault.Edit(
            LOG_FILE,
            "  private long unsyncedBytes;",
            """
            private long unsyncedBytes;
            private static final java.io.File POWER_SWITCH = new java.io.File(System.getenv("%s"));
            private MappedByteBuffer record;

            LogFile recorded(java.nio.file.Path segment) throws IOException {
              java.nio.file.Path records = java.nio.file.Path.of(System.getenv("%s"));
              java.nio.file.Files.createDirectories(records);
              byte[] name = segment.toAbsolutePath().toString().getBytes("UTF-8");
              String group = segment.getParent().getParent().getFileName().toString();
              java.nio.file.Path fresh = records.resolveSibling("synced-" + group);
              java.nio.file.Files.write(
                  fresh,
                  ByteBuffer.allocate(9 + name.length).putLong(file.size()).put(9, name).array());
              try (var opened = new java.io.RandomAccessFile(fresh.toFile(), "rw")) {
                record = opened.getChannel().map(MapMode.READ_WRITE, 0, 9);
              }
              java.nio.file.Files.move(
                  fresh, records.resolve(group), java.nio.file.StandardCopyOption.ATOMIC_MOVE);
              return this;
            }

            private void stallIfPowerFails() throws IOException {
              if (POWER_SWITCH.exists()) {
                int block = Integer.parseInt(java.nio.file.Files.readString(POWER_SWITCH.toPath()));
                while (record.getLong(0) / block < (file.position() - 1) / block) {
                  record.put(8, (byte) 1);
                  java.util.concurrent.locks.LockSupport.park();
                }
              }
            }
            """
                .formatted(NodeProcesses.POWER_SWITCH, NodeProcesses.SYNC_RECORDS)),
        new SeededFault.Edit(
            LOG_FILE,
            "    file.force(metadata);",
            "stallIfPowerFails(); file.force(metadata); record.putLong(0, file.position());"));
  }
}
