package io.flotilla.node.commands;

import io.flotilla.node.config.ConfigKey;
import io.flotilla.node.config.ConfigKeys;
import io.flotilla.node.config.MisplacedSettings;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Says what to do about a CONFIG parameter that was put in a node's configuration file. */
public final class ParameterAdvice implements MisplacedSettings {
  private static final Map<String, ConfigKey<?>> NODE_SETTINGS =
      Map.of(
          "bind", ConfigKeys.LISTEN_CLIENT,
          "port", ConfigKeys.LISTEN_CLIENT,
          "dir", ConfigKeys.NODE_DIRECTORY,
          "enable-debug-command", ConfigKeys.CLIENT_DEBUG_COMMAND,
          "loglevel", ConfigKeys.LOG_LEVEL,
          "maxclients", ConfigKeys.CLIENT_MAX_CONNECTIONS,
          "requirepass", ConfigKeys.CLIENT_PASSWORD_FILE);

  /** The node setting that corresponds to a parameter, if any. */
  static @Nullable ConfigKey<?> nodeSetting(String parameter) {
    ConfiguredParameters.Source source = ConfiguredParameters.SETTINGS.get(parameter);
    return source == null ? NODE_SETTINGS.get(parameter) : source.key();
  }

  @Override
  public @Nullable String advice(String given) {
    String name = given.toLowerCase(Locale.ROOT);
    ConfigParameters parameters = ConfigParameters.withoutNode();
    if (!parameters.exists(name)) {
      return null;
    }
    if (nodeSetting(name) != null) {
      return "use the node setting " + nodeSetting(name) + " instead of Redis's " + name;
    }
    return switch (parameters.scope(name)) {
      case CLUSTER ->
          "%s is a cluster setting: remove it here and run `flotilla config set %s VALUE` once"
              .formatted(name, parameters.sharedName(name));
      case NODE ->
          "%s can be set only at run time: remove it here and send `CONFIG SET %s VALUE` to the node"
              .formatted(name, name);
      case READ_ONLY -> name + " cannot be changed in Flotilla: remove it";
      case IGNORED ->
          name + " has no effect in Flotilla: remove it. " + IgnoredParameters.reason(name);
    };
  }
}
