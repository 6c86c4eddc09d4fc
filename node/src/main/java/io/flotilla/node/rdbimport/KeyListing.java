package io.flotilla.node.rdbimport;

import com.google.protobuf.ByteString;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.proto.follow.KeyPage;
import io.flotilla.proto.follow.ScanKeysRequest;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.statemachine.keyspace.ImportKeys;
import java.util.List;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.zip.CRC32C;

/** Counts and lists the keys of a database across its shards. */
public final class KeyListing {
  private static final String PAGE_KEYS = "2000";

  /** A hash of the slot assignment, the index of a shard, and that shard's SCAN cursor. */
  private static final Pattern CURSOR = Pattern.compile("(\\w+):(\\d{1,4}):(\\d+)");

  private final FencedShards shards;

  public KeyListing(FencedShards shards) {
    this.shards = shards;
  }

  public long count(int database) {
    return shards.owners(database).stream()
        .mapToLong(group -> shards.read(group, database, "DBSIZE").getNumbers(0))
        .sum();
  }

  /**
   * Returns the next page. Keys could move from a later shard to an earlier one, so the scan makes
   * no progress while slots move, and starts again afterward.
   *
   * @param before the metadata from which the shards' view was built
   * @param current supplies the current metadata
   */
  public KeyPage scan(
      ScanKeysRequest request, MetadataState before, Supplier<MetadataState> current) {
    String layout = layout(before);
    List<GroupId> owners = shards.owners(request.getDatabase());
    Matcher given = CURSOR.matcher(request.getCursor());
    boolean continues = given.matches() && given.group(1).equals(layout);
    int shard = continues ? Integer.parseInt(given.group(2)) : 0;
    String from = continues ? given.group(3) : "0";
    String pattern = request.getTemporaryOnly() ? ImportKeys.PREFIX + "*" : "*";
    List<ByteString> reply =
        shards
            .read(
                owners.get(shard),
                request.getDatabase(),
                "SCAN",
                from,
                "COUNT",
                PAGE_KEYS,
                "MATCH",
                pattern)
            .getStringsList();
    if (before.getMigrationsCount() > 0 || !layout(current.get()).equals(layout)) {
      ImportWaits.pause();
      return KeyPage.newBuilder().setCursor(layout + ":0:0").build();
    }
    String next = reply.getFirst().toStringUtf8();
    int nextShard = next.equals("0") ? shard + 1 : shard;
    return KeyPage.newBuilder()
        .addAllNames(reply.subList(1, reply.size()))
        .setCursor(nextShard == owners.size() ? "" : layout + ":" + nextShard + ":" + next)
        .build();
  }

  private static String layout(MetadataState state) {
    CRC32C crc = new CRC32C();
    state.getSlotsList().forEach(slots -> crc.update(slots.toByteArray()));
    return Long.toHexString(crc.getValue());
  }
}
