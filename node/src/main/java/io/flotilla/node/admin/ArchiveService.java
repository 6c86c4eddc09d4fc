package io.flotilla.node.admin;

import io.flotilla.node.archive.ArchiveControl;
import io.flotilla.node.archive.ArchiveException;
import io.flotilla.node.archive.NodeArchiver;
import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.rpc.AdminException.Kind;
import io.flotilla.node.rpc.ClusterContext;
import io.flotilla.node.rpc.RpcHandlers;
import io.flotilla.proto.archiving.ArchiveStatus;
import io.flotilla.proto.archiving.ArchiveStatusRequest;
import io.flotilla.proto.archiving.ArchivingGrpc;
import io.flotilla.proto.archiving.NodeProgress;
import io.flotilla.proto.archiving.ProbeRequest;
import io.flotilla.proto.archiving.ProbeResponse;
import io.flotilla.proto.archiving.ProgressRequest;
import io.flotilla.proto.archiving.StartArchiveRequest;
import io.flotilla.proto.archiving.StopArchiveRequest;
import io.flotilla.proto.archiving.SyncArchiveRequest;
import io.flotilla.proto.archiving.UploadLogRequest;
import io.flotilla.proto.archiving.UploadLogResponse;
import io.flotilla.proto.archiving.UploadSnapshotRequest;
import io.flotilla.proto.archiving.UploadSnapshotResponse;
import io.flotilla.statemachine.command.CommandException;
import io.grpc.Context;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.util.Locale;
import java.util.concurrent.Callable;

/** The gRPC service of {@code flotilla archive}, including its calls between nodes. */
public final class ArchiveService extends ArchivingGrpc.ArchivingImplBase {
  private final AdminService admin;
  private final ArchiveControl control;
  private final NodeArchiver local;

  public ArchiveService(AdminService admin, ArchiveControl control, NodeArchiver local) {
    this.admin = admin;
    this.control = control;
    this.local = local;
  }

  @Override
  public void start(StartArchiveRequest request, StreamObserver<ArchiveStatus> out) {
    respond(out, () -> control.start(request));
  }

  @Override
  public void stop(StopArchiveRequest request, StreamObserver<ArchiveStatus> out) {
    respond(out, control::stop);
  }

  @Override
  public void status(ArchiveStatusRequest request, StreamObserver<ArchiveStatus> out) {
    respond(out, control::status);
  }

  @Override
  public void sync(SyncArchiveRequest request, StreamObserver<ArchiveStatus> out) {
    respond(out, () -> control.sync(request.getBase(), Context.current()::isCancelled));
  }

  @Override
  public void probe(ProbeRequest request, StreamObserver<ProbeResponse> out) {
    respond(out, () -> local.probe(request));
  }

  @Override
  public void progress(ProgressRequest request, StreamObserver<NodeProgress> out) {
    respond(out, () -> local.progress(request));
  }

  @Override
  public void uploadLog(UploadLogRequest request, StreamObserver<UploadLogResponse> out) {
    respond(out, () -> local.uploadLog(request));
  }

  @Override
  public void uploadSnapshot(
      UploadSnapshotRequest request, StreamObserver<UploadSnapshotResponse> out) {
    respond(out, () -> local.uploadSnapshot(request));
  }

  private <R> void respond(StreamObserver<R> out, Callable<R> body) {
    RpcHandlers.respond(
        "",
        out,
        () -> {
          ClusterContext unused = admin.cluster(); // Throws until the node belongs to a cluster.
          try {
            return body.call();
          } catch (ArchiveException e) {
            throw failure(e);
          } catch (IOException e) {
            boolean unknown =
                e.getCause() instanceof CommandException cause
                    && cause.reply().code().equals("TIMEOUT");
            throw new AdminException(
                unknown ? Kind.UNKNOWN_OUTCOME : Kind.UNAVAILABLE,
                "archive-unavailable",
                String.valueOf(e.getMessage()));
          }
        });
  }

  private static AdminException failure(ArchiveException e) {
    Kind kind =
        switch (e.reason()) {
          case BAD_ARGUMENT -> Kind.INVALID;
          case OLD_LEVEL, ARCHIVE_OFF, STORE_UNUSABLE, STORE_NOT_SHARED -> Kind.FAILED_PRECONDITION;
          case NODE_UNREACHABLE, ARCHIVE_FAILING -> Kind.UNAVAILABLE;
        };
    String reason = e.reason().name().toLowerCase(Locale.ROOT).replace('_', '-');
    return new AdminException(kind, reason, String.valueOf(e.getMessage()));
  }
}
