package io.flotilla.statemachine.datatypes;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.SipHash;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import org.junit.jupiter.api.Test;

/** Compares a set with a {@code LinkedHashSet} in all three encodings and across conversions. */
class SetValueTest {
  private static final SipHash HASH = new SipHash(5, 6);
  private static final EncodingLimits LIMITS = EncodingLimits.DEFAULT;

  private static List<String> members(SetValue set) {
    List<String> members = new ArrayList<>();
    set.forEach(member -> members.add(Ascii.text(member)));
    return members;
  }

  private static byte[] member(Random random, int kind, int distinct) {
    return switch (kind) {
      case 0 -> Ascii.bytes(Integer.toString(random.nextInt(distinct) - distinct / 2));
      case 1 ->
          Ascii.bytes(Long.toString((random.nextInt(distinct) - distinct / 2L) * 10_000_000_019L));
      case 2 -> Elements.among(random, distinct);
      default -> Elements.any(random);
    };
  }

  @Property(tries = 300)
  void setMatchesModel(@ForAll long seed) {
    Random random = new Random(seed);
    SetValue set = SetValue.empty(HASH, SetValue.Form.INTEGERS);
    Set<String> model = new LinkedHashSet<>();
    int distinct = 1 + random.nextInt(random.nextBoolean() ? 60 : 1200);
    int firstMixedStep = random.nextInt(400);
    int kind = random.nextInt(2);
    for (int step = 0; step < 500; step++) {
      if (step >= firstMixedStep) {
        kind = random.nextInt(4);
      }
      byte[] member = member(random, kind, distinct);
      String name = Ascii.text(member);
      if (random.nextInt(3) > 0) {
        assertThat(set.add(member, LIMITS)).isEqualTo(model.add(name));
      } else {
        assertThat(set.remove(member)).isEqualTo(model.remove(name));
      }
      byte[] probe = member(random, kind, distinct);
      assertThat(set.contains(probe)).isEqualTo(model.contains(Ascii.text(probe)));
      assertThat(set.size()).isEqualTo(model.size());
      set.validate();
    }
    List<String> order = members(set);
    assertThat(order).doesNotHaveDuplicates();
    assertThat(new HashSet<>(order)).isEqualTo(model);
    for (int rank = 0; rank < order.size(); rank += 7) {
      assertThat(Ascii.text(set.at(rank))).isEqualTo(order.get(rank));
    }
    SetValue restored = SetValue.empty(HASH, set.form());
    Elements.emitted(set.capture()).forEach(member -> restored.restore((byte[]) member));
    restored.validate();
    assertThat(members(restored)).isEqualTo(order);
    assertThat(restored.encoding()).isEqualTo(set.encoding());
  }

  @Test
  void integersAscendRegardlessOfWidth() {
    SetValue set = SetValue.empty(HASH, SetValue.Form.INTEGERS);
    for (String member :
        List.of("5", "-3", "70000", "9223372036854775807", "4", "-9223372036854775808")) {
      set.add(Ascii.bytes(member), LIMITS);
      set.validate();
    }
    assertThat(members(set))
        .containsExactly("-9223372036854775808", "-3", "4", "5", "70000", "9223372036854775807");
    assertThat(set.encoding()).isEqualTo("intset");
    set.add(Ascii.bytes("word"), LIMITS);
    assertThat(set.encoding()).isEqualTo("listpack");
    assertThat(members(set)).endsWith("70000", "9223372036854775807", "word");
  }

  @Test
  void setConvertsAtRedisLimits() {
    SetValue integers = SetValue.empty(HASH, SetValue.Form.INTEGERS);
    for (int i = 0; i < 512; i++) {
      integers.add(Ascii.bytes("" + i), LIMITS);
    }
    assertThat(integers.encoding()).isEqualTo("intset");
    SetValue copy = integers.copy();
    copy.add(Ascii.bytes("512"), LIMITS);
    assertThat(copy.encoding()).isEqualTo("hashtable");
    integers.add(Ascii.bytes("word"), LIMITS);
    assertThat(integers.encoding()).isEqualTo("hashtable");

    SetValue small = SetValue.empty(HASH, SetValue.Form.SMALL);
    for (int i = 0; i < 128; i++) {
      small.add(Ascii.bytes("m" + i), LIMITS);
    }
    assertThat(small.encoding()).isEqualTo("listpack");
    small.add(Ascii.bytes("m128"), LIMITS);
    assertThat(small.encoding()).isEqualTo("hashtable");

    SetValue longMember = SetValue.empty(HASH, SetValue.Form.SMALL);
    longMember.add(Ascii.bytes("x".repeat(65)), LIMITS);
    assertThat(longMember.encoding()).isEqualTo("hashtable");
  }

  @Test
  void addingAnExistingMemberCopiesNothing() {
    SetValue set = SetValue.empty(HASH, SetValue.Form.SMALL);
    for (int i = 0; i < 1000; i++) {
      set.add(Ascii.bytes("m" + i), LIMITS);
    }
    List<Long> copies = new ArrayList<>();
    Checkpoint unused = set.checkpoint(copies::add);

    assertThat(set.add(Ascii.bytes("m1"), LIMITS)).isFalse();
    assertThat(copies).isEmpty();
    assertThat(set.add(Ascii.bytes("new"), LIMITS)).isTrue();
    assertThat(copies).isNotEmpty();
  }

  /** Long members have leaves of their own, so the first write can add or remove a whole leaf. */
  @Property(tries = 20)
  void firstWriteAfterACopyLeavesItUnchanged(@ForAll long seed) {
    Random random = new Random(seed);
    SetValue set = SetValue.empty(HASH, SetValue.Form.SMALL);
    for (int step = 0; step < 400; step++) {
      SetValue copy = set.copy();
      List<String> before = members(copy);
      int number = random.nextInt(40);
      byte[] member = Ascii.bytes(number + "x".repeat(number % 4 == 0 ? 9000 : 300));

      if (!set.remove(member)) {
        set.add(member, LIMITS);
      }

      set.validate();
      copy.validate();
      assertThat(members(copy)).isEqualTo(before);
    }
  }

  @Property(tries = 50)
  void scanReturnsStableMembers(@ForAll long seed) {
    Random random = new Random(seed);
    SetValue set = SetValue.empty(HASH, SetValue.Form.SMALL);
    Set<String> stable = new TreeSet<>();
    for (int i = 0; i < 500; i++) {
      set.add(Ascii.bytes("stay:" + i), LIMITS);
      stable.add("stay:" + i);
    }
    Set<String> seen = new HashSet<>();
    long cursor = 0;
    do {
      cursor = set.scan(cursor, 1 + random.nextInt(30), member -> seen.add(Ascii.text(member)));
      for (int i = 0; i < random.nextInt(100); i++) {
        byte[] temporary = Ascii.bytes("pass:" + random.nextInt(2000));
        if (random.nextBoolean()) {
          set.add(temporary, LIMITS);
        } else {
          set.remove(temporary);
        }
      }
    } while (cursor != 0);
    assertThat(seen).containsAll(stable);
  }
}
