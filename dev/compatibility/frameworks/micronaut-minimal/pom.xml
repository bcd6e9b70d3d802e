<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.micronaut.platform</groupId>
    <artifactId>micronaut-parent</artifactId>
    <version>4.10.8</version>
    <relativePath />
  </parent>
  <groupId>consumer</groupId>
  <artifactId>micronaut-minimal</artifactId>
  <version>1</version>

  <properties>
    <jdk.version>17</jdk.version>
    <release.version>17</release.version>
  </properties>

  <repositories>
    <repository>
      <id>consumers</id>
      <url>file://${project.basedir}/../repository</url>
    </repository>
  </repositories>

  <dependencyManagement>
    <dependencies>
      <dependency>
        <groupId>dev.holdfast</groupId>
        <artifactId>holdfast-bom</artifactId>
        <version>${holdfast.version}</version>
        <type>pom</type>
        <scope>import</scope>
      </dependency>
    </dependencies>
  </dependencyManagement>

  <dependencies>
    <dependency>
      <groupId>io.micronaut</groupId>
      <artifactId>micronaut-context</artifactId>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-simple</artifactId>
    </dependency>
    <dependency>
      <groupId>dev.holdfast</groupId>
      <artifactId>holdfast-micronaut</artifactId>
    </dependency>
  </dependencies>
</project>
