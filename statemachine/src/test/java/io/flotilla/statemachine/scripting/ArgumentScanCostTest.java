package io.flotilla.statemachine.scripting;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.scripting.values.Budget;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A library function that scans a long argument is charged for it from feature level 3. */
final class ArgumentScanCostTest {
  /** Enough to build the argument and make the calls, but not to scan it in each of them. */
  private static final long STEPS = 200_000;

  private static final long BYTES = 16 << 20;

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      textBlock =
          """
          '[' .. ('a'):rep(n) .. ']' | string.gsub('', s, '')
          '[' .. ('a'):rep(n) .. ']' | string.gmatch('', s)()
          '[' .. ('a'):rep(n)        | pcall(string.gsub, '', s, '')
          'i' .. ('0'):rep(n) .. '4' | struct.size(s)
          (' '):rep(n) .. '2'        | redis.log(s, 'x')
          (' '):rep(n) .. '2'        | redis.setresp(s)
          (' '):rep(n) .. '2'        | redis.set_repl(s)
          """)
  void repeatedScanExhaustsOnlyMeteredBudget(String argument, String call) {
    String script =
        "local n = 100000 local s = %s for i = 1, 200 do %s end return 1".formatted(argument, call);

    assertThat(Scripts.run(LuaEngine.REDIS, script, new Budget(STEPS, BYTES)))
        .as("level 2 replay")
        .isEqualTo("1");
    assertThat(Scripts.run(LuaEngine.REDIS, script, Budget.metered(STEPS, BYTES)))
        .startsWith("overrun");
  }
}
