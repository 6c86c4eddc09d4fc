package io.flotilla.node.archive;

import io.flotilla.proto.metadata.ArchiveConfig;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.UUID;
import java.util.regex.Pattern;

/**
 * Names and recognizes a cluster's claims. A claim is an empty object whose random name the cluster
 * commits to its metadata before storing it. A stored claim that the metadata lacks therefore comes
 * from another copy of the cluster. Names sort in the order of their commits.
 */
final class Claims {
  /** No cluster commits this claim, so it makes all writers leave a history. */
  static final String CLOSING = "999999999999999999-999999999999999999-0";

  /** Each claim follows a check of the store, so older ones need not be recognized again. */
  static final int MAX_REMEMBERED = 32;

  private static final Pattern NAME = Pattern.compile("\\d{18}-\\d{1,18}-\\p{XDigit}+");

  private Claims() {}

  static boolean isClaim(String name) {
    return NAME.matcher(name).matches();
  }

  /** Returns the configuration with a new claim as its last. */
  static ArchiveConfig withNew(ArchiveConfig config) {
    List<String> claims = new ArrayList<>(config.getClaimsList());
    claims.add(
        String.format(
            Locale.ROOT,
            "%018d-%d-%x",
            config.getRevision() + 1,
            config.getGeneration(),
            UUID.randomUUID().getLeastSignificantBits()));
    return config.toBuilder()
        .clearClaims()
        .addAllClaims(claims.subList(Math.max(0, claims.size() - MAX_REMEMBERED), claims.size()))
        .build();
  }

  static boolean areOwn(List<String> stored, ArchiveConfig config) {
    return stored.stream().allMatch(name -> isOwn(name, config));
  }

  private static boolean isOwn(String name, ArchiveConfig config) {
    List<String> own = config.getClaimsList();
    // A node of release 0.2.0 drops the claims of earlier generations when it starts one.
    long firstGeneration = own.isEmpty() ? config.getGeneration() : generation(own.getFirst());
    return generation(name) < firstGeneration
        || own.contains(name)
        || (own.size() == MAX_REMEMBERED && name.compareTo(own.getFirst()) < 0);
  }

  private static long generation(String name) {
    return Long.parseLong(name.substring(name.indexOf('-') + 1, name.lastIndexOf('-')));
  }
}
