package io.flotilla.node.archive.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.archive.store.ArchiveStore.StoredObject;
import io.flotilla.testing.TestSeed;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The behavior that every store has. */
abstract class ArchiveStoreContract {
  static final byte[] CONTENT = {1, 2, 3};

  /** Returns the current test's store, which starts empty. */
  abstract ArchiveStore store();

  @ParameterizedTest
  @ValueSource(ints = {0, 1, (16 << 20) + 1})
  void objectIsReadAsWritten(int length) throws IOException {
    byte[] content = new byte[length];
    new Random(TestSeed.get()).nextBytes(content);

    store().put("c/base/20261229T140159.000Z/group.000000", content);

    assertThat(store().get("c/base/20261229T140159.000Z/group.000000")).isEqualTo(content);
  }

  @Test
  void putReplacesAnObject() throws IOException {
    store().put("c/a", new byte[100]);
    store().put("c/a", CONTENT);

    assertThat(store().get("c/a")).isEqualTo(CONTENT);
    assertThat(store().list("c/"))
        .singleElement()
        .satisfies(object -> {
          assertThat(object.bytes()).isEqualTo(CONTENT.length);
          assertThat(Duration.between(Instant.ofEpochMilli(object.modifiedMillis()), Instant.now()))
              .isBetween(Duration.ofMinutes(-5), Duration.ofMinutes(5));
        });
  }

  @Test
  void missingObjectIsNamed() {
    assertThatThrownBy(() -> store().get("c/log/g/1"))
        .isInstanceOf(MissingObjectException.class)
        .hasMessageContaining("c/log/g/1");
  }

  @Test
  void listingsAreSortedAndStayBelowTheirPrefix() throws IOException {
    for (String key : List.of("c/log/g/2", "c/log/g/1", "c/log/g-2/1", "c/log/x", "cc/log/g/1")) {
      store().put(key, CONTENT);
    }

    assertThat(keys("c/")).containsExactly("c/log/g-2/1", "c/log/g/1", "c/log/g/2", "c/log/x");
    assertThat(keys("c/log/g/")).containsExactly("c/log/g/1", "c/log/g/2");
    assertThat(store().children("")).containsExactly("c", "cc");
    assertThat(store().children("c/log/")).containsExactly("g", "g-2", "x");
    assertThat(keys("absent/")).isEmpty();
    assertThat(store().children("c/absent/")).isEmpty();
  }

  @Test
  void longListingsAreComplete() throws IOException {
    List<String> names = IntStream.range(10, 22).mapToObj(Integer::toString).toList();
    for (String name : names) {
      store().put("c/" + name + "/a", CONTENT);
    }

    assertThat(keys("c/")).isEqualTo(names.stream().map(name -> "c/" + name + "/a").toList());
    assertThat(store().children("c/")).isEqualTo(names);
  }

  @Test
  void listingCanBeginAfterAKeyAndEndEarly() throws IOException {
    for (String key : List.of("c/a/9", "c/b/1", "c/b/2", "c/c/1", "c/c/2")) {
      store().put(key, CONTENT);
    }

    assertThat(store().listAfter("c/", "c/b/1", 2))
        .map(StoredObject::key)
        .containsExactly("c/b/2", "c/c/1");
  }

  @Test
  void deleteIsIdempotentAndAffectsOneObject() throws IOException {
    store().put("c/log/1", CONTENT);
    store().put("c/log/10", CONTENT);

    store().delete("c/log/1");
    store().delete("c/log/1");
    store().delete("c/absent/1");

    assertThat(keys("c/")).containsExactly("c/log/10");
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "/c/a", "../a", "c/../../a", "c//a", "c/", "c/.tmp/a"})
  void keyCannotLeaveTheArchive(String key) {
    assertThatIllegalArgumentException().isThrownBy(() -> store().put(key, CONTENT));
    assertThatIllegalArgumentException().isThrownBy(() -> store().get(key));
    assertThatIllegalArgumentException().isThrownBy(() -> store().delete(key));
    assertThatIllegalArgumentException().isThrownBy(() -> store().list(key + "/"));
  }

  List<String> keys(String prefix) throws IOException {
    return store().list(prefix).stream().map(StoredObject::key).toList();
  }
}
