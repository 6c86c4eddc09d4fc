package io.flotilla.node.backup;

import com.google.protobuf.ByteString;
import io.flotilla.node.rdbimport.IndexLoader;
import io.flotilla.proto.admin.BackupReport;
import io.flotilla.proto.admin.BackupShard;
import io.flotilla.proto.metadata.Library;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.SearchIndex;
import io.flotilla.proto.metadata.Setting;
import io.flotilla.proto.metadata.User;
import io.flotilla.proto.nodes.CutCount;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.rdb.ListpackDialect;
import io.flotilla.statemachine.rdb.RdbFileWriter;
import io.flotilla.statemachine.rdb.RdbSink;
import io.flotilla.statemachine.rdb.RdbVersion;
import java.util.Collections;
import java.util.List;
import java.util.TreeSet;

/** Writes a backup file, in the layout that {@link ClusterBackup} describes, shard by shard. */
final class BackupWriter {
  private final RdbFileWriter file;
  private final BackupReport.Builder report = BackupReport.newBuilder();
  private final boolean oldListpacks;
  private boolean unpaddedStreams;
  private boolean forValkey;
  private long shardStartBytes;
  private List<SearchIndex> indexes = List.of();

  BackupWriter(RdbSink output, boolean oldListpacks) {
    this.oldListpacks = oldListpacks;
    this.file = new RdbFileWriter(output);
  }

  /**
   * Writes everything that precedes the keys.
   *
   * @param counts those of all shards
   * @param version the Flotilla version
   */
  void begin(MetadataState metadata, long snapshotMillis, List<CutCount> counts, String version) {
    long keys = 0;
    long keysWithTtl = 0;
    RdbVersion rdb = RdbVersion.REDIS_7_0;
    TreeSet<String> modules = new TreeSet<>();
    for (CutCount count : counts) {
      modules.addAll(count.getModulesList());
      keys += count.getKeys();
      keysWithTtl += count.getKeysWithDeadline();
      rdb = Collections.max(List.of(rdb, LocalBackupSnapshots.requiredVersion(count)));
    }
    if (counts.stream().anyMatch(CutCount::getAmbiguousStreams)) {
      // Only servers without the padding load the version of Redis 8.8.
      unpaddedStreams =
          metadata.getFeatureLevel() >= FeatureLevel.NEWER_PAYLOADS
              && (!oldListpacks || rdb == RdbVersion.REDIS_8_8);
      rdb = unpaddedStreams ? RdbVersion.REDIS_8_8 : rdb;
      report.setListpacks(unpaddedStreams ? "new" : "old");
    }
    report
        .setClusterId(metadata.getClusterId())
        .setCutMillis(snapshotMillis)
        .setRdbVersion(rdb.number)
        .setOldestRedis(rdb.oldestRedis)
        .addAllModules(modules)
        .setKeys(keys)
        .setSettings(metadata.getSettingsCount())
        .setUsers(metadata.getUsersCount())
        .setLibraries(metadata.getLibrariesCount())
        .setSearchIndexes(metadata.getSearchIndexesCount());
    indexes = metadata.getSearchIndexesList();
    if (forValkey && rdb == RdbVersion.REDIS_7_4) {
      file.beginForValkey();
    } else {
      file.begin(rdb.number);
    }
    writeAuxFields(metadata, snapshotMillis, rdb.oldestRedis, version);
    file.sizes(keys, keysWithTtl);
    shardStartBytes = file.bytes();
  }

  private void writeAuxFields(
      MetadataState metadata, long snapshotMillis, String oldestRedis, String version) {
    file.aux("redis-ver", Ascii.bytes(oldestRedis + ".0"));
    file.aux("redis-bits", Ascii.bytes("64"));
    file.aux("ctime", Ascii.bytes("" + snapshotMillis / 1000));
    file.aux(ClusterBackup.FORMAT, Ascii.bytes("1"));
    file.aux("flotilla-ver", Ascii.bytes(version));
    file.aux("flotilla-cluster", Ascii.bytes(metadata.getClusterId()));
    file.aux(ClusterBackup.SNAPSHOT_MILLIS, Ascii.bytes("" + snapshotMillis));
    for (Setting setting : metadata.getSettingsList()) {
      file.aux(
          ClusterBackup.SETTING_PREFIX + setting.getName(), setting.getValueBytes().toByteArray());
    }
    for (User user : metadata.getUsersList()) {
      file.aux(
          ClusterBackup.USER_PREFIX + Ascii.text(user.getNameBytes().toByteArray()),
          user.getRules().toByteArray());
    }
    for (Library library : metadata.getLibrariesList()) {
      file.library(library.getCode().toByteArray());
    }
  }

  /** See {@link KeySelection#forValkey}. Call before {@link #begin}. */
  void forValkey(boolean on) {
    forValkey = on;
  }

  /** Whether the keys need {@link ListpackDialect#UNPADDED_STREAMS}. Valid after {@link #begin}. */
  boolean hasUnpaddedStreams() {
    return unpaddedStreams;
  }

  /** Appends serialized keys of the current shard. */
  void keys(ByteString keys) {
    keys(keys.toByteArray(), keys.size());
  }

  void keys(byte[] keys, int length) {
    file.keys(keys, 0, length);
  }

  /** Ends the current shard, which was read from the named node. */
  void endShard(int number, String nodeName, CutCount count) {
    report
        .addShards(
            BackupShard.newBuilder()
                .setNumber(number)
                .setNodeName(nodeName)
                .setIndex(count.getIndex())
                .setKeys(count.getKeys())
                .setBytes(file.bytes() - shardStartBytes))
        .setPartsLeftOut(report.getPartsLeftOut() + count.getPartsLeftOut());
    shardStartBytes = file.bytes();
  }

  /** Writes the trailer. The indexes follow the keys, so that indexing does not slow a restore. */
  BackupReport end() {
    for (SearchIndex index : indexes) {
      file.aux(IndexLoader.AUX_FIELD, index.toBuilder().clearId().build().toByteArray());
    }
    for (BackupShard shard : report.getShardsList()) {
      file.aux(
          "flotilla-shard:" + shard.getNumber(),
          Ascii.bytes("index=" + shard.getIndex() + " keys=" + shard.getKeys()));
    }
    file.end();
    return report.setBytes(file.bytes()).build();
  }
}
