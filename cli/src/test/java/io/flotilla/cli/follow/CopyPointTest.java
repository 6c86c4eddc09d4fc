package io.flotilla.cli.follow;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.flotilla.proto.follow.KeyName;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

final class CopyPointTest implements CopyPoint.Recorder {
  private static final KeyName LARGE = KeyCopier.key(0, ByteString.copyFromUtf8("large"));

  private final List<String> reports = new ArrayList<>();
  private final CopyPoint point = new CopyPoint(this);

  @Override
  public void recordScan() {
    reports.add("scan");
  }

  @Override
  public void recordPoint(long millis, long problems) {
    reports.add("" + millis);
  }

  @Test
  void roundBeforeAGapDoesNotEndItsScan() throws IOException {
    point.roundCompleted(100, Set.of());
    point.scanIsNeeded();
    point.reportIfDue(0);
    assertThat(reports).containsExactly("scan");

    point.roundCompleted(200, Set.of());
    point.reportIfDue(0);
    assertThat(reports).containsExactly("scan", "200");
  }

  @Test
  void postponedKeyHoldsThePointAtItsLastCopy() throws IOException {
    point.scanIsNeeded();
    point.roundCompleted(100, Set.of());
    point.roundCompleted(200, Set.of(LARGE));
    point.roundCompleted(300, Set.of(LARGE));
    point.reportIfDue(0);

    assertThat(reports).containsExactly("scan", "100");
  }
}
