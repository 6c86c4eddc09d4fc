package io.flotilla.architecture;

import java.io.File;
import java.io.PrintStream;
import java.lang.ref.WeakReference;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Clock;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneId;
import java.util.Date;
import java.util.HashMap;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.Executors;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import java.util.logging.Logger;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.LoggerFactory;

/**
 * One small class for each way to make a state machine nondeterministic. PurityTest must catch them
 * all. Compiler warnings are suppressed because the classes are deliberately wrong.
 */
@SuppressWarnings("all")
final class ImpureExamples {
  private ImpureExamples() {}

  static final class ReadsWallClock {
    long value() {
      return System.currentTimeMillis();
    }
  }

  static final class ReferencesMonotonicClock {
    LongSupplier value() {
      return System::nanoTime;
    }
  }

  static final class CallsInstantNow {
    Instant value() {
      return Instant.now();
    }
  }

  static final class CallsLocalDateNow {
    LocalDate value() {
      return LocalDate.now();
    }
  }

  static final class UsesClock {
    Clock value() {
      return Clock.systemUTC();
    }
  }

  static final class CreatesDate {
    Object value() {
      return new Date();
    }
  }

  static final class ReadsSystemProperty {
    Object value() {
      return System.getProperty("user.name");
    }
  }

  static final class ReadsEnvironment {
    Object value() {
      return System.getenv("USER");
    }
  }

  static final class ReadsCpuCount {
    int value() {
      return Runtime.getRuntime().availableProcessors();
    }
  }

  static final class ReadsIntegerProperty {
    Object value() {
      return Integer.getInteger("limit");
    }
  }

  static final class ReadsDefaultLocale {
    Object value() {
      return Locale.getDefault();
    }
  }

  static final class ReadsDefaultTimeZone {
    Object value() {
      return ZoneId.systemDefault();
    }
  }

  static final class UsesUnseededRandom {
    int value() {
      return new Random().nextInt();
    }
  }

  static final class UsesMathRandom {
    double value() {
      return Math.random();
    }
  }

  static final class UsesThreadLocalRandom {
    int value() {
      return ThreadLocalRandom.current().nextInt();
    }
  }

  static final class UsesSecureRandom {
    Object value() {
      return new SecureRandom();
    }
  }

  static final class CreatesRandomUuid {
    Object value() {
      return UUID.randomUUID();
    }
  }

  static final class CreatesThread {
    Object value() {
      return new Thread(() -> {});
    }
  }

  static final class CreatesExecutor {
    Object value() {
      return Executors.newSingleThreadExecutor();
    }
  }

  static final class UsesAtomicLong {
    Object value() {
      return new AtomicLong();
    }
  }

  static final class UsesThreadLocal {
    Object value() {
      return ThreadLocal.withInitial(() -> 1);
    }
  }

  static final class UsesParallelStream {
    Object value() {
      return List.of(1, 2).parallelStream();
    }
  }

  static final class UsesFile {
    Object value() {
      return new File("data");
    }
  }

  static final class UsesPath {
    Object value() {
      return Path.of("data");
    }
  }

  static final class ReadsFile {
    boolean value() {
      return Files.exists(Path.of("data"));
    }
  }

  static final class OpensSocket {
    Object value() {
      return new Socket();
    }
  }

  static final class UsesSlf4jLogger {
    Object value() {
      return LoggerFactory.getLogger("machine");
    }
  }

  static final class UsesJdkLogger {
    Object value() {
      return Logger.getLogger("machine");
    }
  }

  static final class UsesSystemLogger {
    Object value() {
      return System.getLogger("machine");
    }
  }

  static final class UsesSystemOut {
    PrintStream value() {
      return System.out;
    }
  }

  static final class UsesIdentityHashCode {
    int value() {
      return System.identityHashCode(this);
    }
  }

  static final class UsesIdentityHashMap {
    Object value() {
      return new IdentityHashMap<Object, Object>();
    }
  }

  static final class UsesWeakReference {
    Object value() {
      return new WeakReference<>(this);
    }
  }

  static final class UsesHashMap {
    Object value() {
      return new HashMap<String, String>();
    }
  }

  static final class UsesHashSet {
    Object value() {
      return new HashSet<String>();
    }
  }

  static final class UsesSaltedSet {
    Object value() {
      return Set.of("a", "b");
    }
  }

  static final class UsesSaltedMap {
    Object value() {
      return Map.of("a", 1, "b", 2);
    }
  }

  static final class CollectsToSet {
    Object value() {
      return Stream.of("a", "b").collect(Collectors.toSet());
    }
  }

  static final class GroupsIntoHashMap {
    Object value() {
      return Stream.of("a", "b").collect(Collectors.groupingBy(String::length));
    }
  }

  static final class FormatsWithDefaultLocale {
    Object value() {
      return String.format("%d", 1);
    }
  }

  static final class CallsFormatted {
    Object value() {
      return "%d".formatted(1);
    }
  }

  static final class LowercasesWithDefaultLocale {
    Object value() {
      return "I".toLowerCase();
    }
  }

  static final class EncodesWithDefaultCharset {
    Object value() {
      return "a".getBytes();
    }
  }

  static final class DecodesWithDefaultCharset {
    Object value() {
      return new String(new byte[] {65});
    }
  }

  static final class CallsDoubleToString {
    Object value() {
      return Double.toString(1.5);
    }
  }

  static final class CallsValueOfDouble {
    Object value() {
      return String.valueOf(1.5);
    }
  }

  static final class AppendsDouble {
    Object value() {
      return new StringBuilder().append(1.5);
    }
  }

  static final class UsesMathPow {
    double value() {
      return Math.pow(2, 0.5);
    }
  }
}
