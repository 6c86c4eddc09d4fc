package io.flotilla.bench.jmh;

import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import java.util.concurrent.TimeUnit;
import org.openjdk.jmh.annotations.Benchmark;
import org.openjdk.jmh.annotations.BenchmarkMode;
import org.openjdk.jmh.annotations.Mode;
import org.openjdk.jmh.annotations.OutputTimeUnit;
import org.openjdk.jmh.annotations.Scope;
import org.openjdk.jmh.annotations.State;

/**
 * Benchmarks the two hashes computed for every key: CRC16 for the slot, and SipHash within the
 * slot.
 */
@State(Scope.Thread)
@BenchmarkMode(Mode.AverageTime)
@OutputTimeUnit(TimeUnit.NANOSECONDS)
public class Hashing {
  private final byte[][] keys = SetWorkload.keys(1024);
  private final SipHash hash = new SipHash(3, 4);
  private int next;

  private byte[] key() {
    next = (next + 1) % keys.length;
    return keys[next];
  }

  /** Computes the slot of a key of about nine bytes. */
  @Benchmark
  public int slot() {
    return HashSlot.of(key());
  }

  /** Computes the SipHash of the same keys. */
  @Benchmark
  public long sipHash() {
    return hash.hash(key());
  }
}
