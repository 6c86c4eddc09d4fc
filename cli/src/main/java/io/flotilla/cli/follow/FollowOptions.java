package io.flotilla.cli.follow;

import java.time.Duration;
import java.util.List;
import java.util.Set;

/**
 * The choices of one run; {@code FollowCommand} describes them.
 *
 * @param maxPause the time for which the source may refuse writes before the cut-over is complete
 */
public record FollowOptions(
    DatabaseMapping databases,
    List<String> aliases,
    boolean cutOver,
    Duration maxPause,
    boolean writesStopped,
    boolean replace,
    String replaceMigration,
    boolean skipInvalid,
    boolean skipMemoryCheck,
    Set<Blocker> accepted,
    Confirmation confirmation) {}
