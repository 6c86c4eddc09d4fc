package io.flotilla.node.commands;

import io.flotilla.node.metadata.MetadataUnavailableException;

/**
 * The reason a change of cluster-wide settings did not complete.
 *
 * @param mayTakeEffect false only if the settings are certainly unchanged
 */
public record SettingsFailure(String reason, boolean mayTakeEffect) {
  /** Creates the failure for a proposal that returned no result. */
  public static SettingsFailure of(Throwable e) {
    return new SettingsFailure(
        String.valueOf(e.getMessage()),
        !(e instanceof MetadataUnavailableException unavailable) || unavailable.outcomeUnknown());
  }
}
