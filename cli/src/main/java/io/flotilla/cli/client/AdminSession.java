package io.flotilla.cli.client;

import io.flotilla.proto.admin.AdminError;
import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.AdminGrpc.AdminBlockingStub;
import io.flotilla.proto.admin.AdminGrpc.AdminStub;
import io.flotilla.proto.admin.IdentifyRequest;
import io.flotilla.proto.admin.Identity;
import io.flotilla.proto.admin.NodePhase;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ClientInterceptors;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.protobuf.ProtoUtils;
import io.grpc.stub.StreamObserver;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * A connection to the admin API of one node: the first of the given endpoints to respond.
 *
 * <p>All endpoints are probed in parallel, so a stopped node causes no delay. A serving node is
 * preferred over other members, and any member over a node outside the cluster. All later calls go
 * to the chosen node. Calls are never retried: a mutating call without a response has an unknown
 * outcome, and only the operator may decide to repeat it.
 *
 * <p>Not thread-safe.
 */
public final class AdminSession implements AutoCloseable {
  private static final Metadata.Key<String> AUTHORIZATION =
      Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER);
  private static final Metadata.Key<AdminError> ERROR =
      Metadata.Key.of(
          "flotilla-error-bin", ProtoUtils.metadataMarshaller(AdminError.getDefaultInstance()));

  /** How long to wait for a serving node after a member that is not serving has responded. */
  private static final Duration SERVING_NODE_WAIT = Duration.ofMillis(500);

  /**
   * Added to the client's deadline so that the node's own error arrives before the deadline
   * expires.
   */
  private static final Duration DEADLINE_MARGIN = Duration.ofSeconds(2);

  private final HostPort endpoint;
  private final ManagedChannel channel;
  private final AdminBlockingStub stub;
  private final Duration timeout;

  private AdminSession(
      HostPort endpoint, ManagedChannel channel, AdminBlockingStub stub, Duration timeout) {
    this.endpoint = endpoint;
    this.channel = channel;
    this.stub = stub;
    this.timeout = timeout;
  }

  private record Candidate(
      HostPort endpoint,
      ManagedChannel channel,
      @Nullable Identity identity,
      @Nullable StatusRuntimeException failure) {}

  /**
   * Connects to the first node that responds.
   *
   * @param endpoints the endpoints to try, not empty
   * @param token the admin token, or empty for none
   * @param timeout the timeout for connecting and for each later call
   * @throws CliException if no node responds or the token is rejected
   */
  public static AdminSession open(
      List<HostPort> endpoints,
      String token,
      Duration timeout,
      Function<HostPort, ManagedChannel> channels) {
    List<ManagedChannel> opened = new ArrayList<>();
    BlockingQueue<Candidate> responses = new LinkedBlockingQueue<>();
    List<HostPort> known = new ArrayList<>();
    for (HostPort endpoint : endpoints) {
      ManagedChannel channel;
      try {
        channel = channels.apply(endpoint);
      } catch (CliException unknownHost) {
        if (endpoints.size() == 1) {
          throw unknownHost;
        }
        continue;
      }
      known.add(endpoint);
      opened.add(channel);
      AdminGrpc.newStub(authorized(channel, token))
          .withDeadlineAfter(timeout.toMillis(), TimeUnit.MILLISECONDS)
          .identify(
              IdentifyRequest.getDefaultInstance(),
              new IdentifyObserver(endpoint, channel, responses));
    }
    @Nullable ManagedChannel selected = null;
    try {
      Candidate best = best(known, responses, timeout);
      selected = best.channel;
      return new AdminSession(
          best.endpoint,
          best.channel,
          AdminGrpc.newBlockingStub(authorized(best.channel, token)),
          timeout);
    } finally {
      for (ManagedChannel channel : opened) {
        if (!channel.equals(selected)) {
          channel.shutdownNow();
        }
      }
    }
  }

  private static Candidate best(
      List<HostPort> endpoints, BlockingQueue<Candidate> responses, Duration timeout) {
    @Nullable Candidate best = null;
    @Nullable Candidate unformed = null;
    List<Candidate> failures = new ArrayList<>();
    try {
      long waitMillis = timeout.plus(DEADLINE_MARGIN).toMillis();
      for (int received = 0; received < endpoints.size(); received++) {
        Candidate next = responses.poll(waitMillis, TimeUnit.MILLISECONDS);
        if (next == null) {
          break;
        }
        if (next.identity == null) {
          failures.add(next);
        } else if (next.identity.getPhase() == NodePhase.NODE_PHASE_SERVING) {
          return next;
        } else if (next.identity.getPhase() == NodePhase.NODE_PHASE_UNFORMED) {
          // It rejects most calls, so a member is worth the full timeout.
          unformed = unformed == null ? next : unformed;
        } else {
          best = best == null ? next : best;
          waitMillis = SERVING_NODE_WAIT.toMillis();
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    if (best != null) {
      return best;
    }
    if (unformed != null) {
      return unformed;
    }
    for (Candidate failure : failures) {
      Status status = statusOf(failure);
      if (status.getCode() == Status.Code.UNAUTHENTICATED) {
        throw new CliException(
            ExitCode.REFUSED,
            "unauthenticated",
            failure.endpoint
                + " rejected the admin token: "
                + describe(status)
                + ". Pass the token with --token or FLOTILLA_TOKEN. It is stored in the node's"
                + " admin.token-file.");
      }
    }
    String reasons =
        String.join(
            "; ",
            failures.stream().map(f -> f.endpoint + ": " + describeConnectFailure(f)).toList());
    throw new CliException(
        ExitCode.UNREACHABLE,
        "unreachable",
        "Cannot connect to any node ("
            + (reasons.isEmpty() ? endpoints + ": timed out" : reasons)
            + "). Is the cluster running? Set the admin endpoints with --endpoint or"
            + " FLOTILLA_ENDPOINTS.");
  }

  private static Status statusOf(Candidate candidate) {
    StatusRuntimeException failure = candidate.failure;
    return failure == null ? Status.UNKNOWN : failure.getStatus();
  }

  private static String describeConnectFailure(Candidate candidate) {
    Status status = statusOf(candidate);
    Throwable root = status.getCause();
    while (root != null && root.getCause() != null) {
      root = root.getCause();
    }
    if (status.getCode() == Status.Code.DEADLINE_EXCEEDED) {
      return "timed out";
    }
    String message =
        root != null && root.getMessage() != null ? root.getMessage() : describe(status);
    if (message.contains("certification path")) {
      return "certificate is not signed by a CA in --cacert";
    }
    if (root instanceof SSLException && message.startsWith("not an SSL")) {
      return "endpoint does not use TLS; remove --cacert";
    }
    if (message.contains("Network closed")
        || message.contains("Connection reset")
        || message.contains("Broken pipe")) {
      return "connection closed by the node; if it requires TLS, pass --cacert";
    }
    return message.contains("First received frame was not SETTINGS")
        ? "not an admin endpoint; is this the client port?"
        : message.replaceFirst(
            "^\\w+\\(\\.\\.\\) failed with error\\(-?[0-9]+\\): ",
            ""); // prefix added by Netty's epoll transport
  }

  private static String describe(Status status) {
    String description = status.getDescription();
    if (status.getCode() == Status.Code.DEADLINE_EXCEEDED
        && (description == null || description.contains("deadline exceeded after"))) {
      return "Timed out waiting for the node to respond";
    }
    if (status.getCode() == Status.Code.UNAVAILABLE && status.getCause() != null) {
      return "Lost the connection to the node";
    }
    return description == null || description.isBlank() ? status.getCode().toString() : description;
  }

  private static Channel authorized(Channel channel, String token) {
    if (token.isEmpty()) {
      return channel;
    }
    return ClientInterceptors.intercept(
        channel,
        new ClientInterceptor() {
          @Override
          public <Q, A> ClientCall<Q, A> interceptCall(
              MethodDescriptor<Q, A> method, CallOptions options, Channel next) {
            return new SimpleForwardingClientCall<Q, A>(next.newCall(method, options)) {
              @Override
              public void start(Listener<A> listener, Metadata headers) {
                headers.put(AUTHORIZATION, "Bearer " + token);
                super.start(listener, headers);
              }
            };
          }
        });
  }

  /** Queues a node's response to Identify, or the failure. */
  private record IdentifyObserver(
      HostPort endpoint, ManagedChannel channel, BlockingQueue<Candidate> responses)
      implements StreamObserver<Identity> {
    @Override
    public void onNext(Identity identity) {
      responses.add(new Candidate(endpoint, channel, identity, null));
    }

    @Override
    public void onError(Throwable failure) {
      Status status = Status.fromThrowable(failure);
      responses.add(new Candidate(endpoint, channel, null, status.asRuntimeException()));
    }

    @Override
    public void onCompleted() {}
  }

  /** Returns the endpoint of the connected node. */
  public HostPort endpoint() {
    return endpoint;
  }

  /** Returns the call timeout to send to the node. */
  public int timeoutMillis() {
    return Math.toIntExact(timeout.toMillis());
  }

  /** Makes a read-only call. */
  public <T> T query(Function<AdminBlockingStub, T> call) {
    return call(call, false);
  }

  /** Makes a mutating call. If there is no response, the outcome is unknown. */
  public <T> T change(Function<AdminBlockingStub, T> call) {
    return call(call, true);
  }

  /** Returns a stub without a deadline, for bidirectional streams. */
  public AdminStub stream() {
    return AdminGrpc.newStub(stub.getChannel());
  }

  /** Returns a blocking stub without a deadline. */
  public AdminBlockingStub withoutDeadline() {
    return AdminGrpc.newBlockingStub(stub.getChannel());
  }

  private <T> T call(Function<AdminBlockingStub, T> call, boolean change) {
    try {
      return call.apply(
          stub.withDeadlineAfter(timeout.plus(DEADLINE_MARGIN).toMillis(), TimeUnit.MILLISECONDS));
    } catch (StatusRuntimeException e) {
      throw failure(e, change);
    }
  }

  /**
   * Maps a failed call to an exit code and message. admin.proto defines the status codes. A node
   * that rejects a request attaches an AdminError. UNAVAILABLE without one is a connection failure,
   * which may have occurred after the node read the request.
   */
  public CliException failure(StatusRuntimeException e, boolean change) {
    Status status = e.getStatus();
    Metadata trailers = e.getTrailers();
    AdminError error = trailers == null ? null : trailers.get(ERROR);
    boolean hasAdminError = error != null;
    ExitCode exitCode =
        switch (status.getCode()) {
          case INVALID_ARGUMENT -> ExitCode.USAGE;
          case NOT_FOUND,
              FAILED_PRECONDITION,
              ABORTED,
              UNAUTHENTICATED,
              PERMISSION_DENIED,
              UNIMPLEMENTED ->
              ExitCode.REFUSED;
          case UNAVAILABLE ->
              change && !hasAdminError ? ExitCode.UNKNOWN_OUTCOME : ExitCode.UNREACHABLE;
          case DEADLINE_EXCEEDED, CANCELLED ->
              change ? ExitCode.UNKNOWN_OUTCOME : ExitCode.UNREACHABLE;
          default -> change && !hasAdminError ? ExitCode.UNKNOWN_OUTCOME : ExitCode.REFUSED;
        };
    if (error != null && error.getOutcomeUnknown()) {
      exitCode = ExitCode.UNKNOWN_OUTCOME;
    }
    String reason =
        error != null && !error.getReason().isEmpty()
            ? error.getReason()
            : status.getCode().toString().toLowerCase(java.util.Locale.ROOT).replace('_', '-');
    StringBuilder message = new StringBuilder(describe(status));
    if (!message.toString().endsWith(".")) {
      message.append('.');
    }
    if (error != null && !error.getNodeId().isEmpty()) {
      message.append(" (Failed on node ").append(error.getNodeId()).append(".)");
    }
    if (exitCode == ExitCode.UNKNOWN_OUTCOME) {
      message.append(
          " The request may have taken effect or may still do so. Check the cluster's"
              + " state before retrying.");
    }
    if (status.getCode() == Status.Code.UNAUTHENTICATED) {
      message.append(" Pass the admin token with --token or FLOTILLA_TOKEN.");
    }
    if (status.getCode() == Status.Code.INTERNAL) {
      message.append(" See the log of ").append(endpoint).append(" for details.");
    }
    return new CliException(exitCode, reason, message.toString(), e);
  }

  @Override
  public void close() {
    channel.shutdownNow();
  }
}
