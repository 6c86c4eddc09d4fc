package io.flotilla.node.raft;

import io.flotilla.node.consensus.GroupId;
import org.jspecify.annotations.Nullable;

/** Thrown when a change to a group, its members or its leader failed or has an unknown outcome. */
public final class MembershipException extends RuntimeException {
  private static final long serialVersionUID = 1;

  /** The cause of the failure. */
  public enum Reason {
    /** This node has no replica of the group. */
    NO_SUCH_GROUP,
    /** This node already has a replica of the group. */
    GROUP_EXISTS,
    /**
     * The operation requires the leader, and this replica is not the leader; nothing was changed.
     */
    NOT_LEADER,
    /** Another change is in progress; nothing was changed. */
    CHANGE_UNDER_WAY,
    /** The members differ from those that the caller expected; nothing was changed. */
    DIFFERENT_MEMBERS,
    /** A new member made no progress in time; nothing was changed. */
    NEW_MEMBER_TOO_SLOW,
    /** The target of a leadership transfer cannot take over now; nothing was changed. */
    TARGET_NOT_READY,

    /** The operation is never allowed; nothing was changed. */
    NOT_ALLOWED,
    /** The operation timed out; check the state before retrying. */
    TIMED_OUT,
    /** The outcome is unknown; check the state before retrying. */
    UNKNOWN
  }

  private final Reason reason;
  private final String detail;

  MembershipException(GroupId group, Reason reason, String detail, @Nullable Throwable cause) {
    super("group " + group + ": " + detail, cause);
    this.reason = reason;
    this.detail = detail;
  }

  /** The cause of the failure. */
  public Reason reason() {
    return reason;
  }

  /** The message without the group id. */
  public String detail() {
    return detail;
  }
}
