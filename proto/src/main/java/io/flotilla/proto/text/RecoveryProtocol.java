package io.flotilla.proto.text;

import com.google.protobuf.InvalidProtocolBufferException;
import io.flotilla.proto.recovery.RecoveryEvent;
import java.util.Base64;

/**
 * The exchange between the CLI and the node executable that reads an archive for it. The CLI writes
 * one length-delimited RecoveryRequest to standard input and keeps that open; the process exits
 * when it closes. Events are marked lines of standard output, because the JVM and the launcher also
 * print there.
 */
public final class RecoveryProtocol {
  /** The node executable's only argument. */
  public static final String FLAG = "--read-archive";

  private static final String PREFIX = "recovery-event ";

  private RecoveryProtocol() {}

  public static String encode(RecoveryEvent event) {
    return PREFIX + Base64.getEncoder().encodeToString(event.toByteArray());
  }

  /** Returns an empty event for a line of other output, or one that such output interrupted. */
  public static RecoveryEvent decode(String line) {
    try {
      return line.startsWith(PREFIX)
          ? RecoveryEvent.parseFrom(Base64.getDecoder().decode(line.substring(PREFIX.length())))
          : RecoveryEvent.getDefaultInstance();
    } catch (InvalidProtocolBufferException | IllegalArgumentException e) {
      return RecoveryEvent.getDefaultInstance();
    }
  }
}
