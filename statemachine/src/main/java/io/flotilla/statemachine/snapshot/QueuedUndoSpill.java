package io.flotilla.statemachine.snapshot;

import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.datatypes.ElementVisitor;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.keyspace.Keyspace;
import io.flotilla.statemachine.keyspace.SavedKey;
import io.flotilla.statemachine.keyspace.UndoSpill;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Supplier;

/**
 * An {@link UndoSpill} in two {@link ChunkQueue}s, one for names and one for states. Values have
 * the encoding of snapshots, and are written and read in chunks.
 */
public final class QueuedUndoSpill implements UndoSpill {
  private static final int CHUNK_BYTES = ChunkedKeyEncoder.FRAGMENT_BYTES;

  /** Records refer to a keyspace by its index here, because a swap changes its number. */
  private final List<Keyspace> keyspaces = new ArrayList<>();

  private final Records names;
  private final Records states;

  /** Creates an empty spill in two new queues. */
  public QueuedUndoSpill(Supplier<ChunkQueue> queues) {
    names = new Records(queues.get());
    states = new Records(queues.get());
  }

  @Override
  public void addName(Keyspace keyspace, byte[] key) {
    names.begin(keyspace, key);
  }

  @Override
  public void addState(Keyspace keyspace, SavedKey state) {
    states.begin(keyspace, state.key());
    states.sink.signed(state.expiresAtMillis()).signed(state.version()).u32(state.accessBits());
    states.add(state.value());
  }

  @Override
  public void takeNames(BiConsumer<Keyspace, byte[]> visitor) {
    names.take((keyspace, source) -> visitor.accept(keyspace, source.block()));
  }

  @Override
  public void takeStates(BiConsumer<Keyspace, SavedKey> visitor) {
    states.take((keyspace, source) -> {
      byte[] key = source.block();
      long expiresAtMillis = source.signed();
      long version = source.signed();
      int accessBits = source.u32();
      Value value = ValueCodec.decode(source, keyspace.hash());
      visitor.accept(keyspace, new SavedKey(key, value, expiresAtMillis, version, accessBits));
    });
  }

  @Override
  public void close() {
    names.queue.close();
    states.queue.close();
  }

  /** A sequence of records that begin with a keyspace and a key. */
  private final class Records implements ElementVisitor {
    final ChunkQueue queue;
    final ByteSink sink = new ByteSink(256);
    private long count;
    private boolean isString;

    Records(ChunkQueue queue) {
      this.queue = queue;
    }

    void begin(Keyspace keyspace, byte[] key) {
      if (!keyspaces.contains(keyspace)) {
        keyspaces.add(keyspace);
      }
      count++;
      sink.u8(keyspaces.indexOf(keyspace)).varint(key.length);
      stringChunk(key, 0, key.length);
    }

    void add(Value value) {
      isString = value instanceof StringValue;
      ValueCodec.header(value, sink);
      value.emit(this);
    }

    @Override
    public void element(byte[] array, int from, int length) {
      if (!isString) {
        sink.varint(length);
      }
      stringChunk(array, from, length);
    }

    @Override
    public void score(double score) {
      ValueCodec.score(score, sink);
    }

    @Override
    public void stringChunk(byte[] array, int from, int length) {
      int done = 0;
      do {
        int part = Math.min(length - done, CHUNK_BYTES);
        sink.raw(array, from + done, part);
        done += part;
        if (sink.size() >= CHUNK_BYTES) {
          flush();
        }
      } while (done < length);
    }

    private void flush() {
      if (sink.size() > 0) {
        queue.add(sink.toByteArray());
        sink.clear();
      }
    }

    void take(BiConsumer<Keyspace, ByteSource> reader) {
      flush();
      ByteSource source = new ByteSource(new byte[0], this::nextChunk);
      for (; count > 0; count--) {
        reader.accept(keyspaces.get(source.u8()), source);
      }
    }

    private byte[] nextChunk() {
      try {
        byte[] chunk = queue.poll();
        if (chunk == null) {
          throw new IOException("it ends early");
        }
        return chunk;
      } catch (IOException e) {
        throw new UncheckedIOException(
            "cannot undo a request, because its temporary file is lost: " + e.getMessage(), e);
      }
    }
  }
}
