<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.flotilla</groupId>
    <artifactId>flotilla</artifactId>
    <version>0.4.0</version>
  </parent>

  <artifactId>search</artifactId>
  <name>Flotilla search</name>
  <description>Secondary indexes and the FT.* queries, on Apache Lucene.</description>

  <dependencies>
    <dependency>
      <groupId>io.flotilla</groupId>
      <artifactId>statemachine</artifactId>
    </dependency>
    <dependency>
      <groupId>org.apache.lucene</groupId>
      <artifactId>lucene-core</artifactId>
    </dependency>
    <dependency>
      <groupId>org.apache.lucene</groupId>
      <artifactId>lucene-memory</artifactId>
    </dependency>
    <dependency>
      <groupId>org.apache.lucene</groupId>
      <artifactId>lucene-analysis-common</artifactId>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-nop</artifactId>
      <scope>test</scope>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-enforcer-plugin</artifactId>
        <executions>
          <execution>
            <id>the-edges-of-this-module</id>
            <phase>${lint.phase}</phase>
            <goals>
              <goal>enforce</goal>
            </goals>
            <configuration>
              <rules>
                <bannedDependencies>
                  <message>search must not depend on Raft, network, logging or metrics libraries.</message>
                  <excludes>
                    <exclude>io.flotilla:node</exclude>
                    <exclude>io.flotilla:cli</exclude>
                    <exclude>org.apache.ratis:*</exclude>
                    <exclude>io.netty:*</exclude>
                    <exclude>io.grpc:*</exclude>
                    <exclude>org.slf4j:*:*:*:compile</exclude>
                    <exclude>org.slf4j:*:*:*:runtime</exclude>
                    <exclude>ch.qos.logback:*:*:*:compile</exclude>
                    <exclude>ch.qos.logback:*:*:*:runtime</exclude>
                    <exclude>io.micrometer:*:*:*:compile</exclude>
                    <exclude>io.micrometer:*:*:*:runtime</exclude>
                  </excludes>
                </bannedDependencies>
              </rules>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <!-- Keeps test-support out of the builds that compile no tests. -->
    <profile>
      <id>test-modules</id>
      <activation>
        <property>
          <name>!maven.test.skip</name>
        </property>
      </activation>
      <dependencies>
        <dependency>
          <groupId>io.flotilla</groupId>
          <artifactId>test-support</artifactId>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>io.flotilla</groupId>
          <artifactId>statemachine</artifactId>
          <version>${project.version}</version>
          <type>test-jar</type>
          <scope>test</scope>
        </dependency>
      </dependencies>
    </profile>
  </profiles>
</project>
