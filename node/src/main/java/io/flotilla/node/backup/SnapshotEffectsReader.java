package io.flotilla.node.backup;

import com.google.protobuf.UnsafeByteOperations;
import io.flotilla.proto.nodes.CutEffects;
import io.flotilla.proto.snapshot.ShardHead;
import io.flotilla.statemachine.apply.EffectChunks;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.snapshot.ChunkReader;
import java.io.IOException;
import java.io.InputStream;
import java.util.function.Consumer;

/**
 * Reads the effects in a snapshot's commit records. They follow the header, so reading stops long
 * before the snapshot's end.
 */
final class SnapshotEffectsReader implements ChunkReader.KeyConsumer {
  /** The size at which a message is sent. */
  private static final int MESSAGE_BYTES = 256 * 1024;

  /** Ends the reading after the last chunk. */
  private static final class Finished extends RuntimeException {
    private static final long serialVersionUID = 1L;
  }

  private final EffectChunks chunks;
  private final Consumer<CutEffects> output;
  private final CutEffects.Builder message = CutEffects.newBuilder();
  private int messageBytes;

  private SnapshotEffectsReader(EffectChunks chunks, Consumer<CutEffects> output) {
    this.chunks = chunks;
    this.output = output;
  }

  /** Passes the effects to the output, in order. */
  static void read(LocalBackupSnapshots.Source snapshot, Consumer<CutEffects> output)
      throws IOException {
    try {
      EffectChunks chunks;
      try (InputStream in = snapshot.open()) {
        chunks =
            new EffectChunks(ShardHead.parseFrom(ChunkReader.header(in)).getCommitRecordsList());
      }
      if (chunks.hasMore()) {
        new SnapshotEffectsReader(chunks, output).readChunks(snapshot);
      }
    } catch (CorruptException e) {
      throw new IOException("backup snapshot is corrupt: " + e.getMessage(), e);
    }
  }

  private void readChunks(LocalBackupSnapshots.Source snapshot) throws IOException {
    try (InputStream in = snapshot.open()) {
      new ChunkReader(in, this::chunk).readKeys(header -> this);
      chunks.requireEnd();
    } catch (Finished finished) {
      output.accept(message.build());
    }
  }

  private void chunk(byte[] content) {
    EffectChunks.Position at = chunks.accept(content);
    CutEffects.Chunk chunk =
        CutEffects.Chunk.newBuilder()
            .setTransaction(at.id().toString())
            .setShardId(at.shard().hex())
            .setContent(UnsafeByteOperations.unsafeWrap(content))
            .build();
    message.addChunks(chunk);
    messageBytes += chunk.getSerializedSize();
    if (!chunks.hasMore()) {
      throw new Finished();
    }
    if (messageBytes >= MESSAGE_BYTES) {
      output.accept(message.build());
      message.clear();
      messageBytes = 0;
    }
  }

  @Override
  public SipHash hash() {
    return SnapshotKeyReader.ANY_HASH;
  }

  /** Concurrent writes can place keys before the last chunk. */
  @Override
  public void key(int database, byte[] key, Value value, long expiresAtMillis, long version) {}

  @Override
  public boolean readString(
      int database, byte[] key, long expiresAtMillis, int length, ByteSource content) {
    SnapshotKeyReader.copy(content, length, SnapshotKeyReader.DISCARD);
    return true;
  }
}
