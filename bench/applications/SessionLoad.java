import java.util.Scanner;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.core.RedisTemplate;
import org.springframework.data.redis.serializer.RedisSerializer;
import org.springframework.session.Session;
import org.springframework.session.SessionRepository;
import org.springframework.session.data.redis.RedisSessionRepository;

/**
 * One round of web requests on Spring Session. ApplicationProcess describes the input and output.
 */
public final class SessionLoad {
  private static final int THREADS = 50;
  private static final int REQUESTS_PER_SESSION = 10;

  private final AtomicLong requests = new AtomicLong();
  private final AtomicLong errors = new AtomicLong();
  private final long startNanos = System.nanoTime();

  public static void main(String[] arguments) {
    for (Scanner input = new Scanner(System.in); input.hasNext(); ) {
      var connections = new LettuceConnectionFactory("127.0.0.1", input.nextInt());
      connections.start();
      var redis = new RedisTemplate<String, Object>();
      redis.setConnectionFactory(connections);
      redis.setKeySerializer(RedisSerializer.string());
      redis.setHashKeySerializer(RedisSerializer.string());
      redis.afterPropertiesSet();
      redis.hasKey("connects before the round");
      String result = new SessionLoad().run(new RedisSessionRepository(redis), input.nextLong());
      connections.destroy();
      System.out.println(result);
    }
  }

  private String run(SessionRepository<?> sessions, long millis) {
    try (ExecutorService threads = Executors.newFixedThreadPool(THREADS)) {
      for (int i = 0; i < THREADS; i++) {
        threads.execute(() -> serve(sessions, millis));
      }
    }
    return requests + " " + elapsedMillis() + " " + errors;
  }

  private <S extends Session> void serve(SessionRepository<S> sessions, long millis) {
    String id = "";
    for (int i = 0; elapsedMillis() < millis; i++) {
      try {
        S session =
            i % REQUESTS_PER_SESSION == 0 ? sessions.createSession() : sessions.findById(id);
        session.setAttribute("request", i);
        sessions.save(session);
        id = session.getId();
        requests.incrementAndGet();
      } catch (RuntimeException e) {
        if (errors.getAndIncrement() == 0) {
          System.err.println(e);
        }
      }
    }
  }

  private long elapsedMillis() {
    return TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos);
  }
}
