package io.flotilla.node.rpc;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import io.flotilla.node.heap.Reservation;
import io.flotilla.node.metadata.MetadataGroup;
import io.flotilla.node.metadata.MetadataUnavailableException;
import io.flotilla.node.psync.ChangeRpc;
import io.flotilla.proto.changes.ChangeBatch;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.nodes.ChangeBatchPiece;
import io.flotilla.proto.nodes.RecordChangesRequest;
import io.flotilla.proto.nodes.RecordChangesResponse;
import io.flotilla.proto.nodes.ShardPosition;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/** gRPC client for change records. It reads those of this node without a call. */
public final class ChangeRpcClient implements ChangeRpc {

  /** A source sends a message twice a second, and any of the shard's replicas can replace it. */
  private static final Duration IDLE_TIMEOUT = Duration.ofSeconds(3);

  private static final Duration BARRIER_TIMEOUT = Duration.ofSeconds(5);
  private static final int PIECE_BYTES = 256 << 10;

  private final String selfId;
  private final ChangeHandler local;
  private final ClusterClients clients;
  private final BackupRpcClient calls;

  public ChangeRpcClient(String selfId, ChangeHandler local, ClusterClients clients) {
    this.selfId = selfId;
    this.local = local;
    this.clients = clients;
    this.calls = new BackupRpcClient(clients.grpc(), IDLE_TIMEOUT);
  }

  @Override
  public RecordChangesResponse record(Node node, RecordChangesRequest request) throws IOException {
    return node.getId().equals(selfId)
        ? local.recordChanges(request)
        : calls.invoke(node, IDLE_TIMEOUT, n -> n.recordChanges(request));
  }

  @Override
  public void read(Node node, ShardPosition after, Reservation memory, Consumer<ChangeBatch> output)
      throws IOException {
    if (node.getId().equals(selfId)) {
      local.readChanges(after, output);
      return;
    }
    List<ByteString> pieces = new ArrayList<>();
    try {
      calls.stream(
          node, n -> n.readChanges(after), piece -> receive(piece, pieces, memory, output));
    } catch (UncheckedIOException e) {
      throw e.getCause();
    } finally {
      memory.close();
    }
  }

  private static void receive(
      ChangeBatchPiece piece,
      List<ByteString> pieces,
      Reservation memory,
      Consumer<ChangeBatch> output) {
    pieces.add(piece.getContent());
    if (!memory.tryAdd(2L * piece.getContent().size())) { // Parsing copies the content.
      throw new UncheckedIOException(new IOException("no memory for a batch of change records"));
    }
    if (piece.getLast()) {
      try {
        ChangeBatch batch = ChangeBatch.parseFrom(ByteString.copyFrom(pieces));
        pieces.clear();
        memory.close();
        output.accept(batch);
      } catch (InvalidProtocolBufferException e) {
        throw new UncheckedIOException(e);
      }
    }
  }

  /** Encodes a batch for {@link #read}, without a copy of all of it. */
  public static void send(ChangeBatch batch, Consumer<ChangeBatchPiece> output) {
    int size = batch.getSerializedSize();
    if (size <= PIECE_BYTES) {
      output.accept(
          ChangeBatchPiece.newBuilder().setContent(batch.toByteString()).setLast(true).build());
      return;
    }
    try (OutputStream pieces = new BufferedOutputStream(new PieceStream(output), PIECE_BYTES)) {
      batch.writeTo(pieces);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    output.accept(ChangeBatchPiece.newBuilder().setLast(true).build());
  }

  private static final class PieceStream extends OutputStream {
    private final Consumer<ChangeBatchPiece> output;

    PieceStream(Consumer<ChangeBatchPiece> output) {
      this.output = output;
    }

    @Override
    public void write(int value) {
      write(new byte[] {(byte) value}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int from, int length) {
      for (int done = 0; done < length; done += PIECE_BYTES) {
        ByteString content =
            ByteString.copyFrom(bytes, from + done, Math.min(PIECE_BYTES, length - done));
        output.accept(ChangeBatchPiece.newBuilder().setContent(content).build());
      }
    }
  }

  @Override
  public long commitBarrier(Node leader, String groupId) throws IOException {
    ShardPosition request = ShardPosition.newBuilder().setGroupId(groupId).build();
    return calls.invoke(leader, BARRIER_TIMEOUT, n -> n.commitBarrier(request)).getIndex();
  }

  @Override
  public void awaitMetadata() throws IOException {
    try {
      clients.migration().change(MetadataGroup.BARRIER);
    } catch (MetadataUnavailableException e) {
      throw new IOException(e.getMessage(), e);
    }
  }
}
