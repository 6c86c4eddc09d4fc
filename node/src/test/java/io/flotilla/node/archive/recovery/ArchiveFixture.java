package io.flotilla.node.archive.recovery;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/** Gives each test an empty archive, a cluster that writes it, and a reader. */
abstract class ArchiveFixture {
  ArchivedCluster cluster;
  Recoveries archive;

  @BeforeEach
  void createArchive(@TempDir Path temporary) throws IOException {
    cluster = new ArchivedCluster(temporary.resolve("archive"), "cluster1");
    archive = new Recoveries(cluster.directory, temporary);
  }

  /** Sets the key {b}k at this many seconds to that number, and uploads. Returns b's segment. */
  String writeAt(int seconds) throws IOException {
    cluster.at(seconds);
    cluster.b.run("SET {b}k " + seconds);
    cluster.upload(cluster.c);
    cluster.upload(cluster.a);
    return cluster.upload(cluster.b);
  }
}
