package io.flotilla.node.shard;

import io.flotilla.statemachine.apply.CostEstimate;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;

/**
 * Result of the admission check that the leader of a shard below feature level 3 runs before
 * proposing a batch; see {@link CostEstimate}.
 *
 * @param admitted the requests for the next entry
 * @param deferred the requests deferred to a later entry
 */
record BatchAdmission(List<Request> admitted, List<Request> deferred) {
  /** Splits a batch and rejects the requests that would not fit. Runs on the shard loop. */
  static BatchAdmission of(WriteBatch batch, CostEstimate estimate) {
    BatchAdmission result = new BatchAdmission(new ArrayList<>(), new ArrayList<>());
    for (Request request : batch.requests()) {
      if (estimate.isExhausted()) {
        result.deferred.add(request);
        continue;
      }
      Reply rejection = estimate.admit(request.unpackedItem());
      if (rejection == null) {
        result.admitted.add(request);
      } else {
        BatchSlice.sendReply(request, rejection);
      }
    }
    return result;
  }
}
