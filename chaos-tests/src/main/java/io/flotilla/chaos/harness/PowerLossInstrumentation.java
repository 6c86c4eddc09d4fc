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
 * <p>{@link NodeProcesses#powerSwitch} gives a power loss a write to tear. While it contains a
 * block size and "segments", all entries bypass the journal, and the fsync of a write that spans
 * two such blocks never starts. While it contains "journal" instead, the journal's next batch is
 * written without one of its sectors, and its fsync never starts.
 */
final class PowerLossInstrumentation {
  static final String STORAGE = "node/src/main/java/io/flotilla/node/raft/storage/";
  static final String LOG_FILE = STORAGE + "LogFile.java";

  private PowerLossInstrumentation() {}

  static List<SeededFault.Edit> edits() {
    return List.of(
        new SeededFault.Edit(
            STORAGE + "LogFileIo.java",
            "new LogFile(files.open(file.toPath(), options))",
            "new LogFile(files.open(file.toPath(), options)).recorded(file.toPath())"),
        new SeededFault.Edit(
            STORAGE + "JournaledLog.java",
            "if (bytes >= journal.limits().entryBytes()) {",
            "if (bytes >= journal.limits().entryBytes() || LogFile.tornBlock(\"segments\") > 0) {"),
        new SeededFault.Edit(
            STORAGE + "JournaledSegment.java",
            "syncer.force(false);",
            "long end = writer.position(); syncer.force(false); ((LogFile) writer).synced(end);"),
        new SeededFault.Edit(
            STORAGE + "JournalFile.java",
            "seal(batch, length, end);",
            """
            seal(batch, length, end);
            boolean torn = LogFile.tornBlock("journal") > 0;
            if (torn) {
              batch.put(new java.util.Random().nextInt(length) / 512 * 512, new byte[512]);
            }
            """),
        new SeededFault.Edit(
            STORAGE + "JournalFile.java",
            "ring.force(false);",
            "while (torn) { java.util.concurrent.locks.LockSupport.park(); } ring.force(false);"),
        new SeededFault.Edit(
            LOG_FILE,
            "  private long unsyncedBytes;",
            """
            private long unsyncedBytes;
            private static final java.io.File POWER_SWITCH = new java.io.File(System.getenv("%s"));
            private MappedByteBuffer record;
            private boolean syncedSincePowerFails;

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

            synchronized void synced(long length) {
              record.putLong(0, Math.max(record.getLong(0), length));
            }

            static int tornBlock(String target) {
              try {
                String text =
                    POWER_SWITCH.exists() ? java.nio.file.Files.readString(POWER_SWITCH.toPath()) : "";
                return text.endsWith(target) ? Integer.parseInt(text.split(" ")[0]) : 0;
              } catch (IOException e) {
                return 0;
              }
            }

            private void stallIfPowerFails() throws IOException {
              int block = tornBlock("segments");
              // The first fsync passes, so that the tail has no entries that the journal restores.
              boolean stalls = block > 0 && syncedSincePowerFails;
              syncedSincePowerFails = block > 0;
              if (stalls) {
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
            "stallIfPowerFails(); file.force(metadata); synced(file.position());"));
  }
}
