package io.flotilla.statemachine.scripting;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.scripting.values.Budget;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests scripts that would run forever or exhaust the node's heap or Java stack. Each must stop on
 * its budget, at the same step every time, or with a Lua error; an {@code OutOfMemoryError} or
 * {@code StackOverflowError} fails the test.
 */
@Timeout(
    value = 120,
    unit = TimeUnit.SECONDS) // allows for a two-CPU host; each case takes well under one second
@Tag("slow")
final class RunawayScriptsTest {
  private static final long STEPS = 1_500_000;
  private static final long BYTES = 8L << 20;

  @ParameterizedTest
  @ValueSource(
      strings = {
        // infinite loops, also inside everything that can catch an error
        "while true do end",
        "repeat until false",
        "for i = 1, 1 / 0 do end",
        "for i = 1, 2, 0 do end while true do pcall(error) end",
        "while true do pcall(function() while true do end end) end",
        "while true do xpcall(function() while true do end end, function() end) end",
        "while true do coroutine.wrap(function() while true do end end)() end",
        "local function f() return f() end f()",
        "local function f(n) if n > 0 then f(n - 1) f(n - 1) end end f(60)",
        "for k in function() return 1 end do end",
        "local t = setmetatable({}, {__index = function() return 1 end}) while t.x do end",
        // patterns and searches
        "return string.find(string.rep('a', 5000), '.-.-.-.-b')",
        "return string.find(string.rep('a', 60), string.rep('a?', 60) .. string.rep('a', 60) .. 'b')",
        "return string.rep('a', 1000000):gsub('a-b', '')",
        "local s = string.rep('(', 1000000) return s:find('%b()')",
        "local s = string.rep('a', 1000000) while true do s:find(s .. 'b', 1, true) end",
        // expensive operations that appear cheap
        "local s = string.rep('x', 1000000) local r = s .. '' while s == r do end",
        "local s = string.rep('x', 1000000) local t = {} while true do t[s] = 1 end",
        "local t = {} for i = 1, 100000 do t[i] = i end for i = 1, 100000 do t[i] = nil end while true do next(t) end",
        "local t = {} table.insert(t, -2000000000, 1)",
        "local s = string.rep('x', 7000) while true do s:byte(1, 7000) end",
        "while true do string.format('%99.99f', 1e300) end",
        "local t = {} for i = 1, 200000 do t[i] = i % 7 end while true do table.sort(t) end",
        // memory
        "local t = {} for i = 1, 1e9 do t[i] = i end",
        "local t = {} for i = 1, 1e9 do t[i] = {} end",
        "local t = {} for i = 1, 1e9 do t['k' .. i] = i end",
        "local s = 'x' while true do s = s .. s end",
        "return string.rep('x', 2000000000)",
        "local t = {} for i = 1, 1e9 do t[i] = string.rep('x', 1000) end",
        "local t = {} for i = 1, 1e9 do t[i] = function() return i end end",
        "local t = {} for i = 1, 1e9 do t[i] = coroutine.create(function() end) end",
        "local t = {} for i = 1, 1e9 do t[i] = loadstring('return function() return 1, 2, 3 end')() end",
        "local t = {} for i = 1, 1e9 do t[i] = tostring(i) end",
        "local t = {} for i = 1, 1e9 do t[i] = string.gmatch('a', 'a') end",
        "return string.gsub(string.rep('x', 1000000), 'x', string.rep('y', 1000))",
        "local t = {} for i = 1, 1e6 do t[i] = 'xxxxxxxxxxxxxxxxxxxxxxxxxxx' end return table.concat(t, string.rep('y', 1000))",
        "return load(function() return 'local a ' end)",
      })
  void runawayScriptStopsAtSameStep(String script) {
    Budget first = new Budget(STEPS, BYTES);
    Budget second = new Budget(STEPS, BYTES);

    String result = Scripts.run(script, first);

    assertThat(result).startsWith("overrun: script ");
    assertThat(Scripts.run(script, second)).isEqualTo(result);
    assertThat(second.stepsUsed()).isEqualTo(first.stepsUsed());
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      value = {
        "local function f() return 1 + f() end f() | user_script:1: stack overflow",
        "local f f = function() return pcall(f) end return select('#', f()) > 100, select(-1, f()) | C stack overflow",
        "local t = setmetatable({}, {}) getmetatable(t).__index = function(t, k) return t[k + 1] end return t[1] | user_script:1: C stack overflow",
        "local t = setmetatable({}, {}) getmetatable(t).__index = t return t.x | user_script:1: loop in gettable",
        "local function f() string.gsub('a', 'a', f) end f() | C stack overflow",
        "local function f() table.sort({1, 2}, f) end f() | C stack overflow",
        "return unpack({}, 1, 1000000) | user_script:1: too many results to unpack",
        "return string.byte(string.rep('x', 10000), 1, -1) | user_script:1: stack overflow (string slice too long)",
        "table.sort({1, 2, 3, 4, 5}, function() return true end) | user_script:1: invalid order function for sorting",
        "return string.rep('a', 300):find(string.rep('a?', 300)) | user_script:1: pattern too complex",
        "return loadstring('return ' .. string.rep('(', 1000) .. '1') | chunk has too many syntax levels",
        "return loadstring('return ' .. string.rep('a .. ', 1000) .. '1') | chunk has too many syntax levels",
        "return loadstring('return f(' .. string.rep('1, ', 1000) .. '1)') | function or expression too complex",
        "return loadstring('\\27Lua') | unexpected symbol near 'char(27)'",
      })
  void exceededLimitRaisesLuaError(String script, String message) {
    assertThat(Scripts.run(script)).endsWith(message);
  }

  @Test
  void leftAssociativeChainsHaveNoDepthLimit() {
    int count = 100_000;
    String prefix =
        "local a = setmetatable({}, {}) getmetatable(a).__index = function() return a end"
            + " getmetatable(a).__call = function() return a end local n = 1 return ";

    assertThat(Scripts.run("return 1" + " + 1".repeat(count))).isEqualTo("100001");
    assertThat(Scripts.run(prefix + "n" + " + n".repeat(count))).isEqualTo("100001");
    assertThat(Scripts.run(prefix + "n" + " and n".repeat(count))).isEqualTo("1");
    assertThat(Scripts.run(prefix + "a" + ".b".repeat(count) + " == a")).isEqualTo("true");
    assertThat(Scripts.run(prefix + "a" + "()".repeat(count) + " == a")).isEqualTo("true");
    assertThat(Scripts.run(prefix + "n" + " == n".repeat(count))).isEqualTo("false");
  }

  /** Repeated concatenation allocates far more garbage than the budget allows to be live. */
  @Test
  void garbageDoesNotCountAgainstMemoryLimit() {
    String script = "local s = '' for i = 1, 50000 do s = s .. 'xy' end return #s";

    assertThat(Scripts.run(script, new Budget(1_000_000_000, 4 << 20))).isEqualTo("100000");
  }
}
