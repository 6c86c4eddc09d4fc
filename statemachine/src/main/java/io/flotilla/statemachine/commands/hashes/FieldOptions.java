package io.flotilla.statemachine.commands.hashes;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;

/** The arguments of HGETEX and HSETEX. Options may precede or follow the fields. */
final class FieldOptions {
  private static final Reply.Error INVALID_COUNT = new Reply.Error("ERR invalid number of fields");
  private static final Reply.Error MISSING_TIME = new Reply.Error("ERR missing expire time");

  /** What happens to the TTLs of the fields. */
  enum Ttl {
    KEEP,
    CLEAR,
    SET
  }

  /** A condition on a key, or on each field. */
  enum Existence {
    ANY,
    PRESENT,
    ABSENT;

    boolean allows(boolean exists) {
      return this == ANY || exists == (this == PRESENT);
    }
  }

  Ttl ttl;

  /** The expiration time in Unix milliseconds, for {@link Ttl#SET}. */
  long expiresAtMillis;

  /** NX or XX, which only Valkey has. */
  Existence keyCondition = Existence.ANY;

  /** FNX or FXX. */
  Existence fieldCondition = Existence.ANY;

  /** The fields; for HSETEX, alternating with their values. */
  List<byte[]> elements = List.of();

  private final Arguments arguments;
  private final boolean isSet;
  private final long nowMillis;
  private boolean hasTtlOption;

  private FieldOptions(Arguments arguments, boolean isSet, long nowMillis) {
    this.arguments = arguments;
    this.isSet = isSet;
    this.nowMillis = nowMillis;
    this.ttl = isSet ? Ttl.CLEAR : Ttl.KEEP;
  }

  static FieldOptions ofHgetex(Arguments arguments, long nowMillis) {
    return new FieldOptions(arguments, false, nowMillis).parse();
  }

  static FieldOptions ofHsetex(Arguments arguments, long nowMillis) {
    return new FieldOptions(arguments, true, nowMillis).parse();
  }

  /** Whether the expiration time has passed, so that the command deletes the fields. */
  boolean deletes() {
    return ttl == Ttl.SET && expiresAtMillis <= nowMillis;
  }

  /** Whether the fields get an expiration time in the future. */
  boolean expires() {
    return ttl == Ttl.SET && expiresAtMillis > nowMillis;
  }

  private FieldOptions parse() {
    int index = 2;
    while (index < arguments.count()) {
      index += option(index);
    }
    if (elements.isEmpty()) {
      throw new CommandException(FieldArguments.MISSING);
    }
    return this;
  }

  /** Parses the option at this index and returns the number of its arguments, itself included. */
  private int option(int index) {
    if (arguments.is(index, "FIELDS")) {
      return fields(index);
    } else if (arguments.is(index, "EX")) {
      return time(index, FieldTtls.SECOND, nowMillis);
    } else if (arguments.is(index, "PX")) {
      return time(index, FieldTtls.MILLISECOND, nowMillis);
    } else if (arguments.is(index, "EXAT")) {
      return time(index, FieldTtls.SECOND, 0);
    } else if (arguments.is(index, "PXAT")) {
      return time(index, FieldTtls.MILLISECOND, 0);
    } else if (arguments.is(index, optionWithoutTime())) {
      setTtl(isSet ? Ttl.KEEP : Ttl.CLEAR);
    } else if (isSet && (arguments.is(index, "FNX") || arguments.is(index, "FXX"))) {
      if (fieldCondition != Existence.ANY) {
        throw onlyOneOf("FXX or FNX");
      }
      fieldCondition = arguments.is(index, "FNX") ? Existence.ABSENT : Existence.PRESENT;
    } else if (isSet && (arguments.is(index, "NX") || arguments.is(index, "XX"))) {
      Existence given = arguments.is(index, "NX") ? Existence.ABSENT : Existence.PRESENT;
      if (keyCondition != Existence.ANY && keyCondition != given) {
        throw arguments.syntaxError();
      }
      keyCondition = given;
    } else {
      throw FieldArguments.unknown(arguments, index);
    }
    return 1;
  }

  private int fields(int index) {
    if (!elements.isEmpty()) {
      throw new CommandException(FieldArguments.REPEATED);
    }
    if (index + 1 == arguments.count()) {
      throw new CommandException(RedisErrors.wrongArity(isSet ? "hsetex" : "hgetex"));
    }
    elements = FieldArguments.counted(arguments, index + 1, isSet ? 2 : 1, INVALID_COUNT);
    return 2 + elements.size();
  }

  private int time(int index, int unit, long base) {
    setTtl(Ttl.SET);
    if (index + 1 == arguments.count()) {
      throw new CommandException(MISSING_TIME);
    }
    expiresAtMillis = FieldTtls.expiresAt(arguments, index + 1, unit, base);
    return 2;
  }

  private void setTtl(Ttl given) {
    if (hasTtlOption) {
      throw onlyOneOf("EX, PX, EXAT, PXAT or " + optionWithoutTime());
    }
    hasTtlOption = true;
    ttl = given;
  }

  private String optionWithoutTime() {
    return isSet ? "KEEPTTL" : "PERSIST";
  }

  private static CommandException onlyOneOf(String options) {
    return new CommandException("ERR Only one of " + options + " arguments can be specified");
  }
}
