package io.flotilla.node.acl;

import com.google.protobuf.ByteString;
import io.flotilla.node.session.ClientRegistry;
import io.flotilla.proto.metadata.Node;
import io.flotilla.statemachine.metadata.ApplyResult;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Finds out when the users of a starting node are current.
 *
 * <p>Normally that is when it has applied a barrier of the metadata group. Shards also serve while
 * that group has no quorum. It then suffices that a majority of the nodes has the same users, and
 * no reachable node has others: a change that any client saw confirmed has reached all of them.
 *
 * @param nodes the members that this node last knew, including itself; its metadata may be an old
 *     snapshot
 * @param digests asks a node for its {@link LocalAclUsers#digest}; empty if it does not respond
 * @param calls runs tasks that block
 */
public record UsersCatchUp(
    LocalAclUsers users,
    ClientRegistry clients,
    Supplier<List<Node>> nodes,
    Function<Node, ByteString> digests,
    Executor calls) {

  /** Returns the barrier's outcome once it has been taken into account. Does not block. */
  public CompletableFuture<ApplyResult> observe(CompletableFuture<ApplyResult> barrier) {
    return barrier.whenCompleteAsync(
        (result, failure) -> {
          if (failure == null) {
            users.markCurrentAt(result.version(), clients);
          } else if (users.areOutdated() && majorityAgrees()) {
            users.markCurrentAt(0, clients);
          } else {
            users.markAttemptFailed();
          }
        },
        calls);
  }

  private boolean majorityAgrees() {
    List<CompletableFuture<ByteString>> asked =
        nodes.get().stream()
            .map(node -> CompletableFuture.supplyAsync(() -> digests.apply(node), calls))
            .toList();
    List<ByteString> responses =
        asked.stream().map(CompletableFuture::join).filter(each -> !each.isEmpty()).toList();
    return 2 * responses.size() > asked.size()
        && responses.stream().allMatch(users.digest()::equals);
  }
}
