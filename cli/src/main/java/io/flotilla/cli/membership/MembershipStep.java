package io.flotilla.cli.membership;

import io.flotilla.proto.admin.ReplaceNodeRequest;
import io.flotilla.proto.admin.ReshapeRequest;

/** The next step toward the desired members. No step forms a cluster. */
public sealed interface MembershipStep {
  /** The cluster has the desired members. */
  record Done() implements MembershipStep {}

  /** No change is safe now, but one may become safe. */
  record Wait(String reason) implements MembershipStep {}

  /** An operator must act first. */
  record Refuse(String reason) implements MembershipStep {}

  /** Replaces a lost node, or resumes its replacement. */
  record Replace(ReplaceNodeRequest request) implements MembershipStep {}

  /** Adds or removes a node, or removes a shard. */
  record Reshape(ReshapeRequest request) implements MembershipStep {}
}
