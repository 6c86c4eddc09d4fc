package io.flotilla.statemachine.fuzz;

import io.flotilla.statemachine.bytes.Ascii;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;

/** The scripts of the cluster fuzzer. */
final class FuzzScripts {
  private static final String KEY = ArgumentGenerator.TAG + "script";
  private static final String END = "END";
  private static final int FIRST_ARGUMENT = 4;

  /** Runs the commands in its arguments, each followed by END, and returns their replies. */
  private static final String RUN =
      "local r,c={},{} for _,a in ipairs(ARGV) do if a=='END' then"
          + " r[#r+1]=redis.pcall(unpack(c)) c={} else c[#c+1]=a end end return r";

  private static final String RUN_SHA = sha1(RUN);

  /** Defines the same script as two functions. */
  static final FuzzCommand LOAD_LIBRARY =
      FuzzCommand.of(
          "FUNCTION",
          "LOAD",
          "REPLACE",
          "#!lua name=fuzz\nlocal function run(KEYS,ARGV) "
              + RUN
              + " end redis.register_function('run',run)"
              + " redis.register_function{function_name='read',callback=run,flags={'no-writes'}}");

  /** Returns 1 if no earlier script saw the same TIME. The loop lets Redis's clock advance. */
  static final FuzzCommand IS_TIME_NEW =
      FuzzCommand.of(
          "EVAL",
          "for i=1,20000 do end return redis.call('SADD',KEYS[1],table.concat(redis.call('TIME'),'.'))",
          "1",
          KEY);

  private FuzzScripts() {}

  /** Returns a script or function call that runs these commands. */
  static FuzzCommand calling(List<FuzzCommand> commands, Random random) {
    List<String> argv =
        new ArrayList<>(
            switch (random.nextInt(10)) {
              case 0 -> List.of("EVAL_RO", RUN);
              case 1 -> List.of("EVALSHA_RO", RUN_SHA);
              case 2 -> List.of("FCALL_RO", "read");
              case 3, 4 -> List.of("EVALSHA", RUN_SHA);
              case 5, 6 -> List.of("FCALL", "run");
              default -> List.of("EVAL", RUN);
            });
    Collections.addAll(argv, "1", KEY);
    for (FuzzCommand command : commands) {
      IntStream.range(0, command.size()).mapToObj(command::text).forEach(argv::add);
      argv.add(END);
    }
    return FuzzCommand.of(argv.toArray(String[]::new));
  }

  /** Returns the commands that were passed to {@link #calling}; none for any other command. */
  static List<FuzzCommand> calledBy(FuzzCommand line) {
    List<FuzzCommand> commands = new ArrayList<>();
    int start = FIRST_ARGUMENT;
    for (int i = start; i < line.size(); i++) {
      if (line.text(i).equals(END)) {
        commands.add(line.without(i, line.size()).without(0, start));
        start = i + 1;
      }
    }
    return commands;
  }

  /** Returns the variants of a script call that run one command less. */
  static List<FuzzCommand> shorter(FuzzCommand line) {
    List<FuzzCommand> variants = new ArrayList<>();
    int start = FIRST_ARGUMENT;
    for (FuzzCommand called : calledBy(line)) {
      variants.add(line.without(start, start + called.size() + 1));
      start += called.size() + 1;
    }
    return variants;
  }

  static FuzzCommand cacheCommand(Random random) {
    return switch (random.nextInt(4)) {
      case 0 -> FuzzCommand.of("SCRIPT", "FLUSH");
      case 1 -> FuzzCommand.of("SCRIPT", "LOAD", RUN);
      default -> FuzzCommand.of("SCRIPT", "EXISTS", RUN_SHA);
    };
  }

  private static String sha1(String text) {
    try {
      return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-1").digest(Ascii.bytes(text)));
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException(e);
    }
  }
}
