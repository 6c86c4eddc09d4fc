<?xml version="1.0" encoding="UTF-8"?>
<!-- The libraries of SearchLibrariesTest's Java applications, one profile for each. Not part of Flotilla's build. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>io.flotilla</groupId>
  <artifactId>search-libraries</artifactId>
  <version>1</version>
  <packaging>pom</packaging>

  <dependencies>
    <dependency>
      <groupId>org.assertj</groupId>
      <artifactId>assertj-core</artifactId>
      <version>3.27.7</version>
    </dependency>
  </dependencies>

  <profiles>
    <profile>
      <id>spring-ai</id>
      <dependencies>
        <dependency>
          <groupId>org.springframework.ai</groupId>
          <artifactId>spring-ai-redis-store</artifactId>
          <version>2.0.0-M2</version>
        </dependency>
      </dependencies>
    </profile>
    <profile>
      <id>langchain4j</id>
      <dependencies>
        <dependency>
          <groupId>dev.langchain4j</groupId>
          <artifactId>langchain4j-community-redis</artifactId>
          <version>1.13.0-beta23</version>
        </dependency>
      </dependencies>
    </profile>
  </profiles>
</project>
