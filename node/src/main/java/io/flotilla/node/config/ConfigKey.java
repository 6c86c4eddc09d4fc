package io.flotilla.node.config;

import io.flotilla.proto.text.Choices;
import io.flotilla.proto.text.Quantities;
import java.nio.file.Path;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.OptionalInt;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * One node setting: its name in the configuration file, its type, its default and the rationale.
 *
 * <p>The end of the name ({@code …-millis}, {@code …-mebibytes}, {@code …-percent}) gives the unit
 * of a number. A value with another unit is converted.
 *
 * @param <T> the value type; an optional setting uses its own {@link java.util.Optional}-like type,
 *     never null
 */
public final class ConfigKey<T> {
  private final String name;
  private final String type;
  private final @Nullable String defaultValue;
  private final String description;
  private final String rationale;
  private final Function<List<String>, T> parser;
  private final boolean list;

  private ConfigKey(
      String name,
      String type,
      @Nullable String defaultValue,
      String description,
      String rationale,
      boolean list,
      Function<List<String>, T> parser) {
    this.name = name;
    this.type = type;
    this.defaultValue = defaultValue;
    this.description = description;
    this.rationale = rationale;
    this.list = list;
    this.parser = parser;
  }

  /** Returns the dotted name, such as {@code listen.client}. */
  public String name() {
    return name;
  }

  /** Returns the same setting with another default, written as in an environment variable. */
  ConfigKey<T> withDefault(String text) {
    return new ConfigKey<>(name, type, text, description, rationale, list, parser);
  }

  /** Describes the allowed values for the reference page, such as "1 to 8" or "links or grpc". */
  public String type() {
    return type;
  }

  /** Returns the default value as text, or null if the setting is required. */
  @Nullable String defaultValue() {
    return defaultValue;
  }

  /** Returns the default value for display, or an empty string if the setting is required. */
  public String defaultText() {
    return defaultValue == null ? "" : defaultValue;
  }

  /** Returns a short description of the setting. */
  public String description() {
    return description;
  }

  String rationale() {
    return rationale;
  }

  boolean isList() {
    return list;
  }

  /**
   * Parses one string, or any number of them for a list. Throws IllegalArgumentException if a value
   * is invalid.
   */
  T parse(List<String> texts) {
    return parser.apply(texts);
  }

  T parseDefault() {
    String text = Objects.requireNonNull(defaultValue);
    return parser.apply(
        list ? (text.isEmpty() ? List.of() : List.of(text.split(","))) : List.of(text));
  }

  private static <T> ConfigKey<T> scalar(
      String name,
      String type,
      @Nullable String defaultValue,
      String description,
      String rationale,
      Function<String, T> parser) {
    return new ConfigKey<>(
        name,
        type,
        defaultValue,
        description,
        rationale,
        false,
        texts -> parser.apply(texts.getFirst()));
  }

  static ConfigKey<String> text(
      String name, @Nullable String defaultValue, String description, String rationale) {
    return scalar(name, "text", defaultValue, description, rationale, text -> text);
  }

  /** Creates a setting for a name that appears in tables and messages. */
  static ConfigKey<String> label(
      String name, @Nullable String defaultValue, String description, String rationale) {
    return scalar(name, "text", defaultValue, description, rationale, ConfigKey::printable);
  }

  /** Returns the text, or throws if it contains a control character. */
  private static String printable(String text) {
    if (text.chars().anyMatch(Character::isISOControl)) {
      throw new IllegalArgumentException(
          "a name must not contain line breaks or other control characters");
    }
    return text;
  }

  static ConfigKey<Path> path(
      String name, @Nullable String defaultValue, String description, String rationale) {
    return scalar(name, "path", defaultValue, description, rationale, ConfigPaths::parse);
  }

  static ConfigKey<HostPort> endpoint(
      String name, @Nullable String defaultValue, String description, String rationale) {
    return scalar(name, "host:port", defaultValue, description, rationale, HostPort::parse);
  }

  /** Creates an optional endpoint setting; the list is empty if it is omitted. */
  static ConfigKey<List<HostPort>> optionalEndpoint(
      String name, String description, String rationale) {
    return scalar(
        name,
        "host:port or empty",
        "",
        description,
        rationale,
        text -> text.isEmpty() ? List.of() : List.of(HostPort.parse(text)));
  }

  static ConfigKey<Boolean> bool(
      String name, boolean defaultValue, String description, String rationale) {
    return scalar(
        name,
        "true or false",
        Boolean.toString(defaultValue),
        description,
        rationale,
        Choices::bool);
  }

  static ConfigKey<Integer> integer(
      String name, int defaultValue, int min, int max, String description, String rationale) {
    return scalar(
        name,
        min + " to " + max,
        Integer.toString(defaultValue),
        description,
        rationale,
        text -> Math.toIntExact(number(name, text, min, max)));
  }

  /** A number that is empty if it is {@code auto}, the default. */
  static ConfigKey<OptionalInt> integerOrAuto(
      String name, int min, int max, String description, String rationale) {
    return scalar(
        name,
        "auto or " + min + " to " + max,
        "auto",
        description,
        rationale,
        text ->
            text.strip().equalsIgnoreCase("auto")
                ? OptionalInt.empty()
                : OptionalInt.of(Math.toIntExact(number(name, text, min, max))));
  }

  static <E extends Enum<E>> ConfigKey<E> choice(
      String name, E defaultValue, String description, String rationale) {
    Class<E> type = defaultValue.getDeclaringClass();
    return scalar(
        name,
        String.join(" or ", Choices.names(type)),
        defaultValue.name().toLowerCase(Locale.ROOT),
        description,
        rationale,
        text -> Choices.parse(text, type));
  }

  static <T> ConfigKey<List<T>> list(
      String name, String type, String description, String rationale, Function<String, T> element) {
    return new ConfigKey<>(
        name,
        "list of " + type,
        "",
        description,
        rationale,
        true,
        texts -> texts.stream().map(element).toList());
  }

  private static long number(String name, String text, long min, long max) {
    String unit = name.replaceFirst(".*?([a-z]+(-per-second)?)$", "$1");
    long value =
        switch (unit) {
          case "micros" -> Quantities.time(text, ChronoUnit.MICROS);
          case "millis" -> Quantities.time(text, ChronoUnit.MILLIS);
          case "seconds" -> Quantities.time(text, ChronoUnit.SECONDS);
          case "minutes" -> Quantities.time(text, ChronoUnit.MINUTES);
          case "mebibytes" -> Quantities.mebibytes(text);
          case "mebibytes-per-second" -> Quantities.mebibytesPerSecond(text);
          case "percent" -> Quantities.percent(text);
          default -> Quantities.count(text);
        };
    if (value < min || value > max) {
      throw new IllegalArgumentException(
          text + " is outside the range " + min + " to " + max + " " + unit);
    }
    return value;
  }

  @Override
  public String toString() {
    return name;
  }
}
