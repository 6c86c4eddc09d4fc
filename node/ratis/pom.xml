<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>io.flotilla</groupId>
    <artifactId>flotilla</artifactId>
    <version>0.4.0</version>
    <relativePath>../../pom.xml</relativePath>
  </parent>

  <artifactId>ratis-server-patched</artifactId>
  <name>Flotilla ratis</name>
  <description>Apache Ratis's ratis-server, built from its sources jar with the patches in src/main/patches (docs/internals/ratis.md).</description>

  <properties>
    <ratis.sources.sha256>81e013410aa646a9aafe8442d510dbc2ce83c84cdd9c7cbf0fd76af7a52e9b41</ratis.sources.sha256>
    <!-- Patches to skip, as comma-separated file name patterns. Use it to verify that a patch's test fails without the patch. -->
    <ratis.patches.skip>none</ratis.patches.skip>
    <spotless.skip>true</spotless.skip>
    <ratis.sources.jar>${project.build.directory}/upstream/ratis-server-${ratis.version}-sources.jar</ratis.sources.jar>
    <ratis.staging>${project.build.directory}/staging</ratis.staging>
    <ratis.patched>${project.build.directory}/generated-sources/ratis</ratis.patched>
  </properties>

  <!-- The same dependencies as ratis-server. -->
  <dependencies>
    <dependency>
      <groupId>org.apache.ratis</groupId>
      <artifactId>ratis-server-api</artifactId>
      <version>${ratis.version}</version>
    </dependency>
    <dependency>
      <groupId>org.apache.ratis</groupId>
      <artifactId>ratis-client</artifactId>
      <version>${ratis.version}</version>
    </dependency>
    <dependency>
      <groupId>org.apache.ratis</groupId>
      <artifactId>ratis-metrics-api</artifactId>
      <version>${ratis.version}</version>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-api</artifactId>
    </dependency>
  </dependencies>

  <build>
    <sourceDirectory>${ratis.patched}</sourceDirectory>
    <resources>
      <resource>
        <directory>${ratis.patched}</directory>
        <includes>
          <include>META-INF/LICENSE</include>
          <include>META-INF/NOTICE</include>
          <include>ratis-version.properties</include>
        </includes>
      </resource>
      <!-- The jar states how it differs from the Apache release. -->
      <resource>
        <directory>src/main/patches</directory>
        <targetPath>META-INF/patches</targetPath>
      </resource>
    </resources>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-dependency-plugin</artifactId>
        <executions>
          <execution>
            <id>download-sources</id>
            <phase>initialize</phase>
            <goals>
              <goal>copy</goal>
            </goals>
            <configuration>
              <artifactItems>
                <artifactItem>
                  <groupId>org.apache.ratis</groupId>
                  <artifactId>ratis-server</artifactId>
                  <version>${ratis.version}</version>
                  <classifier>sources</classifier>
                </artifactItem>
              </artifactItems>
              <outputDirectory>${project.build.directory}/upstream</outputDirectory>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-antrun-plugin</artifactId>
        <executions>
          <execution>
            <id>apply-patches</id>
            <phase>generate-sources</phase>
            <goals>
              <goal>run</goal>
            </goals>
            <configuration>
              <target>
                <checksum file="${ratis.sources.jar}" algorithm="SHA-256" property="actual.sha256"/>
                <fail message="${ratis.sources.jar} has SHA-256 ${actual.sha256}, expected ${ratis.sources.sha256}. See docs/internals/ratis.md.">
                  <condition>
                    <not>
                      <equals arg1="${actual.sha256}" arg2="${ratis.sources.sha256}"/>
                    </not>
                  </condition>
                </fail>
                <delete dir="${ratis.staging}"/>
                <unzip src="${ratis.sources.jar}" dest="${ratis.staging}"/>
                <apply executable="git" dir="${ratis.staging}" failonerror="true" logError="true">
                  <!-- Inside a repository, git would resolve the paths from its root and silently skip them. -->
                  <env key="GIT_DIR" value="${ratis.staging}/no-repository"/>
                  <arg line="-c core.autocrlf=false apply --no-ignore-whitespace --whitespace=nowarn"/>
                  <sort>
                    <fileset dir="${project.basedir}/src/main/patches" includes="*.patch" excludes="${ratis.patches.skip}"/>
                  </sort>
                </apply>
                <!-- Unchanged files keep their timestamps, so that nothing is compiled again. -->
                <mkdir dir="${ratis.patched}"/>
                <delete>
                  <fileset dir="${ratis.patched}">
                    <different targetdir="${ratis.staging}"/>
                  </fileset>
                </delete>
                <copy todir="${ratis.patched}">
                  <fileset dir="${ratis.staging}">
                    <present targetdir="${ratis.patched}" present="srconly"/>
                  </fileset>
                </copy>
              </target>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <!-- Ratis is compiled without this project's static analysis. -->
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-compiler-plugin</artifactId>
        <configuration>
          <fork>false</fork>
          <proc>none</proc>
          <showWarnings>false</showWarnings>
          <compilerArgs combine.self="override"/>
          <annotationProcessorPaths combine.self="override"/>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
