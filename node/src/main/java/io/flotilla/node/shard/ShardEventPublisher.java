package io.flotilla.node.shard;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.shard.hooks.ClientTrackingListener;
import io.flotilla.node.shard.hooks.ClientTrackingListener.KeyUse;
import io.flotilla.node.shard.hooks.ClientTrackingListener.Use;
import io.flotilla.node.shard.hooks.NodeCall;
import io.flotilla.node.shard.hooks.PubSubListener;
import io.flotilla.node.shard.hooks.ScriptCallListener;
import io.flotilla.statemachine.acl.Denial;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.apply.StateMachineObserver;
import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.TrackedKeys;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.keyspace.NotificationConfig;
import io.flotilla.statemachine.keyspace.SubkeyChannel;
import io.flotilla.statemachine.log.SubscriberCounts;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Publishes a replica's state machine events to subscribers and client-side caches, command by
 * command.
 *
 * <p><b>Source.</b> Keyspace notifications and messages from scripts and transactions are published
 * by the node that proposed the entry, so each is published once. Caches are notified of every
 * entry, because a client may have read from a follower or a former leader.
 *
 * <p><b>Order.</b> Events are sent before the entry's replies, so anything a client does after its
 * reply is ordered after the events. On its own connection the originating client must see the
 * reply first, and no reader may receive an invalidation before an older reply. A request is
 * therefore marked with {@link Request#orderPushesAfterReply} before anything is published, and its
 * connection holds pushes back until the reply.
 *
 * <p>Without listeners, a command costs a few flag checks. Confined to the shard loop.
 */
final class ShardEventPublisher implements StateMachineObserver {
  /**
   * Limit per request, since a script may catch denials in a loop. Equals the default length of ACL
   * LOG.
   */
  private static final int MAX_DENIALS = 128;

  /**
   * Memory limit for a script's buffered keyspace notifications, and separately for its key
   * accesses. Also limits the notifications of a command that are published field by field.
   */
  private static final long MAX_SCRIPT_EVENT_BYTES = 16 << 20;

  /** Memory overhead of one event or key access, beyond its key. */
  private static final int EVENT_OVERHEAD_BYTES = 48;

  /** Memory overhead of one field of an event, beyond its name. */
  private static final int FIELD_OVERHEAD_BYTES = 24;

  private final ScriptLogger scriptLogger = new ScriptLogger(System::nanoTime);
  private final GroupId shard;
  private final ShardStateMachine machine;
  private final PubSubListener subscribers;
  private final ClientTrackingListener caches;
  private final Function<Waiter.Name, @Nullable Request> waiters;
  private @Nullable ScriptCallListener scriptCallListener;

  /** Counts subscribers for this replica's proposals. Thread-safe. */
  final SubscriberCounter subscriberCounter;

  /** Runs when a read has used a script that the log lacks. */
  Runnable onLocalScript = () -> {};

  /** Replicated clock time of the last FLUSHALL that this replica has seen. */
  long flushedMillis;

  // State of the current entry or run of reads.
  private boolean own;
  private boolean anyCache;
  private boolean anyEvents;
  private IntFunction<@Nullable Request> requestAt = position -> null;

  // State of the current command, transaction or script.
  private final List<Runnable> messages = new ArrayList<>();
  private final List<KeyUse> uses = new ArrayList<>();
  private final List<Denial> denials = new ArrayList<>();
  private long eventBytes;
  private long useBytes;

  /** The index in {@link #uses} at which the running script's current call starts. */
  private int callStart;

  private boolean eventsLost;
  private boolean cleared;
  private int usesBeforeClear;
  private long commandStartNanos;
  private boolean hidesMisses;
  private boolean followsNewKey;

  /** The running item's position in its batch. */
  private int runningPosition;

  /** The running request. That of an item is looked up only once its script makes a call. */
  private @Nullable Request running;

  /** The error from a script's last call, kept until it is known whether it ends the script. */
  private Reply.@Nullable Error callError;

  /**
   * Observes the given state machine. {@code waiters} looks up the requests of this node's blocked
   * clients.
   */
  ShardEventPublisher(
      GroupId shard,
      ShardStateMachine machine,
      PubSubListener subscribers,
      ClientTrackingListener caches,
      Function<Waiter.Name, @Nullable Request> waiters) {
    this.shard = shard;
    this.machine = machine;
    this.subscribers = subscribers;
    this.subscriberCounter = new SubscriberCounter(subscribers);
    this.caches = caches;
    this.waiters = waiters;
  }

  void setScriptCallListener(@Nullable ScriptCallListener listener) {
    scriptCallListener = listener;
  }

  // ------------------------------------------------------------------ calls from the replica

  /**
   * Starts a run of reads, or an entry whose clients are unknown. {@code isOwn} is true if this
   * node publishes its events.
   */
  void begin(boolean isOwn) {
    own = isOwn;
    anyCache = caches.hasTrackingClients();
    anyEvents = own && notifiesSubscribers();
  }

  /** Whether this node's own entries cause work for client-side caches or subscribers. */
  boolean hasListeners() {
    return caches.hasTrackingClients() || notifiesSubscribers();
  }

  /** A subscription that follows a write must not receive its notification. */
  @Override
  public boolean publishesWrites() {
    return caches.hasTrackingClients() || !machine.notificationConfig().letters().isEmpty();
  }

  private boolean notifiesSubscribers() {
    return !machine.notificationConfig().letters().isEmpty() && subscribers.wantsKeyspaceEvents();
  }

  /** Starts a batch proposed by this node, whose requests are looked up by position. */
  void begin(IntFunction<@Nullable Request> requests) {
    begin(true);
    requestAt = requests;
  }

  /** Called after the entry has been applied. */
  void end() {
    requestAt = position -> null;
    if (hasEvents()) {
      publish(null, false);
    }
  }

  /** Called before a read outside the log runs. */
  void onReadStarted(Request read) {
    running = read;
  }

  /** Called when a read outside the log has finished. Without a reply it will run again. */
  void onReadFinished(@Nullable Request read, @Nullable Reply reply) {
    reportCaughtError(reply);
    running = null;
    if (!hasEvents()) {
      return;
    }
    if (reply == null) {
      reset();
    } else {
      publish(read, true);
    }
  }

  /** See {@link ClientTrackingListener#invalidateAll}. */
  void invalidateCaches(boolean asLeader) {
    caches.invalidateAll(shard, asLeader);
  }

  // ------------------------------------------------------------------ calls from the state machine

  @Override
  public void onEvent(int database, NotificationClass eventClass, String event, byte[] key) {
    announce(database, eventClass, event, key);
    if (anyCache && invalidates(eventClass, event)) {
      boolean byServer =
          eventClass == NotificationClass.EXPIRED
              || eventClass == NotificationClass.EVICTED
              || event.equals("hexpired");
      use(byServer ? Use.EXPIRED : Use.WRITTEN, key);
    }
  }

  /** As in Redis, a stream's groups and counters are not tracked. Its creation by XGROUP is. */
  private boolean invalidates(NotificationClass eventClass, String event) {
    boolean created = followsNewKey;
    followsNewKey = eventClass == NotificationClass.NEW;
    boolean streamMetadata =
        eventClass == NotificationClass.STREAM
            && (event.startsWith("xgroup-") || event.equals("xsetid"));
    return streamMetadata ? created : !eventClass.isSupplementary();
  }

  @Override
  public void onFieldEvent(int database, String event, byte[] key, List<byte[]> fields) {
    if (!anyEvents || eventsLost) {
      return;
    }
    NotificationConfig config = machine.notificationConfig();
    if (!config.has(NotificationClass.HASH) || !config.hasSubkeyChannels()) {
      return;
    }
    eventBytes += EVENT_OVERHEAD_BYTES + key.length;
    for (byte[] field : fields) {
      eventBytes += FIELD_OVERHEAD_BYTES + field.length;
    }
    if (config.has(SubkeyChannel.BY_FIELD)) {
      // Each field's channel repeats the key, so even one command can publish far more than it
      // sent.
      eventBytes += (long) fields.size() * (EVENT_OVERHEAD_BYTES + key.length);
      eventsLost = eventBytes > MAX_SCRIPT_EVENT_BYTES;
    }
    if (!eventsLost) {
      messages.add(() -> subscribers.notifyFieldEvent(config, database, event, key, fields));
    }
  }

  private void use(Use use, byte[] key) {
    uses.add(new KeyUse(use, key));
    useBytes += EVENT_OVERHEAD_BYTES + key.length;
  }

  private void announce(int database, NotificationClass eventClass, String event, byte[] key) {
    if (anyEvents && !eventsLost && machine.notificationConfig().has(eventClass)) {
      eventBytes += EVENT_OVERHEAD_BYTES + key.length;
      NotificationConfig config = machine.notificationConfig();
      messages.add(() -> subscribers.notifyKeyspaceEvent(config, database, event, key));
    }
  }

  @Override
  public void missed(int database, byte[] key) {
    if (!hidesMisses) {
      announce(database, NotificationClass.MISSED, "keymiss", key);
    }
  }

  @Override
  public boolean usesKeys(int position) {
    Request origin = requestAt.apply(position);
    return origin == null || origin.usesKeys();
  }

  @Override
  public boolean mayDeferRead(int position) {
    Request origin = requestAt.apply(position);
    return origin != null && !origin.precedesWrite;
  }

  @Override
  public void cleared() {
    cleared = anyCache;
    usesBeforeClear = uses.size();
    flushedMillis = machine.replicatedTimeMillis();
  }

  /** Tracks the keys that a script reads, not those it declares, as Redis does since 7.2. */
  @Override
  public void readStarted(Command command, byte[][] argv) {
    hidesMisses =
        anyEvents
            && (!command.has(CommandFlag.READONLY) || command.fullName().startsWith("object|"));
    if (anyCache
        && own
        && command.has(CommandFlag.READONLY)
        && !command.group().equals("scripting")) {
      for (int position : TrackedKeys.of(command, argv)) {
        use(Use.READ, argv[position]);
      }
    }
  }

  @Override
  public void readEnded() {
    hidesMisses = false;
  }

  @Override
  public void scriptCalled(Command command, int database, byte[][] argv, Reply reply) {
    eventsLost |= eventBytes > MAX_SCRIPT_EVENT_BYTES;
    if (useBytes > MAX_SCRIPT_EVENT_BYTES) {
      invalidateAllInstead();
    }
    markScriptWrites();
    ScriptCallListener listener = currentScriptCallListener();
    if (listener != null) {
      reportCaughtError(Reply.OK);
      callError = reply instanceof Reply.Error error ? error : null;
      listener.called(command, database, argv, callError != null);
      if (running != null && callError == null) {
        running.onScriptCalled(command);
      }
    }
  }

  @Override
  public void scriptCallRejected(Command command, Reply.Error error) {
    ScriptCallListener listener = currentScriptCallListener();
    if (listener != null) {
      reportCaughtError(Reply.OK);
      callError = error;
      listener.rejected(command);
    }
  }

  private @Nullable ScriptCallListener currentScriptCallListener() {
    if (!own) {
      return null;
    }
    if (running == null) {
      running = requestAt.apply(runningPosition);
    }
    ScriptCallListener ofRequest = running == null ? null : running.scriptCallListener();
    return ofRequest == null ? scriptCallListener : ofRequest;
  }

  private void markScriptWrites() {
    for (int i = callStart; i < uses.size(); i++) {
      if (uses.get(i).use() == Use.WRITTEN
          && machine.featureLevel() >= FeatureLevel.TRACKED_SCRIPT_WRITES) {
        uses.set(i, new KeyUse(Use.WRITTEN_BY_SCRIPT, uses.get(i).key()));
      }
    }
    callStart = uses.size();
  }

  /** Keeps one read, so that the originating client's cache is registered with this shard. */
  private void invalidateAllInstead() {
    Optional<KeyUse> read = uses.stream().filter(each -> each.use() == Use.READ).findFirst();
    uses.clear();
    read.ifPresent(uses::add);
    useBytes = 0;
    cleared = true;
    usesBeforeClear = Integer.MAX_VALUE;
  }

  /** An error that ends its script is counted with the client's reply, not here. */
  private void reportCaughtError(@Nullable Reply outcome) {
    if (callError == null) {
      return;
    }
    ScriptCallListener listener = currentScriptCallListener();
    if (listener != null && outcome != null && !(outcome instanceof Reply.Error)) {
      listener.caught(callError);
    }
    callError = null;
  }

  @Override
  public void published(byte[] channel, byte[] text, boolean inShard) {
    if (own) {
      messages.add(() -> subscribers.publish(channel, text, inShard));
    }
  }

  @Override
  public void scriptStarted(String sha1, byte[] source) {
    callStart = uses.size();
    if (own) {
      subscriberCounter.remember(sha1, source);
    }
  }

  @Override
  public int receivers(boolean plain, byte[] channel) {
    return subscriberCounter.visibleAt(plain).receivers(channel);
  }

  @Override
  public int subscribers(boolean plain, SubscriberCounts.Kind kind, String name) {
    return subscriberCounter.visibleAt(plain).subscribers(kind, name);
  }

  @Override
  public Collection<String> subscribedNames(boolean plain, SubscriberCounts.Kind kind) {
    return subscriberCounter.visibleAt(plain).subscribedNames(kind);
  }

  @Override
  public void scriptLogged(int level, Supplier<byte[]> message) {
    if (own) {
      scriptLogger.log(level, message);
    }
  }

  @Override
  public void localScriptUsed() {
    onLocalScript.run();
  }

  @Override
  public void denied(Denial denial) {
    if (own && denials.size() < MAX_DENIALS) {
      denials.add(denial);
    }
  }

  @Override
  public @Nullable Reply nodeReply(Command command, boolean plain, byte[][] argv) {
    return scriptCallListener == null
        ? null
        : scriptCallListener.nodeReply(new NodeCall(command, argv, plain, shard, machine.stats()));
  }

  @Override
  public void nodeCommandCalled(Command command, boolean plain) {
    if (scriptCallListener != null && (own || plain)) {
      scriptCallListener.applyNodeCommand(command);
    }
  }

  @Override
  public void settingsChanged() {
    anyEvents = own && notifiesSubscribers();
  }

  @Override
  public void itemStarted(int position) {
    runningPosition = position;
  }

  @Override
  public void timedCommandStarted() {
    commandStartNanos = own ? System.nanoTime() : 0;
  }

  @Override
  public void timedCommandEnded(int position) {
    Request origin = requestAt.apply(runningPosition);
    if (origin != null) {
      origin.addCommandTime(new CommandTime(position, System.nanoTime() - commandStartNanos));
    }
  }

  @Override
  public void undone() {
    callError = null;
    reset();
  }

  @Override
  public void itemEnded(int position, Reply reply) {
    reportCaughtError(reply);
    running = null;
    if (hasEvents()) {
      publish(requestAt.apply(position), !(reply instanceof Reply.Waits));
    }
  }

  @Override
  public void waiterEnded(Waiter.Name waiter, Reply reply) {
    if (hasEvents()) {
      publish(requestOf(waiter), !(reply instanceof Reply.Waits));
    }
  }

  /** A client that blocked in the current entry is not yet registered as blocked. */
  private @Nullable Request requestOf(Waiter.Name waiter) {
    if (waiter.index() != machine.appliedIndex()) {
      return waiters.apply(waiter);
    }
    int logged = 0;
    for (int position = 0; ; position++) {
      Request request = requestAt.apply(position);
      if (request == null || (request.isLogged() && logged++ == waiter.position())) {
        return request;
      }
    }
  }

  // ------------------------------------------------------------------ publishing

  private boolean hasEvents() {
    return cleared || !messages.isEmpty() || !uses.isEmpty() || !denials.isEmpty();
  }

  private void publish(@Nullable Request origin, boolean hasReply) {
    if (origin != null && hasReply) {
      origin.orderPushesAfterReply();
    }
    if (origin != null && !denials.isEmpty()) {
      origin.denied(List.copyOf(denials));
    }
    messages.forEach(Runnable::run);
    if (origin != null && !messages.isEmpty()) {
      origin.onPublished(subscribers);
    }
    if (eventsLost) {
      subscribers.missedEvents();
    }
    if (cleared) {
      List<KeyUse> earlier = uses.subList(0, Math.min(usesBeforeClear, uses.size()));
      report(origin, earlier);
      earlier.clear();
      invalidateCaches(own);
    }
    report(origin, uses);
    reset();
  }

  private void report(@Nullable Request origin, List<KeyUse> accesses) {
    if (origin == null || !origin.isCached()) {
      accesses.removeIf(each -> each.use() == Use.READ);
    }
    if (!accesses.isEmpty()) {
      caches.keysAccessed(
          shard,
          own,
          origin == null ? ClientTrackingListener.NO_CLIENT : origin.clientId(),
          accesses);
    }
  }

  private void reset() {
    messages.clear();
    uses.clear();
    denials.clear();
    callStart = 0;
    eventBytes = 0;
    useBytes = 0;
    eventsLost = false;
    cleared = false;
  }
}
