package io.flotilla.node;

import io.flotilla.node.archive.recovery.RecoveryMain;
import io.flotilla.node.commands.ParameterAdvice;
import io.flotilla.node.config.ConfigException;
import io.flotilla.node.config.ConfigKeys;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.diagnostics.RecentLog;
import io.flotilla.node.logging.LogRotation;
import io.flotilla.node.metadata.HostAddresses;
import io.flotilla.node.metrics.HttpEndpoint;
import io.flotilla.node.raft.Halt;
import io.flotilla.node.recovery.CopyDetachment;
import io.flotilla.node.recovery.DirectoryRecovery;
import io.flotilla.node.server.ConfigCheck;
import io.flotilla.node.server.FullDiskDiagnosis;
import io.flotilla.node.server.NodeExitCode;
import io.flotilla.node.server.RunningNode;
import io.flotilla.node.server.SettingsMapping;
import io.flotilla.node.server.StartupException;
import io.flotilla.node.server.StartupLog;
import io.flotilla.proto.text.RecoveryProtocol;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.bridge.SLF4JBridgeHandler;

/**
 * Entry point of the node process. Reads settings from {@code --config FILE}, the environment, or
 * both. With {@code --check}, it only validates them.
 *
 * <p>Exits with an {@link NodeExitCode}. SIGTERM and SIGINT cause a graceful shutdown: the hook
 * signals the main thread to stop the node, waits for it, and exits with the main thread's code,
 * because the JVM would otherwise always exit with 143.
 */
public final class Main {
  private static final Logger log = LoggerFactory.getLogger(Main.class);

  /**
   * Ratis's shaded gRPC logs through java.util.logging. Retained here because that references
   * loggers weakly.
   */
  private static final java.util.logging.Logger RATIS_GRPC_LOGGER =
      java.util.logging.Logger.getLogger("org.apache.ratis.thirdparty");

  /** Warns at every failed lookup, which the failed call also reports. */
  private static final java.util.logging.Logger GRPC_CHANNEL_LOGGER =
      java.util.logging.Logger.getLogger("io.grpc.internal.ManagedChannelImpl");

  /**
   * Flag added by {@code flotilla unsafe-recover}: recover the directory instead of running a node.
   */
  private static final String RECOVER = "--unsafe-recover";

  /** The first argument from {@code flotilla detach-copy}, followed by the copy's name. */
  private static final String DETACH = "--detach-copy=";

  private Main() {}

