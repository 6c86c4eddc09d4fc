package io.flotilla.node.session;

import io.flotilla.node.resp.Protocol;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.command.CommandException;
import org.jspecify.annotations.Nullable;

/** The parsed arguments of HELLO. Each is null if it was omitted. */
@SuppressWarnings("ArrayRecordComponent") // never compared
public record HelloArguments(
    @Nullable Protocol protocol,
    byte @Nullable [] user,
    byte @Nullable [] password,
    byte @Nullable [] name) {

  /** Parses the request, or throws a {@link CommandException} with Redis's error text. */
  public static HelloArguments parse(byte[][] argv) {
    Protocol protocol = argv.length > 1 ? protocol(argv[1]) : null;
    byte[] user = null;
    byte[] password = null;
    byte[] name = null;
    for (int i = 2; i < argv.length; i++) {
      if (Ascii.equalsIgnoreCase(argv[i], "AUTH") && i + 2 < argv.length) {
        user = argv[++i];
        password = argv[++i];
      } else if (Ascii.equalsIgnoreCase(argv[i], "SETNAME") && i + 1 < argv.length) {
        name = argv[++i];
        ClientNames.validate(name);
      } else {
        throw new CommandException(
            "ERR Syntax error in HELLO option '" + Ascii.text(argv[i]) + "'");
      }
    }
    return new HelloArguments(protocol, user, password, name);
  }

  private static Protocol protocol(byte[] argument) {
    if (!Integers.isStrict(argument)) {
      throw new CommandException("ERR Protocol version is not an integer or out of range");
    }
    long version = Integers.parseStrict(argument);
    if (version != 2 && version != 3) {
      throw new CommandException("NOPROTO unsupported protocol version");
    }
    return version == 2 ? Protocol.RESP2 : Protocol.RESP3;
  }
}
