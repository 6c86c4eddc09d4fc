package io.flotilla.node.shard;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.flotilla.statemachine.scripting.functions.FunctionLibrary;
import io.flotilla.statemachine.scripting.functions.LibrarySet;
import java.util.List;
import org.junit.jupiter.api.Test;

final class CompiledLibrariesTest {
  @Test
  void onlyEqualSourcesShareTheirCode() {
    FunctionLibrary first = CompiledLibraries.of(source("one"));

    assertThat(CompiledLibraries.of(source("one"))).isSameAs(first);
    assertThat(CompiledLibraries.of(source("two")).functions())
        .singleElement()
        .matches(function -> function.name().equals("two"));
  }

  @Test
  void equalSourcesShareTheirSet() {
    LibrarySet first = CompiledLibraries.setOf(List.of(source("one")));

    assertThat(CompiledLibraries.setOf(List.of(source("one")))).isSameAs(first);
    assertThat(CompiledLibraries.setOf(List.of(source("two"))).texts())
        .containsExactly(source("two"));
  }

  private static ByteString source(String function) {
    return ByteString.copyFromUtf8(
        "#!lua name=shared\nredis.register_function('" + function + "', function() end)");
  }
}
