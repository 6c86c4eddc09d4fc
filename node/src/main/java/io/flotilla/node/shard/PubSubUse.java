package io.flotilla.node.shard;

import io.flotilla.statemachine.bytes.Ascii;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;

/**
 * The use of Pub/Sub that a script's source suggests.
 *
 * @param counts whether it names a command that counts subscribers
 * @param lists whether it names PUBSUB CHANNELS or SHARDCHANNELS
 * @param literals the string literals that follow PUBLISH: channels, or their prefixes
 */
record PubSubUse(boolean counts, boolean lists, List<String> literals) {
  static final PubSubUse NONE = new PubSubUse(false, false, List.of());

  /** For a function, whose source can be replaced before the call runs. */
  static final PubSubUse COUNTS = new PubSubUse(true, false, List.of());

  /** For a script whose source has not been examined. */
  static final PubSubUse ANY = new PubSubUse(true, true, List.of());

  /** Limits what is kept for each cached script to about 1 KiB. */
  private static final int MAX_LITERALS = 8;

  private static final Pattern LITERAL =
      Pattern.compile("(?i)publish['\"]\\s*+,\\s*+['\"]([^'\"\\\\]{1,128}+)['\"]");

  /** A map's entry with its digest, this record and its list. */
  private static final int ENTRY_BYTES = 192;

  private static final int LITERAL_BYTES = 56;

  /** The memory that remembering it for a script takes. */
  long heapBytes() {
    return ENTRY_BYTES + literals.stream().mapToLong(each -> LITERAL_BYTES + each.length()).sum();
  }

  static PubSubUse of(byte[] source) {
    String text = Ascii.text(source);
    String lowerCase = text.toLowerCase(Locale.ROOT);
    boolean introspects = lowerCase.contains("pubsub");
    if (!introspects && !lowerCase.contains("publish")) {
      return NONE;
    }
    return new PubSubUse(
        true,
        introspects && lowerCase.contains("channels"),
        LITERAL
            .matcher(text)
            .results()
            .map(each -> each.group(1))
            .distinct()
            .limit(MAX_LITERALS)
            .toList());
  }
}
