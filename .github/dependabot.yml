version: 2

updates:
  - package-ecosystem: maven
    directory: /
    schedule:
      interval: monthly
    exclude-paths:
      # The published benchmarks and verdicts name the versions of their subjects, some of which are old on purpose.
      - dev/bench/**
      # These files record the release and the stored formats.
      - dev/compatibility/released/**
    groups:
      # The providers use these libraries, and the benchmarks measure them. Repeat those runs after an update.
      benchmark-subjects:
        patterns: ['org.apache.curator:*', 'io.etcd:*']
      # Each other major update gets its own pull request.
      minor-and-patch:
        patterns: ['*']
        exclude-patterns: ['org.apache.curator:*', 'io.etcd:*']
        update-types: [minor, patch]
    ignore:
      # The Redis providers also test the oldest supported clients, and Dependabot would raise those versions too.
      # Update the current clients by hand, in the parent POM. Listing the update types keeps their security updates.
      - dependency-name: redis.clients:jedis
        update-types: ['version-update:semver-major', 'version-update:semver-minor', 'version-update:semver-patch']
      - dependency-name: io.lettuce:lettuce-core
        update-types: ['version-update:semver-major', 'version-update:semver-minor', 'version-update:semver-patch']
      - dependency-name: org.redisson:redisson
        update-types: ['version-update:semver-major', 'version-update:semver-minor', 'version-update:semver-patch']
      - dependency-name: com.fasterxml.jackson.* # for Redisson 3
        update-types: ['version-update:semver-major', 'version-update:semver-minor', 'version-update:semver-patch']
      # The integrations compile against the oldest supported major versions, ShedLock 6 and Spring Boot 3.
      - dependency-name: net.javacrumbs.shedlock:*
        update-types: ['version-update:semver-major']
      - dependency-name: org.springframework.boot:spring-boot-actuator
        update-types: ['version-update:semver-major']
      # The parent POM gives the reasons for these versions.
      - dependency-name: io.etcd:jetcd-grpc
      - dependency-name: io.vertx:*
        update-types: ['version-update:semver-major']
      - dependency-name: net.jqwik:*
        update-types: ['version-update:semver-major', 'version-update:semver-minor']
      - dependency-name: org.jetbrains.kotlin:*
      - dependency-name: org.jooq:*
        update-types: ['version-update:semver-major', 'version-update:semver-minor']
      # Newer versions do not run on JDK 17.
      - dependency-name: com.google.errorprone:error_prone_core

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
    groups:
      actions:
        patterns: ['*']
