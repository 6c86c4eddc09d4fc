package io.flotilla.statemachine.fuzz;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.RealRedis;
import io.flotilla.statemachine.transcripts.ServerSubject;
import io.flotilla.statemachine.transcripts.ServerVersion;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Oracle backed by a real Redis server, with pipelining. */
final class RedisOracle implements Oracle {
  private final RealRedis redis;
  private final ServerSubject resp2Session;
  private final ServerSubject resp3Session;
  private ServerSubject session;

  RedisOracle(RealRedis redis) {
    this.redis = redis;
    resp2Session = redis.session(2);
    resp3Session = redis.session(3);
    resp3Session.anyDigits();
    session = resp3Session;
    // expire keys on access, as we do, rather than in the active expire cycle
    resp3Session.execute(args("DEBUG", "SET-ACTIVE-EXPIRE", "0"));
  }

  @Override
  public ServerVersion version() {
    return redis.version();
  }

  /** The server, for direct access. */
  RealRedis redis() {
    return redis;
  }

  @Override
  public void reset(CaseConfig config) {
    session = config.protocol() == 2 ? resp2Session : resp3Session;
    List<String> settings = new ArrayList<>(List.of("CONFIG", "SET"));
    for (Map.Entry<String, String> limit : config.limits().entrySet()) {
      settings.add(limit.getKey());
      settings.add(limit.getValue());
    }
    settings.add("notify-keyspace-events");
    settings.add(config.comparesEvents() ? "EA" : "");
    Reply reply = session.execute(args(settings.toArray(String[]::new)));
    if (!reply.equals(Reply.OK)) {
      throw new IllegalStateException("CONFIG SET failed: " + reply);
    }
    session.reset();
  }

  private static byte[][] args(String... args) {
    byte[][] argv = new byte[args.length][];
    for (int i = 0; i < args.length; i++) {
      argv[i] = Ascii.bytes(args[i]);
    }
    return argv;
  }

  @Override
  public void send(byte[][] argv) {
    session.send(argv);
  }

  @Override
  public void flush() {
    session.flush();
  }

  @Override
  public Reply receive() {
    return session.receive();
  }

  @Override
  public List<String> events() {
    return session.events();
  }

  @Override
  public boolean cachesCardinality() {
    return true;
  }

  @Override
  public long nowMillis() {
    return System.currentTimeMillis();
  }

  @Override
  public void advanceTime(long millis) {
    session.advance(millis);
  }

  @Override
  public boolean isAlive() {
    return redis.isAlive();
  }

  @Override
  public void close() {
    resp2Session.close();
    resp3Session.close();
    redis.close();
  }
}
