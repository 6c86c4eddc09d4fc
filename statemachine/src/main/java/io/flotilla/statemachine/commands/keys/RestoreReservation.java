package io.flotilla.statemachine.commands.keys;

import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.rdb.RestoreMeter;

/** Reserves the memory and the work of RESTORE while its payload is decoded. */
final class RestoreReservation implements RestoreMeter {
  /** Approximate overhead per stored element, in bytes. */
  private static final int STORED_BYTES = 8;

  /** Overhead of an array and its reference in a list, in bytes. */
  private static final int ARRAY_BYTES = 32;

  /** The steps for decoding and inserting one element. */
  private static final int INSERT_STEPS = 32;

  /** Packed elements take two bytes or more, and each is decoded and inserted. */
  private static final int PACKED_BYTES_PER_STEP = 2;

  /** A string value is only decompressed. */
  private static final int STRING_BYTES_PER_STEP = 5;

  private final Meter meter;
  private final int bytesPerStep;
  private long reservedBytes;

  RestoreReservation(Meter meter, boolean isString) {
    this.bytesPerStep = isString ? STRING_BYTES_PER_STEP : PACKED_BYTES_PER_STEP;
    this.meter = meter;
  }

  @Override
  public void stored(long bytes) {
    store(STORED_BYTES + bytes);
    meter.work(INSERT_STEPS + bytes / bytesPerStep);
  }

  @Override
  public void unpacked(long bytes) {
    meter.scratch(ARRAY_BYTES + bytes);
    meter.work(INSERT_STEPS);
  }

  @Override
  public void repeated(long bytes, boolean storedAgain) {
    store(storedAgain ? bytes : 0);
    meter.work(bytes / Meter.BYTES_PER_STEP);
  }

  @Override
  public void work(long steps) {
    meter.work(steps);
  }

  /** Reserves what the finished value takes beyond the estimate. */
  void complete(long footprint) {
    meter.store(footprint - reservedBytes);
  }

  private void store(long bytes) {
    meter.store(bytes);
    reservedBytes += bytes;
  }
}
