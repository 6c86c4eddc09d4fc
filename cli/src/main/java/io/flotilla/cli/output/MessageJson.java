package io.flotilla.cli.output;

import com.google.protobuf.Message;
import io.flotilla.proto.json.JsonMapping;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ObjectNode;

/** Converts admin API responses to JSON trees, in the form that {@link JsonMapping} defines. */
public final class MessageJson {
  private MessageJson() {}

  public static ObjectNode of(Message message) {
    return (ObjectNode) JsonMapper.shared().readTree(JsonMapping.toBytes(message));
  }
}
