package io.flotilla.cli.output;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/**
 * Converts admin API responses to JSON. Field names are those of admin.proto, which protobuf's
 * compatibility rules keep stable across releases.
 *
 * <p>Every field is always present, in admin.proto order, so scripts need no presence checks; an
 * unset message is null. Enum values are lowercase without the type prefix ({@code HEALTH_OK}
 * becomes {@code "ok"}). 64-bit integers are JSON numbers so that {@code jq} can compare them.
 * Protobuf's standard mapping uses strings for JavaScript's sake, but no value here approaches
 * 2^53.
 */
public final class MessageJson {
  private static final JsonNodeFactory JSON = JsonNodeFactory.instance;

  private MessageJson() {}

  public static ObjectNode of(Message message) {
    ObjectNode object = JSON.objectNode();
    for (FieldDescriptor field : message.getDescriptorForType().getFields()) {
      object.set(field.getName(), field(message, field));
    }
    return object;
  }

  private static JsonNode field(Message message, FieldDescriptor field) {
    if (field.isRepeated()) {
      ArrayNode array = JSON.arrayNode();
      for (Object element : (List<?>) message.getField(field)) {
        array.add(value(field, element));
      }
      return array;
    }
    if (field.hasPresence() && !message.hasField(field)) {
      return JSON.nullNode();
    }
    return value(field, message.getField(field));
  }

  private static JsonNode value(FieldDescriptor field, @Nullable Object value) {
    return switch (value) {
      case null -> JSON.nullNode();
      case Message message -> of(message);
      case EnumValueDescriptor constant -> JSON.stringNode(enumName(constant));
      case Boolean bool -> JSON.booleanNode(bool);
      case Integer number ->
          JSON.numberNode(isUnsigned32(field) ? Integer.toUnsignedLong(number) : (long) number);
      case Long number -> JSON.numberNode(number);
      case Double number -> JSON.numberNode(number);
      case Float number -> JSON.numberNode(number);
      case ByteString bytes -> JSON.stringNode(HexFormat.of().formatHex(bytes.toByteArray()));
      default -> JSON.stringNode(value.toString());
    };
  }

  private static boolean isUnsigned32(FieldDescriptor field) {
    return field.getType() == FieldDescriptor.Type.UINT32
        || field.getType() == FieldDescriptor.Type.FIXED32;
  }

  /** Converts {@code NODE_PHASE_SERVING} to {@code serving}. */
  public static String enumName(EnumValueDescriptor value) {
    String type = value.getType().getName().replaceAll("(?<=[a-z0-9])(?=[A-Z])", "_");
    String prefix = type.toUpperCase(Locale.ROOT) + "_";
    String name = value.getName();
    return (name.startsWith(prefix) ? name.substring(prefix.length()) : name)
        .toLowerCase(Locale.ROOT)
        .replace('_', '-');
  }
}
