package io.flotilla.proto.json;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import java.io.ByteArrayOutputStream;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.ObjectWriteContext;
import tools.jackson.core.json.JsonFactory;

/**
 * Writes messages as JSON. Field names are those of the .proto file, which protobuf's compatibility
 * rules keep stable across releases.
 *
 * <p>Every field is always present, in declaration order, so scripts need no presence checks; an
 * unset message is null. Enum values are lowercase without the type prefix ({@code HEALTH_OK}
 * becomes {@code "ok"}). 64-bit integers are JSON numbers so that {@code jq} can compare them.
 * Protobuf's standard mapping uses strings for JavaScript's sake, but no value here approaches
 * 2^53.
 */
public final class JsonMapping {
  private static final JsonFactory FACTORY = new JsonFactory();

  /** A status has hundreds of enum values, and the console asks for one every few seconds. */
  private static final Map<EnumValueDescriptor, String> ENUM_NAMES = new ConcurrentHashMap<>();

  private JsonMapping() {}

  /** Returns the message as compact JSON in UTF-8. */
  public static byte[] toBytes(Message message) {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (JsonGenerator json = FACTORY.createGenerator(ObjectWriteContext.empty(), bytes)) {
      write(json, message);
    }
    return bytes.toByteArray();
  }

  private static void write(JsonGenerator json, Message message) {
    json.writeStartObject();
    for (FieldDescriptor field : message.getDescriptorForType().getFields()) {
      json.writeName(field.getName());
      if (field.isRepeated()) {
        json.writeStartArray();
        for (Object element : (List<?>) message.getField(field)) {
          write(json, field, element);
        }
        json.writeEndArray();
      } else if (field.hasPresence() && !message.hasField(field)) {
        json.writeNull();
      } else {
        write(json, field, message.getField(field));
      }
    }
    json.writeEndObject();
  }

  private static void write(JsonGenerator json, FieldDescriptor field, Object value) {
    switch (value) {
      case Message message -> write(json, message);
      case EnumValueDescriptor constant -> json.writeString(enumName(constant));
      case Boolean bool -> json.writeBoolean(bool);
      case Integer number ->
          json.writeNumber(isUnsigned32(field) ? Integer.toUnsignedLong(number) : (long) number);
      case Long number -> json.writeNumber(number);
      case Double number -> json.writeNumber(number);
      case Float number -> json.writeNumber(number);
      case ByteString bytes -> json.writeString(HexFormat.of().formatHex(bytes.toByteArray()));
      default -> json.writeString(value.toString());
    }
  }

  private static boolean isUnsigned32(FieldDescriptor field) {
    return field.getType() == FieldDescriptor.Type.UINT32
        || field.getType() == FieldDescriptor.Type.FIXED32;
  }

  /** Converts {@code NODE_PHASE_SERVING} to {@code serving}. */
  public static String enumName(EnumValueDescriptor value) {
    // The descriptor of an unknown number has no index, and is not cached.
    return value.getIndex() < 0
        ? withoutPrefix(value)
        : ENUM_NAMES.computeIfAbsent(value, JsonMapping::withoutPrefix);
  }

  private static String withoutPrefix(EnumValueDescriptor value) {
    String type = value.getType().getName().replaceAll("(?<=[a-z0-9])(?=[A-Z])", "_");
    String prefix = type.toUpperCase(Locale.ROOT) + "_";
    String name = value.getName();
    return (name.startsWith(prefix) ? name.substring(prefix.length()) : name)
        .toLowerCase(Locale.ROOT)
        .replace('_', '-');
  }
}
