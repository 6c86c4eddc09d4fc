package io.flotilla.node.backup;

import com.google.protobuf.ByteString;
import io.flotilla.node.admin.AdminException.Kind;
import io.flotilla.node.loading.SharedState;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.PutSetting;
import io.flotilla.proto.metadata.PutUser;
import io.flotilla.statemachine.bytes.Ascii;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** The fields of a backup that hold what a cluster shares, as changes of the metadata. */
public final class SharedFields implements SharedState {
  private final Consumer<MetadataEntry> change;
  private final Supplier<List<String>> obeyed;

  /**
   * The fields.
   *
   * @param change makes a change, or throws; the same once more changes nothing
   * @param obeyed does {@link #awaitUsers}
   */
  public SharedFields(Consumer<MetadataEntry> change, Supplier<List<String>> obeyed) {
    this.obeyed = obeyed;
    this.change = change;
  }

  @Override
  public Kind take(String name, byte[] value) {
    MetadataEntry.Builder entry = MetadataEntry.newBuilder();
    Kind kind;
    if (name.startsWith(ClusterBackup.SETTING)) {
      kind = Kind.SETTING;
      entry.setPutSetting(
          PutSetting.newBuilder()
              .setName(rest(name, ClusterBackup.SETTING))
              .setValue(new String(value, StandardCharsets.UTF_8)));
    } else if (name.startsWith(ClusterBackup.USER)) {
      kind = Kind.USER;
      entry.setPutUser(
          PutUser.newBuilder()
              .setName(rest(name, ClusterBackup.USER))
              .setRules(ByteString.copyFrom(value)));
    } else {
      return Kind.NONE;
    }
    change.accept(entry.build());
    return kind;
  }

  @Override
  public List<String> awaitUsers() {
    return obeyed.get();
  }

  /** A field's name has one char a byte; what stands in it is UTF-8. */
  private static String rest(String name, String prefix) {
    return new String(Ascii.bytes(name.substring(prefix.length())), StandardCharsets.UTF_8);
  }
}
