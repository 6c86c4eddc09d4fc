package io.flotilla.node.descriptors;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class DescriptorPlanTest {
  private static DescriptorPlan plan(long limit, int nodes, int replicas) {
    return new DescriptorPlan(limit, 10_000, 9, nodes, replicas);
  }

  @ParameterizedTest
  @CsvSource({"1024,3,4", "4096,3,4", "11024,9,16", "65536,3,4", "65536,1000,1000", "1048576,3,4"})
  void fullListenersLeaveFilesForStorageAndLinks(long limit, int nodes, int replicas) {
    DescriptorPlan plan = plan(limit, nodes, replicas);
    long sockets = (long) plan.clientSockets() + plan.httpSockets() + 3L * plan.nodePortSockets();

    assertThat(limit - sockets).isGreaterThan(400 + 8L * replicas + 8L * nodes);
    assertThat(plan.clientSockets()).isGreaterThan(plan.maxClients());
  }

  @Test
  void smallClusterKeepsItsClientsWithAThousandMoreFiles() {
    assertThat(plan(11_024, 3, 4).maxClients()).isGreaterThanOrEqualTo(10_000);
  }

  @ParameterizedTest
  @CsvSource({"10000,3,4", "10000,100,300", "60000,3,4", "1000000,1000,1000"})
  void neededFilesAllowTheClients(int clients, int nodes, int replicas) {
    long needed = plan(1024, nodes, replicas).neededFiles(clients);

    assertThat(plan(needed, nodes, replicas).maxClients()).isEqualTo(clients);
  }

  @Test
  void largerClusterLeavesFewerClientsUntilARestart() {
    Descriptors descriptors = new Descriptors(plan(4096, 3, 4));
    int before = descriptors.plan().maxClients();

    descriptors.cover(3, 14);
    descriptors.cover(3, 4);

    assertThat(descriptors.plan().maxClients()).isEqualTo(before - 80);
  }

  @Test
  void tinyLimitStillAdmitsSomeClients() {
    assertThat(plan(256, 3, 4).maxClients()).isEqualTo(32);
  }
}
