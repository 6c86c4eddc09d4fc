package io.flotilla.node.rdbimport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.flotilla.proto.admin.ImportBegin;
import io.flotilla.proto.admin.ImportDeadlines;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.expiry.Expirable;
import org.junit.jupiter.api.Test;

/** Restoring an old backup of sessions must be able to preserve their remaining TTLs. */
final class ImportFilterTest {
  private static final long WRITTEN = 1_000_000;
  private static final long NOW = 1_500_000;

  private static ImportFilter filter(ImportDeadlines ttlMode) {
    return new ImportFilter(
        ImportBegin.newBuilder().setDeadlines(ttlMode).setMomentMillis(NOW).build());
  }

  @Test
  void shiftPreservesRemainingTtl() {
    ImportFilter shift = filter(ImportDeadlines.IMPORT_DEADLINES_SHIFT);
    assertThatThrownBy(() -> shift.adjustExpiry(WRITTEN + 7))
        .hasMessageContaining("when it was written");
    shift.onAuxField("ctime", Ascii.bytes("1000"));
    assertThat(shift.adjustExpiry(WRITTEN + 7)).isEqualTo(NOW + 7);
    shift.onAuxField("flotilla-cut-millis", Ascii.bytes("" + (WRITTEN + 500)));
    shift.onAuxField("ctime", Ascii.bytes("1000"));
    assertThat(shift.adjustExpiry(WRITTEN + 507)).as("to the millisecond").isEqualTo(NOW + 7);
    assertThat(shift.adjustExpiry(Expirable.NEVER)).isEqualTo(Expirable.NEVER);
    assertThat(filter(ImportDeadlines.IMPORT_DEADLINES_DROP).adjustExpiry(7))
        .isEqualTo(Expirable.NEVER);
    assertThat(filter(ImportDeadlines.IMPORT_DEADLINES_UNSPECIFIED).adjustExpiry(7)).isEqualTo(7);
  }

  @Test
  void hashFieldTtlsAreAdjustedLikeKeyTtls() {
    HashValue hash = HashValue.empty(new SipHash(1, 2));
    for (String field : new String[] {"a", "b"}) {
      boolean unused = hash.set(Ascii.bytes(field), Ascii.bytes("v"), EncodingLimits.DEFAULT);
    }
    hash.expireAt(Ascii.bytes("a"), WRITTEN + 7);
    ImportFilter shift = filter(ImportDeadlines.IMPORT_DEADLINES_SHIFT);
    shift.onAuxField("ctime", Ascii.bytes("1000"));
    shift.adjustFieldExpiries(hash);
    assertThat(hash.expiresAtMillis(Ascii.bytes("a"))).isEqualTo(NOW + 7);
    assertThat(hash.expiresAtMillis(Ascii.bytes("b"))).isEqualTo(Expirable.NEVER);
    filter(ImportDeadlines.IMPORT_DEADLINES_DROP).adjustFieldExpiries(hash);
    assertThat(hash.expiringFields()).isZero();
  }

  @Test
  void keyIsImportedIfAnyPatternMatches() {
    ImportFilter some =
        new ImportFilter(
            ImportBegin.newBuilder()
                .addMatching(ByteString.copyFromUtf8("user:1?"))
                .addMatching(ByteString.copyFromUtf8("cart:*"))
                .build());
    assertThat(some.matches(Ascii.bytes("user:17"))).isTrue();
    assertThat(some.matches(Ascii.bytes("cart:"))).isTrue();
    assertThat(some.matches(Ascii.bytes("user:2"))).isFalse();
    assertThat(filter(ImportDeadlines.IMPORT_DEADLINES_UNSPECIFIED).matches(Ascii.bytes("any")))
        .isTrue();
  }
}
