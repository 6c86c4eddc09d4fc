import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.core.RedisTemplate;
import org.springframework.data.redis.serializer.RedisSerializer;
import org.springframework.session.Session;
import org.springframework.session.SessionRepository;
import org.springframework.session.data.redis.RedisSessionRepository;

/** Spring Session's default repository; count_jobs.py describes the roles. A job is a session. */
public final class WithSpringSession {
  private static final Path LEDGER = Path.of(System.getenv("LEDGER"));

  public static void main(String[] arguments) throws IOException, InterruptedException {
    LettuceConnectionFactory connections =
        new LettuceConnectionFactory(
            LettuceConnectionFactory.createRedisConfiguration(System.getenv("REDIS_URL")));
    connections.start();
    RedisTemplate<String, Object> template = new RedisTemplate<>();
    template.setKeySerializer(RedisSerializer.string());
    template.setHashKeySerializer(RedisSerializer.string());
    template.setConnectionFactory(connections);
    template.afterPropertiesSet();
    RedisSessionRepository sessions = new RedisSessionRepository(template);
    if (arguments[0].equals("produce")) {
      produce(sessions);
    } else {
      check(sessions);
    }
    connections.destroy();
  }

  private static <S extends Session> void produce(SessionRepository<S> sessions)
      throws IOException, InterruptedException {
    while (true) {
      try {
        S session = sessions.createSession();
        session.setAttribute("user", "someone");
        sessions.save(session);
        record("sent " + session.getId());
      } catch (RuntimeException e) {
        record("error " + e.toString().replace('\n', ' '));
      }
      Thread.sleep(Long.parseLong(System.getenv("INTERVAL_MILLIS")));
    }
  }

  private static void check(SessionRepository<?> sessions) throws IOException {
    for (String line : Files.readAllLines(LEDGER)) {
      if (line.startsWith("sent ")) {
        Session session = sessions.findById(line.substring("sent ".length()));
        if (session != null && "someone".equals(session.getAttribute("user"))) {
          record("ran " + session.getId());
        }
      }
    }
  }

  private static void record(String line) throws IOException {
    Files.writeString(LEDGER, line + "\n", StandardOpenOption.APPEND);
  }
}
