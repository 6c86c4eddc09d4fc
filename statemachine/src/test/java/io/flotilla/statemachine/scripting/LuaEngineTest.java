package io.flotilla.statemachine.scripting;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests the language with small scripts, each covering one feature of the compiler or interpreter.
 */
final class LuaEngineTest {
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      value = {
        "return 1 + 2 * 3, 7 % -3, 2 ^ 0.5, -2 ^ 2 | 7, -2, 1.4142135623731, -4",
        "local a, b = 5, 'x' return b .. a .. 1.5 .. -0.1 | x51.5-0.1",
        "local x = false or nil and 3 or 7 return x, not x, x == 7, 1 < 2, 2 <= 1 | 7, false, true, true, false",
        "local s = 0 for i = 10, 1, -3 do s = s * 10 + i end return s | 10741",
        "local s = '' for k, v in pairs({a = 1, 3, 4}) do s = s .. k .. v end return s | 1324a1",
        "local i = 0 repeat local j = i i = i + 1 until j >= 5 return i | 6",
        "local i = 0 while true do i = i + 1 if i > 7 then break end end return i | 8",
        "local a, b = 1, 2 a, b = b, a return a, b | 2, 1",
        "local i, t = 1, {} i, t[i] = i + 1, 20 return i, t[1], t[2] | 2, 20, nil",
        "local function f(n) if n < 2 then return n end return f(n - 1) + f(n - 2) end return f(15) | 610",
        "local function f(n) if n == 0 then return 'deep' end return f(n - 1) end return f(50000) | deep",
        "local function f(...) return select('#', ...), ... end return f(nil, 2, nil) | 3, nil, 2, nil",
        "local function f(...) return arg.n, arg[2] end return f(5, 6) | 2, 6",
        "local f = {} for i = 1, 3 do f[i] = function() i = i + 1 return i end end return f[1](), f[1](), f[2]() | 2, 3, 3",
        "local a = 1 local function f() a = 10 return 1 end return a + f() | 11",
        "local t = setmetatable({}, {__index = function(t, k) return k .. '!' end}) return t.x, rawget(t, 'x') | x!, nil",
        "local m = {__add = function(a, b) return 'sum' end} return setmetatable({}, m) + 1 | sum",
        "local c = coroutine.wrap(function(a) local b = coroutine.yield(a + 1) return b * 2 end) return c(1), c(10) | 2, 20",
        "return pcall(function() error({}) end) == false, select(2, pcall(error, 'x')) | true, x",
        "return loadstring('return 5')() | 5",
        "return tostring(1e15), 2^53, 100 * 1.1, 1 / 3, -1 / 0 | 1e+15, 9.007199254741e+15, 110, 0.33333333333333, -inf",
      })
  void scriptReturnsExpectedValues(String script, String results) {
    assertThat(Scripts.run(script)).isEqualTo(results);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      value = {
        "x = | user_script:1: unexpected symbol near '<eof>'",
        "foo() | user_script:1: Script attempted to access nonexistent global variable 'foo'",
        "x = 1 | user_script:1: Attempt to modify a readonly table",
        "local a a.b = 1 | user_script:1: attempt to index local 'a' (a nil value)",
        "local a = {} a.b.c = 1 | user_script:1: attempt to index field 'b' (a nil value)",
        "local a = {} a:c(1) | user_script:1: attempt to call method 'c' (a nil value)",
        "local a = 'x' return a + 1 | user_script:1: attempt to perform arithmetic on local 'a' (a string value)",
        "return nil > 1 | user_script:1: attempt to compare number with nil",
        "return {} .. 1 | user_script:1: attempt to concatenate a table value",
        "return math.floor({}) | user_script:1: bad argument #1 to 'floor' (number expected, got table)",
        "local function f() return 1 + f() end f() | user_script:1: stack overflow",
      })
  void scriptFailsWithLuaErrorMessage(String script, String message) {
    assertThat(Scripts.run(script)).isEqualTo("error: " + message);
  }
}
