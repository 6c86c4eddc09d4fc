<?xml version="1.0" encoding="UTF-8"?>
<!-- The parts of a distribution that need no compilation: the launcher, the manual and the deployment files. -->
<assembly xmlns="http://maven.apache.org/ASSEMBLY/2.2.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
  xsi:schemaLocation="http://maven.apache.org/ASSEMBLY/2.2.0 https://maven.apache.org/xsd/assembly-2.2.0.xsd">
  <id>common</id>
  <formats>
    <format>dir</format>
  </formats>
  <includeBaseDirectory>false</includeBaseDirectory>
  <files>
    <!-- No development scripts: the container image has this directory on its PATH, where bin/test would shadow test(1). -->
    <file>
      <source>bin/flotilla</source>
      <outputDirectory>bin</outputDirectory>
      <fileMode>0755</fileMode>
    </file>
  </files>
  <fileSets>
    <fileSet>
      <directory>${project.basedir}</directory>
      <outputDirectory/>
      <includes>
        <include>bin/lib/aot.sh</include>
        <include>bin/lib/jdk.sh</include>
        <include>bin/lib/jvm-flags.sh</include>
        <include>CHANGELOG.md</include>
        <include>CONTRIBUTING.md</include>
        <include>LICENSE</include>
        <include>README.md</include>
        <include>SECURITY.md</include>
        <include>docs/**</include>
        <include>deploy/compose.yaml</include>
        <include>deploy/kubernetes.yaml</include>
        <include>deploy/helm/flotilla/**</include>
        <include>deploy/systemd/**</include>
      </includes>
    </fileSet>
    <fileSet>
      <directory>${project.basedir}/deploy/helm/flotilla/monitoring</directory>
      <outputDirectory>deploy/monitoring</outputDirectory>
    </fileSet>
  </fileSets>
</assembly>
