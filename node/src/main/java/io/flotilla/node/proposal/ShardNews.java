package io.flotilla.node.proposal;

import io.flotilla.node.proposal.ClientCaches.KeyUse;
import io.flotilla.node.proposal.ClientCaches.Use;
import io.flotilla.statemachine.access.Denial;
import io.flotilla.statemachine.apply.MachineObserver;
import io.flotilla.statemachine.apply.ShardMachine;
import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Flag;
import io.flotilla.statemachine.keyspace.EventClass;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/**
 * Tells subscribers and clients' caches what a replica's machine does, command by command.
 *
 * <p><b>Who tells.</b> Key events and scripts' messages come from the node that proposed the entry,
 * so each is told once. Caches hear of every entry: a client may have read from a follower, or from
 * one that led.
 *
 * <p><b>Order.</b> News sets out before the entry's replies, so whatever a client does after its
 * reply comes behind the news. On its own connection the author must see the reply first, and no
 * reader may be told of a change before a reply that is older. So a request is marked as {@link
 * Request#begun} before anything is told, and its connection keeps pushes behind it.
 *
 * <p>While nobody listens, a command costs a few tests of a flag. Threads: the shard's loop.
 */
final class ShardNews implements MachineObserver {
  /** Of one request: a script may catch them in a loop. As many as ACL LOG keeps by default. */
  private static final int MOST_DENIALS = 128;

  /** What a script's key events may take until it ends, and likewise the keys that it uses. */
  private static final long MAX_SCRIPT_NEWS_BYTES = 16 << 20;

  /** What one event or use takes beside its key. */
  private static final int NEWS_BYTES = 48;

  private final GroupId shard;
  private final ShardMachine machine;
  private final Subscribers subscribers;
  private final ClientCaches caches;
  private final Function<Waiter.Name, @Nullable Request> waiters;
  private @Nullable ScriptWatch scriptWatch;

  /** The machine time of the last FLUSHALL that this replica has seen. */
  long flushedMillis;

  // Of the entry, or the run of reads.
  private boolean own;
  private boolean anyCache;
  private boolean anyEvents;
  private IntFunction<@Nullable Request> authors = place -> null;

  // Of the command, transaction or script.
  private final List<Runnable> messages = new ArrayList<>();
  private final List<KeyUse> uses = new ArrayList<>();
  private final List<Denial> denials = new ArrayList<>();
  private long eventBytes;
  private long useBytes;
  private boolean eventsLost;
  private boolean cleared;
  private boolean reading;
  private byte @Nullable [] lastMissed;

  /** Of a script's last call, until it is known whether the script ends by it. */
  private Reply.@Nullable Error callError;

  /**
   * Looks on at this machine; {@code waiters} finds the requests of this node's clients that wait.
   */
  ShardNews(
      GroupId shard,
      ShardMachine machine,
      Subscribers subscribers,
      ClientCaches caches,
      Function<Waiter.Name, @Nullable Request> waiters) {
    this.shard = shard;
    this.machine = machine;
    this.subscribers = subscribers;
    this.caches = caches;
    this.waiters = waiters;
  }

  void watchScripts(@Nullable ScriptWatch watch) {
    scriptWatch = watch;
  }

  // ------------------------------------------------------------------ what the replica says

  /**
   * Reads begin, or an entry whose clients are not known; {@code isOwn} if this node speaks for it.
   */
  void begin(boolean isOwn) {
    own = isOwn;
    anyCache = caches.anyIsKept();
    anyEvents = own && !machine.keyEvents().letters().isEmpty() && subscribers.anyListens();
  }

  /** A batch of this node begins, whose requests are found by their places. */
  void begin(IntFunction<@Nullable Request> requests) {
    begin(true);
    authors = requests;
  }

  /** The entry has been applied. */
  void end() {
    authors = place -> null;
    if (hasNews()) {
      tell(null, false);
    }
  }

  /** A read outside of the log has ended; without a reply it will run again. */
  void answered(Request read, @Nullable Reply reply) {
    settleCallError(reply);
    if (!hasNews()) {
      return;
    }
    if (reply == null) {
      forget();
    } else {
      tell(read, true);
    }
  }

  /** See {@link ClientCaches#voided}. */
  void lostTrack(boolean asLeader) {
    caches.voided(shard, asLeader);
  }

  // ------------------------------------------------------------------ what the machine says

  @Override
  public void happened(EventClass eventClass, String event, byte[] key) {
    announce(eventClass, event, key);
    if (anyCache && eventClass != EventClass.NEW) {
      boolean byNobody =
          eventClass == EventClass.EXPIRED
              || eventClass == EventClass.EVICTED
              || event.equals("hexpired");
      use(byNobody ? Use.EXPIRED : Use.WRITTEN, key);
    }
  }

