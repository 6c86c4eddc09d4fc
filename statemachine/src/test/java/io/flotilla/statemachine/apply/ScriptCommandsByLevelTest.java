package io.flotilla.statemachine.apply;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.transcripts.Notation;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the calls from scripts whose replies change at feature level 3. */
final class ScriptCommandsByLevelTest {
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          'cluster','keyslot','a' | 15495
          'lastsave' | 1700000000
          'wait',1,0 | 0
          'wait',1,-1 | -"ERR timeout is negative"
          'pubsub','numpat' | 0
          'command','getkeys','mset','a',1,'b',2 | ["a", "b"]
          'command','getkeys','get' | -"ERR Invalid number of arguments specified for command"
          'sort','s','by','nosort' | ["10", "9", "a", "b", "c"]
          'sort_ro','s','by','nosort','desc','limit',1,2 | ["b", "a"]
          'sort','s','alpha','get','#','limit',0,1 | ["10"]
          'geopos','s'..redis.call('geoadd','s1',2,2,'a'),'a' | [["2.0000025629997253", "2.000000185646549"]]
          'echo',type(rawget(_G,'os')) | "table"
          'echo',cjson.encode(setmetatable({},{__is_cjson_array=true})) | "[]"
          'echo',type(cjson.decode_array_with_array_mt) | "function"
          """)
  void repliesAsRedisFromLevel3Only(String call, String expected) {
    assertThat(run(FeatureLevel.REDIS_8, call)).isEqualTo(expected);
    assertThat(run(2, call)).isNotEqualTo(expected);
  }

  private static String run(int level, String call) {
    BudgetedShard shard = BudgetedShard.atLevel(level);
    shard.run("SADD s c a b 10 9");
    byte[][] eval = BudgetedShard.argv("EVAL return(redis.pcall(" + call + ")) 1 s");
    return Notation.inline(shard.run(EntryBudget.UNLIMITED, eval));
  }
}
