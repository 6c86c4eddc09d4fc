package io.flotilla.node.backup;

import com.google.protobuf.ByteString;
import io.flotilla.node.rdbimport.ClusterStateImporter;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.PutSetting;
import io.flotilla.proto.metadata.PutUser;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.settings.ClusterSetting;
import io.flotilla.statemachine.settings.ClusterSettings;
import io.flotilla.statemachine.settings.ValueSyntax.BadValue;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** Converts the AUX fields of a backup that hold cluster-wide state into metadata changes. */
public final class BackupMetadataFields implements ClusterStateImporter {
  private final int featureLevel;
  private final Consumer<MetadataEntry> commit;
  private final Supplier<List<String>> awaitEnforced;

  /**
   * Creates the importer.
   *
   * @param commit commits a change or throws; must be idempotent
   * @param awaitEnforced implements {@link #awaitUsers}
   */
  public BackupMetadataFields(
      int featureLevel, Consumer<MetadataEntry> commit, Supplier<List<String>> awaitEnforced) {
    this.awaitEnforced = awaitEnforced;
    this.featureLevel = featureLevel;
    this.commit = commit;
  }

  @Override
  public Kind importField(String name, byte[] value) {
    MetadataEntry.Builder entry = MetadataEntry.newBuilder();
    Kind kind;
    if (name.startsWith(ClusterBackup.SETTING_PREFIX)) {
      kind = Kind.SETTING;
      ClusterSetting<?> setting =
          ClusterSettings.find(stripPrefix(name, ClusterBackup.SETTING_PREFIX));
      if (setting == null) {
        return Kind.REJECTED_SETTING;
      }
      if (setting.equals(ClusterSettings.UPGRADE_HOLD)) {
        return Kind.NONE; // It could release the hold of a later upgrade.
      }
      try {
        String valid = setting.validate(new String(value, StandardCharsets.UTF_8), featureLevel);
        entry.setPutSetting(PutSetting.newBuilder().setName(setting.name()).setValue(valid));
      } catch (BadValue e) {
        return Kind.REJECTED_SETTING;
      }
    } else if (name.startsWith(ClusterBackup.USER_PREFIX)) {
      kind = Kind.USER;
      entry.setPutUser(
          PutUser.newBuilder()
              .setName(stripPrefix(name, ClusterBackup.USER_PREFIX))
              .setRules(ByteString.copyFrom(value)));
    } else {
      return Kind.NONE;
    }
    commit.accept(entry.build());
    return kind;
  }

  @Override
  public List<String> awaitUsers() {
    return awaitEnforced.get();
  }

  /** Field names hold one byte per char; the bytes are UTF-8. */
  private static String stripPrefix(String name, String prefix) {
    return new String(Ascii.bytes(name.substring(prefix.length())), StandardCharsets.UTF_8);
  }
}