  private void use(Use use, byte[] key) {
    uses.add(new KeyUse(use, key));
    useBytes += NEWS_BYTES + key.length;
  }

  private void announce(EventClass eventClass, String event, byte[] key) {
    if (anyEvents && !eventsLost && machine.keyEvents().has(eventClass)) {
      eventBytes += NEWS_BYTES + key.length;
      messages.add(() -> subscribers.keyEvent(machine.keyEvents(), event, key));
    }
  }

  @Override
  @SuppressWarnings("ReferenceEquality") // a command may look twice at one argument
  public void missed(byte[] key) {
    if (reading && key != lastMissed) {
      lastMissed = key;
      announce(EventClass.MISSED, "keymiss", key);
    }
  }

  @Override
  public boolean usesKeys(int place) {
    Request author = authors.apply(place);
    return author == null || author.usesKeys();
  }

  @Override
  public boolean mayDeferRead(int place) {
    Request author = authors.apply(place);
    return author != null && !author.precedesWrite;
  }

  @Override
  public void cleared() {
    cleared = anyCache;
    flushedMillis = machine.machineTimeMillis();
  }

  /** Of a script, what it reads counts, not what it declares: as since Redis 7.2. */
  @Override
  public void readBegins(Command command, byte[][] argv) {
    reading =
        (anyCache || anyEvents)
            && own
            && command.has(Flag.READONLY)
            && !command.group().equals("scripting");
    int[] places = reading && anyCache ? command.keyPlaces(argv) : null;
    if (places != null) {
      for (int place : places) {
        use(Use.READ, argv[place]);
      }
    }
  }

  @Override
  public void readEnded() {
    reading = false;
    lastMissed = null;
  }

  @Override
  public void scriptCalled(Command command, byte[][] argv, Reply reply) {
    eventsLost |= eventBytes > MAX_SCRIPT_NEWS_BYTES;
    if (useBytes > MAX_SCRIPT_NEWS_BYTES) {
      invalidateAllInstead();
    }
    if (own && scriptWatch != null) {
      settleCallError(Reply.OK);
      callError = reply instanceof Reply.Error error ? error : null;
      scriptWatch.called(command, argv, callError != null);
    }
  }

  /** One read stays, so that the author's cache is among those that hear from this shard. */
  private void invalidateAllInstead() {
    Optional<KeyUse> read = uses.stream().filter(each -> each.use() == Use.READ).findFirst();
    uses.clear();
    read.ifPresent(uses::add);
    useBytes = 0;
    cleared = true;
  }

  /** An error that ends its script is counted with the client's reply, so not here. */
  private void settleCallError(@Nullable Reply outcome) {
    if (callError == null) {
      return;
    }
    if (scriptWatch != null && outcome != null && !(outcome instanceof Reply.Error)) {
      scriptWatch.caught(callError);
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
  public void denied(Denial denial) {
    if (own && denials.size() < MOST_DENIALS) {
      denials.add(denial);
    }
  }

  @Override
  public void itemEnded(int place, Reply reply) {
    settleCallError(reply);
    if (hasNews()) {
      tell(authors.apply(place), !(reply instanceof Reply.Waits));
    }
  }

  @Override
  public void waiterEnded(Waiter.Name waiter, Reply reply) {
    if (hasNews()) {
      tell(requestOf(waiter), !(reply instanceof Reply.Waits));
    }
  }

  /** Who has begun to wait in this very entry is not yet among those who wait. */
  private @Nullable Request requestOf(Waiter.Name waiter) {
    if (waiter.index() != machine.appliedIndex()) {
      return waiters.apply(waiter);
    }
    int logged = 0;
    for (int place = 0; ; place++) {
      Request request = authors.apply(place);
      if (request == null || (request.isLogged() && logged++ == waiter.place())) {
        return request;
      }
    }
  }

  // ------------------------------------------------------------------ telling

  private boolean hasNews() {
    return cleared || !messages.isEmpty() || !uses.isEmpty() || !denials.isEmpty();
  }

  private void tell(@Nullable Request author, boolean hasReply) {
    if (author != null && hasReply) {
      author.begun();
    }
    if (author != null && !denials.isEmpty()) {
      author.denied(List.copyOf(denials));
    }
    messages.forEach(Runnable::run);
    if (eventsLost) {
      subscribers.missedEvents();
    }
    if (author == null || !author.isCached()) {
      uses.removeIf(each -> each.use() == Use.READ);
    }
    if (!uses.isEmpty()) {
      caches.used(shard, own, author == null ? ClientCaches.NOBODY : author.clientId(), uses);
    }
    if (cleared) {
      lostTrack(own);
    }
    forget();
  }

  private void forget() {
    messages.clear();
    uses.clear();
    denials.clear();
    eventBytes = 0;
    useBytes = 0;
    eventsLost = false;
    cleared = false;
  }
}
