package io.flotilla.node.commands;

import io.flotilla.node.session.SessionContext;
import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.datatypes.RedisModule;
import io.flotilla.statemachine.reply.Reply;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;

/**
 * Presents the module types and search as the modules of Redis 8.8, by which clients detect them.
 */
final class BuiltInModules {
  private static final int VERSION = 80800;

  private BuiltInModules() {}

  /** The reply to MODULE LIST, which is also a field of HELLO. */
  static Reply list(SessionContext context) {
    return Reply.array(available(context).stream().map(BuiltInModules::describe).toList());
  }

  /** The lines of INFO's modules section, without the field name. */
  static List<String> infoValues(SessionContext context) {
    return available(context).stream()
        .map(module ->
            "name="
                + module.redisName()
                + ",ver="
                + VERSION
                + ",api=1,filters=0,usedby=[],using=[],options=[]")
        .toList();
  }

  /** Whether a command belongs to an available module with this name. */
  static boolean hasCommand(int featureLevel, String name, Command command) {
    return availableAt(featureLevel).stream()
        .filter(module -> module.redisName().equals(name))
        .anyMatch(module -> !Collections.disjoint(categories(module), command.categories()));
  }

  private static List<AclCategory> categories(RedisModule module) {
    return switch (module) {
      case JSON -> List.of(AclCategory.JSON);
      case SEARCH -> List.of(AclCategory.SEARCH);
      case BLOOM ->
          List.of(
              AclCategory.BLOOM,
              AclCategory.CUCKOO,
              AclCategory.CMS,
              AclCategory.TOPK,
              AclCategory.TDIGEST);
    };
  }

  private static List<RedisModule> available(SessionContext context) {
    return availableAt(context.router().table().view().featureLevel());
  }

  private static List<RedisModule> availableAt(int featureLevel) {
    return Arrays.stream(RedisModule.values())
        .filter(module -> categories(module).getFirst().isAvailableAt(featureLevel))
        .toList();
  }

  private static Reply describe(RedisModule module) {
    return new Reply.Map(
        List.of(
            Reply.bulk("name"),
            Reply.bulk(module.redisName()),
            Reply.bulk("ver"),
            Reply.integer(VERSION),
            Reply.bulk("path"),
            Reply.EMPTY_BULK,
            Reply.bulk("args"),
            Reply.EMPTY_ARRAY));
  }
}
