package io.flotilla.statemachine.settings;

/** The replicas that may serve linearizable reads with a lease. */
public enum LocalReads {
  OFF,
  LEADER,
  REPLICAS;

  static LocalReads named(String value) {
    return switch (value) {
      case "leader" -> LEADER;
      case "replicas" -> REPLICAS;
      default -> OFF;
    };
  }
}
