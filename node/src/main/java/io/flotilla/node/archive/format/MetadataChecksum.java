package io.flotilla.node.archive.format;

import com.google.protobuf.MessageLite;
import io.flotilla.proto.metadata.MetadataStateOrBuilder;
import java.util.List;
import java.util.stream.Stream;
import java.util.zip.CRC32C;

/** A checksum of the metadata that a recovery exports: users, settings, libraries and indexes. */
public final class MetadataChecksum {
  private MetadataChecksum() {}

  public static int of(MetadataStateOrBuilder state) {
    CRC32C crc = new CRC32C();
    Stream.of(
            state.getUsersList(),
            state.getSettingsList(),
            state.getLibrariesList(),
            state.getSearchIndexesList())
        .<MessageLite>flatMap(List::stream)
        .forEachOrdered(message -> crc.update(message.toByteArray()));
    return (int) crc.getValue();
  }
}
