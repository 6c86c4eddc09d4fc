package io.flotilla.node.commands;

import io.flotilla.node.metrics.DurationHistogram;
import io.flotilla.node.metrics.LatencyEvent;
import io.flotilla.node.metrics.LatencyEvents;
import io.flotilla.node.metrics.LatencyEvents.History;
import io.flotilla.node.metrics.LatencyEvents.Sample;
import io.flotilla.node.session.BoundCommand;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Encodes a node's latency events and histograms, and merges those of several nodes. */
final class LatencyAnswers {
  private LatencyAnswers() {}

  static byte[] encode(History history) {
    ByteSink sink = new ByteSink(64).block(Ascii.bytes(history.event().eventName()));
    sink.signed(history.worstMillis());
    history.samples().forEach(each -> sink.signed(each.unixSeconds()).signed(each.millis()));
    return sink.toByteArray();
  }

  static byte[] encode(BoundCommand entry) {
    ByteSink sink = new ByteSink(64).block(Ascii.bytes(entry.command().fullName()));
    for (int i = 0; i < DurationHistogram.BUCKETS; i++) {
      sink.varint(entry.durations().count(i));
    }
    return sink.toByteArray();
  }

  /** Keeps the worst sample of each event and second. */
  static List<History> histories(List<List<byte[]>> answers) {
    Map<String, List<ByteSource>> byEvent = byName(answers);
    List<History> histories = new ArrayList<>();
    for (LatencyEvent event : LatencyEvent.values()) {
      Map<Long, Long> bySecond = new TreeMap<>();
      long worstMillis = 0;
      for (ByteSource source : byEvent.getOrDefault(event.eventName(), List.of())) {
        worstMillis = Math.max(worstMillis, source.signed());
        while (source.remaining() > 0) {
          bySecond.merge(source.signed(), source.signed(), Math::max);
        }
      }
      List<Sample> samples =
          bySecond.entrySet().stream()
              .skip(Math.max(0, bySecond.size() - LatencyEvents.MAX_SAMPLES))
              .map(each -> new Sample(each.getKey(), each.getValue()))
              .toList();
      if (!samples.isEmpty()) {
        histories.add(new History(event, samples, worstMillis));
      }
    }
    return histories;
  }

  /** Returns each command's calls per bucket. */
  static Map<String, long[]> histograms(List<List<byte[]>> answers) {
    Map<String, long[]> histograms = new LinkedHashMap<>();
    byName(answers)
        .forEach((name, sources) -> {
          long[] calls = new long[DurationHistogram.BUCKETS];
          sources.forEach(source -> Arrays.setAll(calls, i -> calls[i] + source.varint()));
          histograms.put(name, calls);
        });
    return histograms;
  }

  private static Map<String, List<ByteSource>> byName(List<List<byte[]>> answers) {
    Map<String, List<ByteSource>> groups = new LinkedHashMap<>();
    for (List<byte[]> answer : answers) {
      for (byte[] element : answer) {
        ByteSource source = new ByteSource(element);
        groups.computeIfAbsent(Ascii.text(source.block()), name -> new ArrayList<>()).add(source);
      }
    }
    return groups;
  }
}
