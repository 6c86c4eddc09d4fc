package io.flotilla.node.commands;

import io.flotilla.node.metadata.MetadataUnavailableException;

/**
 * Why a change of the cluster's settings did not complete.
 *
 * @param mayTakeEffect false only if the settings certainly stay as they were
 */
public record SettingsFailure(String why, boolean mayTakeEffect) {
  /** The failure of a proposal that got no verdict. */
  public static SettingsFailure of(Throwable e) {
    return new SettingsFailure(
        String.valueOf(e.getMessage()),
        !(e instanceof MetadataUnavailableException unavailable) || unavailable.outcomeUnknown());
  }
}
