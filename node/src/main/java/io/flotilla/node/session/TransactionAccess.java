package io.flotilla.node.session;

import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.reply.Reply;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The result of checking a transaction's commands against the ACL when EXEC starts.
 *
 * @param rejections the errors that replace the replies of denied commands, by queue position
 * @param scriptPermissions the permissions with which the transaction's scripts run
 * @param changesAccess whether a command may change the session's user or any user's rules, so that
 *     later commands must wait for it
 */
public record TransactionAccess(
    Map<Integer, Reply> rejections, Permissions scriptPermissions, boolean changesAccess) {

  /** Adds the errors that were set with {@link ClientRequest#failInExec}. */
  TransactionAccess withErrorsOf(List<ClientRequest> commands) {
    Map<Integer, Reply> all = null;
    for (int i = 0; i < commands.size(); i++) {
      Reply error = commands.get(i).errorInExec();
      if (error != null) {
        all = all == null ? new HashMap<>(rejections) : all;
        all.putIfAbsent(i, error);
      }
    }
    return all == null ? this : new TransactionAccess(all, scriptPermissions, changesAccess);
  }

  /** The error for the command at this position; null if it may run. */
  @Nullable Reply rejection(int position) {
    return rejections.isEmpty() ? null : rejections.get(position);
  }
}
