package io.flotilla.node.logging;

import ch.qos.logback.classic.pattern.ThrowableProxyConverter;
import ch.qos.logback.classic.spi.ILoggingEvent;
import java.util.stream.Collectors;

/**
 * Writes a stack trace with every line indented and escaped, so that an exception's message cannot
 * forge a log line. Referenced by logback.xml.
 */
public final class EscapedThrowableConverter extends ThrowableProxyConverter {
  @Override
  public String convert(ILoggingEvent event) {
    return super.convert(event)
        .lines()
        .map(line -> "  " + EscapedMessageConverter.escape(line) + System.lineSeparator())
        .collect(Collectors.joining());
  }
}
