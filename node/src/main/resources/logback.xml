<?xml version="1.0" encoding="UTF-8"?>
<!--
  Logs one line per state change to standard output; storing the output is up to the process supervisor. To use another
  configuration, pass -Dlogback.configurationFile=FILE.
-->
<configuration>
  <conversionRule conversionWord="escapedMessage" class="io.flotilla.node.logging.EscapedMessageConverter"/>
  <conversionRule conversionWord="escapedThrowable" class="io.flotilla.node.logging.EscapedThrowableConverter"/>

  <appender name="OUT" class="ch.qos.logback.core.ConsoleAppender">
    <encoder>
      <pattern>%d{yyyy-MM-dd'T'HH:mm:ss.SSSXXX} %-5level %logger{0} - %escapedMessage%n%escapedThrowable</pattern>
    </encoder>
  </appender>

  <!-- Filters routine leader changes, which Ratis logs as warnings. -->
  <turboFilter class="io.flotilla.node.raft.RatisLogFilter"/>

  <root level="INFO">
    <appender-ref ref="OUT"/>
  </root>

  <!-- At INFO, Ratis logs every election step and every log segment. Flotilla logs the important events itself. -->
  <logger name="org.apache.ratis" level="WARN"/>
  <!-- Logs every failed message to a node that is down or was replaced, several per second. Flotilla logs the outage once. -->
  <logger name="org.apache.ratis.grpc.server" level="ERROR"/>
  <logger name="io.netty" level="WARN"/>
  <logger name="io.grpc" level="WARN"/>
  <!-- Its messages can contain credentials. Flotilla reports each failed call itself. -->
  <logger name="software.amazon.awssdk" level="OFF"/>
</configuration>
