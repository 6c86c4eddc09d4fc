package io.flotilla.statemachine.scripting;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.scripting.values.Budget;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The expected texts are those of Redis 8.8 on x86. */
final class NanSignTest {

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          cmsgpack.unpack(string.char(202, 127, 192, 0, 0))      | nan
          cmsgpack.unpack(string.char(202, 255, 192, 0, 0))      | -nan
          cmsgpack.unpack(cmsgpack.pack(positive))               | nan
          cmsgpack.unpack(cmsgpack.pack(negative))               | -nan
          struct.unpack('>d', '\\127\\248\\0\\0\\0\\0\\0\\1') | nan
          struct.unpack('d', struct.pack('d', negative))         | -nan
          struct.unpack('f', struct.pack('f', negative))         | -nan
          struct.unpack('f', struct.pack('f', positive))         | nan
          cjson.decode('nan')                                    | nan
          tonumber(' -nan')                                      | -nan
          positive + 1                                           | nan
          1 - positive                                           | nan
          positive % 2                                           | nan
          positive * negative                                    | nan
          negative * positive                                    | -nan
          -positive                                              | -nan
          -negative                                              | nan
          math.abs(negative)                                     | nan
          math.floor(positive)                                   | nan
          math.sqrt(-1)                                          | -nan
          string.format('%f', positive)                          | nan
          """)
  void signIsAsInRedisFromItsFeatureLevel(String expression, String expected) {
    String script =
        "local positive, negative = tonumber('nan'), 0/0 return tostring((" + expression + "))";
    assertThat(run(script, FeatureLevel.SIGNED_NANS)).isEqualTo(expected);
    assertThat(run(script, FeatureLevel.SIGNED_NANS - 1)).isEqualTo("-nan");
  }

  private static String run(String script, int featureLevel) {
    return Scripts.run(script, new Budget(Scripts.STEPS, 1 << 20), featureLevel);
  }
}
