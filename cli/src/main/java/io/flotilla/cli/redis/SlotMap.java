package io.flotilla.cli.redis;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.google.protobuf.ByteString;
import io.flotilla.cli.client.HostPort;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** The masters of a Redis Cluster and their slots, from CLUSTER NODES. */
final class SlotMap {
  static final int SLOTS = 16_384;
  private static final int CRC16_POLYNOMIAL = 0x1021;
  private static final int[] CRC16_OF_BYTE = IntStream.range(0, 256).map(SlotMap::crc16).toArray();
  private static final int FIRST_SLOT_COLUMN = 8;

  private final @Nullable HostPort[] owners = new HostPort[SLOTS];
  private final List<HostPort> masters = new ArrayList<>();

  /** The address to use for each node, by its IP address and port. */
  private final Map<HostPort, HostPort> nodes = new LinkedHashMap<>();

  /** Parses the reply of the node at this address. */
  SlotMap(HostPort replier, String clusterNodes) throws IOException {
    try {
      clusterNodes.lines().forEach(line -> add(replier, line.split(" ", -1)));
    } catch (NumberFormatException | IndexOutOfBoundsException e) {
      throw RespReader.malformed();
    }
  }

  private void add(HostPort replier, String[] columns) {
    List<String> flags = List.of(columns[2].split(",", -1));
    boolean hasSlots = columns.length > FIRST_SLOT_COLUMN;
    if (!hasSlots && !Collections.disjoint(flags, List.of("fail", "handshake", "noaddr"))) {
      return;
    }
    String[] names = columns[1].split("[@,]", -1); // ip:port@bus[,hostname]
    HostPort announced = address(names[0], replier);
    boolean hasHostname = names.length > 2 && !names[2].isEmpty();
    HostPort address = hasHostname ? new HostPort(names[2], announced.port()) : announced;
    nodes.put(announced, address);
    if (flags.contains("master")) {
      masters.add(address);
    }
    for (int i = FIRST_SLOT_COLUMN; i < columns.length; i++) {
      if (!columns[i].startsWith("[")) { // Brackets mark a slot that is moving.
        String[] range = columns[i].split("-", 2);
        Arrays.fill(
            owners,
            Integer.parseInt(range[0]),
            Integer.parseInt(range[range.length - 1]) + 1,
            address);
      }
    }
  }

  /** Redis omits the brackets of an IPv6 address, and the host if it is the replier's. */
  private static HostPort address(String text, HostPort replier) {
    int colon = text.lastIndexOf(':');
    return new HostPort(
        colon == 0 ? replier.host() : text.substring(0, colon),
        Integer.parseInt(text.substring(colon + 1)));
  }

  /** Returns the node that a MOVED or ASK error names. */
  HostPort redirection(String error, HostPort replier) {
    HostPort named = address(error.substring(error.lastIndexOf(' ') + 1), replier);
    return nodes.getOrDefault(named, named);
  }

  List<HostPort> masters() {
    return masters;
  }

  Collection<HostPort> nodes() {
    return nodes.values();
  }

  /** The master of each slot. */
  List<@Nullable HostPort> owners() {
    return Arrays.<@Nullable HostPort>asList(owners);
  }

  HostPort owner(ByteString key) throws IOException {
    HostPort owner = owners[slot(key)];
    if (owner == null) {
      throw new IOException("slot " + slot(key) + " of the source has no master");
    }
    return owner;
  }

  static int slot(ByteString key) {
    String text = key.toString(ISO_8859_1);
    int open = text.indexOf('{');
    int close = text.indexOf('}', open + 1);
    String hashed = open >= 0 && close > open + 1 ? text.substring(open + 1, close) : text;
    int crc = 0;
    for (int i = 0; i < hashed.length(); i++) {
      crc = (crc << Byte.SIZE) ^ CRC16_OF_BYTE[((crc >> Byte.SIZE) ^ hashed.charAt(i)) & 0xff];
    }
    return crc & (SLOTS - 1);
  }

  private static int crc16(int oneByte) {
    int crc = oneByte << Byte.SIZE;
    for (int bit = 0; bit < Byte.SIZE; bit++) {
      crc = (crc << 1) ^ (((crc >> 15) & 1) * CRC16_POLYNOMIAL);
    }
    return crc;
  }
}
