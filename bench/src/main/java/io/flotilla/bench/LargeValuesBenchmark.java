package io.flotilla.bench;

import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.FlotillaTarget;
import io.flotilla.bench.server.ProcessStats;
import io.flotilla.bench.server.RedisTarget;
import io.flotilla.bench.server.Target;
import io.flotilla.bench.server.Workspace;
import io.flotilla.statemachine.bytes.Ascii;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** Measures the largest values, and the memory that entry buffers use on an empty node. */
@Command(
    name = "large",
    description =
        "Compare SET and GET of 100 MB and 512 MB with redis-server, and measure the"
            + " memory of an empty node with 1 to 64 shards.")
final class LargeValuesBenchmark implements Callable<Integer> {
  private static final int MIB = 1 << 20;

  @Mixin private Options options = new Options();

  @Override
  public Integer call() throws IOException {
    Report report = new Report("large", options.flags());
    try (Workspace workspace = new Workspace()) {
      try (FlotillaTarget ours = FlotillaTarget.start(workspace, 1)) {
        values(ours, report);
      }
      try (RedisTarget theirs = RedisTarget.aofAlways(workspace)) {
        values(theirs, report);
      }
    }
    for (int shards : options.quick() ? List.of(1) : List.of(1, 3, 16, 64)) {
      try (Workspace workspace = new Workspace();
          FlotillaTarget empty = FlotillaTarget.start(workspace, shards)) {
        report.addResult(empty.name(), "empty_resident_mebibytes", residentMebibytes(empty));
      }
    }
    report.write(options.results());
    return 0;
  }

  private static double residentMebibytes(Target target) {
    return (double)
            target.processes().stream().mapToLong(ProcessStats::residentBytes).max().orElseThrow()
        / MIB;
  }

  private void values(Target target, Report report) throws IOException {
    byte[] chunk = new byte[MIB];
    new Random(1).nextBytes(chunk);
    for (int mebibytes : options.quick() ? List.of(10) : List.of(100, 512)) {
      try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), target.port())) {
        socket.setSoTimeout(120_000);
        OutputStream out = socket.getOutputStream();
        InputStream in = new BufferedInputStream(socket.getInputStream());
        long begin = System.nanoTime();
        out.write(Ascii.bytes("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$" + mebibytes * MIB + "\r\n"));
        for (int i = 0; i < mebibytes; i++) {
          out.write(chunk);
        }
        out.write(Ascii.bytes("\r\n"));
        expect(in, Ascii.bytes("+OK\r\n"));
        long set = System.nanoTime();
        out.write(Ascii.bytes("GET k\r\n"));
        expect(in, Ascii.bytes("$" + mebibytes * MIB + "\r\n"));
        for (int i = 0; i < mebibytes; i++) {
          expect(in, chunk);
        }
        report.addResult(
            target.name(), "get_" + mebibytes + "_seconds", (System.nanoTime() - set) / 1e9);
        report.addResult(target.name(), "set_" + mebibytes + "_seconds", (set - begin) / 1e9);
        report.addResult(
            target.name(), "after_" + mebibytes + "_resident_mebibytes", residentMebibytes(target));
      }
    }
  }

  private static void expect(InputStream in, byte[] expected) throws IOException {
    byte[] read = in.readNBytes(expected.length);
    if (!Arrays.equals(read, expected)) {
      throw new BenchException(
          "unexpected reply: "
              + (read.length < MIB
                  ? Ascii.text(read) + Ascii.text(in.readNBytes(in.available()))
                  : "value differs"));
    }
  }
}
