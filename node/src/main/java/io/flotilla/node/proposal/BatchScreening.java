package io.flotilla.node.proposal;

import io.flotilla.statemachine.apply.CostEstimate;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;

/**
 * What the leader of a shard below feature level 3 makes of a batch before it proposes it: see
 * {@link CostEstimate}.
 *
 * @param admitted the requests for the next entry
 * @param later the requests that wait for an entry after it
 */
record BatchScreening(List<Request> admitted, List<Request> later) {
  /** Divides a batch, and answers the requests that would not fit. On the shard's loop. */
  static BatchScreening of(WriteBatch batch, CostEstimate estimate) {
    BatchScreening result = new BatchScreening(new ArrayList<>(), new ArrayList<>());
    for (Request request : batch.requests()) {
      if (estimate.isExhausted()) {
        result.later.add(request);
        continue;
      }
      Reply refusal = estimate.admit(request.unpackedItem());
      if (refusal == null) {
        result.admitted.add(request);
      } else {
        BatchSlice.answer(request, refusal);
      }
    }
    return result;
  }
}
