package io.flotilla.node.logging;

import ch.qos.logback.classic.pattern.ClassicConverter;
import ch.qos.logback.classic.spi.ILoggingEvent;
import java.util.HexFormat;

/**
 * Writes a log message as one line without control characters, so that a name or an error text in
 * it can neither forge a log line nor control a terminal. Referenced by logback.xml.
 */
public final class EscapedMessageConverter extends ClassicConverter {
  @Override
  public String convert(ILoggingEvent event) {
    return escape(String.valueOf(event.getFormattedMessage()));
  }

  /** Replaces control characters and Unicode line breaks, but not tabs, with escape sequences. */
  public static String escape(String text) {
    StringBuilder escaped = new StringBuilder(text.length());
    for (int i = 0; i < text.length(); i++) {
      char c = text.charAt(i);
      if (c == '\n') {
        escaped.append("\\n");
      } else if ((Character.isISOControl(c) && c != '\t') || c == 0x2028 || c == 0x2029) {
        escaped.append('\\').append('u').append(HexFormat.of().toHexDigits(c));
      } else {
        escaped.append(c);
      }
    }
    return escaped.toString();
  }
}
