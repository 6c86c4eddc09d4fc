package io.flotilla.cli.follow;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.flotilla.proto.follow.KeyPage;
import java.io.IOException;
import java.util.List;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

final class ScanWindowTest {
  /** An endless scan whose pages have 500 keys in each of the slots 15495 and 3300. */
  private static KeyPage page(String cursor) {
    KeyPage.Builder page = KeyPage.newBuilder().setCursor(cursor + "+");
    for (int i = 0; i < 1_000; i++) {
      page.addNames(ByteString.copyFromUtf8((i % 2 == 0 ? "{a}" : "{b}") + cursor + i));
    }
    return page.build();
  }

  @Test
  void groupsAlternateBetweenDistantSlots() throws IOException {
    ScanWindow window =
        ScanWindow.read(ScanWindowTest::page, "", ScanWindow.MAX_DATA_BYTES / 2_500.0, () -> true);

    assertThat(window.cursor()).isEqualTo("+++");
    assertThat(window.remaining().stream().flatMap(List::stream).distinct()).hasSize(3_000);
    assertThat(window.remaining())
        .map(ScanWindowTest::tags)
        .containsExactly("b", "b", "a", "b", "a", "a");
  }

  private static String tags(List<ByteString> group) {
    return group.stream()
        .map(name -> name.substring(1, 2).toStringUtf8())
        .distinct()
        .collect(Collectors.joining());
  }

  @Test
  void longNamesEndTheWindow() throws IOException {
    ByteString name = ByteString.copyFrom(new byte[(int) (ScanWindow.MAX_NAME_BYTES / 3)]);
    ScanWindow.Pages pages =
        cursor -> KeyPage.newBuilder().setCursor(cursor + "+").addNames(name).build();

    assertThat(ScanWindow.read(pages, "", 100, () -> true).cursor()).isEqualTo("+++");
  }

  @Test
  void withoutTimeItHasOnePage() throws IOException {
    assertThat(ScanWindow.read(ScanWindowTest::page, "", 4_000, () -> false).cursor())
        .isEqualTo("+");
  }

  @Test
  void emptyPageHasAGroupThatAdvancesTheCursor() throws IOException {
    ScanWindow window = ScanWindow.read(cursor -> KeyPage.getDefaultInstance(), "", 0, () -> true);

    assertThat(window.remaining()).isEqualTo(List.of(List.of()));
    assertThat(window.completeGroup()).isTrue();
  }
}