  /** Runs a node until it is stopped. */
  public static void main(String[] arguments) {
    HostAddresses.shortenJvmCache();
    List<String> args = new ArrayList<>();
    for (String argument : arguments) {
      args.addAll(List.of(argument.split("(?<=^--config)=", 2)));
    }
    if (args.equals(List.of(RecoveryProtocol.FLAG))) {
      RecoveryMain.run(StartupLog.version());
      exit(NodeExitCode.STOPPED);
      return;
    }
    String copyName =
        !args.isEmpty() && args.getFirst().startsWith(DETACH)
            ? args.removeFirst().substring(DETACH.length())
            : null;
    boolean sameAddresses = copyName != null && args.remove("--same-addresses");
    boolean recovers = args.remove(RECOVER);
    boolean confirmed = recovers && args.remove("--yes");
    boolean checks = !recovers && args.remove("--check");
    boolean hasFile = args.size() == 2 && args.get(0).equals("--config");
    if (!hasFile && (!args.isEmpty() || !NodeConfig.hasSettings(System.getenv()))) {
      System.err.println(
          "usage: flotilla node --config FILE [--check], or pass settings as environment variables,"
              + " e.g. FLOTILLA_SET_NODE_NAME=n1");
      exit(NodeExitCode.USAGE);
      return;
    }
    NodeConfig config;
    try {
      config =
          NodeConfig.read(
              hasFile ? Path.of(args.get(1)) : null, System.getenv(), new ParameterAdvice());
      if (checks) {
        ConfigCheck.run(config);
        System.out.println(config.source() + " is valid.");
        exit(NodeExitCode.STOPPED);
        return;
      }
    } catch (ConfigException e) {
      System.err.println("flotilla: " + e.source() + " is invalid:");
      e.problems().forEach(p -> System.err.println("  " + p));
      exit(NodeExitCode.CONFIG);
      return;
    }
    RecentLog.attach();
    SLF4JBridgeHandler.removeHandlersForRootLogger();
    SLF4JBridgeHandler.install();
    RATIS_GRPC_LOGGER.setLevel(java.util.logging.Level.WARNING);
    GRPC_CHANNEL_LOGGER.setLevel(java.util.logging.Level.SEVERE);
    if (copyName != null) {
      exit(new CopyDetachment(config, copyName, sameAddresses).run(System.out, System.err));
      return;
    }
    if (recovers) {
      exit(new DirectoryRecovery(config, confirmed, System.out).run(System.err));
      return;
    }
    StartupLog.begin(config);
    String logFile = System.getenv("FLOTILLA_LOG_FILE");
    if (logFile != null) {
      LogRotation.start(Path.of(logFile));
    }
    HttpEndpoint.limitConnections(SettingsMapping.descriptorPlan(config).httpSockets());
    CountDownLatch done = new CountDownLatch(1);
    Thread main = Thread.currentThread();
    ProcessState running = new ProcessState();
    Thread hook =
        Thread.ofPlatform()
            .name("flotilla-stop")
            .unstarted(() -> {
              running.stop("received a signal", main);
              try {
                done.await();
              } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
              }
              Runtime.getRuntime().halt(running.exitCode.code);
            });
    Runtime.getRuntime().addShutdownHook(hook);
    running.exitCode = run(config, running);
    done.countDown();
    System.exit(running.exitCode.code);
  }

  /** State shared by the shutdown hook and the main thread. */
  private static final class ProcessState {
    private @Nullable RunningNode node;
    private boolean stopping;
    volatile NodeExitCode exitCode = NodeExitCode.STOPPED;

    synchronized boolean isStopping() {
      return stopping;
    }

    synchronized boolean hasStarted() {
      return node != null;
    }

    synchronized void started(RunningNode started) {
      node = started;
      if (stopping) {
        started.requestStop("stop requested during startup");
      }
    }

    synchronized void stop(String reason, Thread main) {
      stopping = true;
      if (node != null) {
        node.requestStop(reason);
      } else {
        main.interrupt();
      }
    }
  }

  private static NodeExitCode run(NodeConfig config, ProcessState running) {
    Halt halt =
        new FullDiskDiagnosis(config.of(ConfigKeys.NODE_DIRECTORY)).halt(running::hasStarted);
    try (RunningNode node = RunningNode.start(config, halt)) {
      running.started(node);
      NodeExitCode code = node.awaitStop();
      if (code == NodeExitCode.CORRUPT_STORAGE) {
        System.err.println(
            "flotilla: stopping because this node's data must not be served; see the"
                + " node's log for the cause");
      }
      return code;
    } catch (StartupException e) {
      if (running.isStopping()) {
        log.info("node stopped during startup: cause={}", e.getMessage());
        return NodeExitCode.STOPPED;
      }
      log.error("node failed to start, exiting: cause={}", e.getMessage());
      System.err.println("flotilla: " + e.getMessage());
      return e.exitCode();
    } catch (InterruptedException e) {
      return NodeExitCode.STOPPED;
    } catch (RuntimeException | Error e) { // threads already started would keep the process alive
      log.error("node failed to start after an unexpected error, exiting", e);
      System.err.println("flotilla: node failed to start: " + e);
      return NodeExitCode.HALTED;
    }
  }

  private static void exit(NodeExitCode code) {
    System.exit(code.code);
  }
}
