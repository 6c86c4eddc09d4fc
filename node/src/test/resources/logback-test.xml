<!-- Ratis logs every message lost in a partition as an error with a stack trace, so it is off unless ratis.log is set. -->
<configuration>
  <appender name="out" class="ch.qos.logback.core.ConsoleAppender">
    <encoder>
      <pattern>%d{HH:mm:ss.SSS} %-5level %logger{0} %msg%n%ex{3}</pattern>
    </encoder>
  </appender>
  <logger name="org.apache.ratis" level="${ratis.log:-OFF}"/>
  <logger name="io.flotilla" level="${flotilla.log:-WARN}"/>
  <!-- Simulations change clocks thousands of times, and each change logs a warning. -->
  <logger name="io.flotilla.node.shard.ShardReplica" level="${flotilla.log:-ERROR}"/>
  <root level="WARN">
    <appender-ref ref="out"/>
  </root>
</configuration>
