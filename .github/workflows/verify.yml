name: verify

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # Changes run the gate. The nightly and manual runs have one job for each part of the full run.
  plan:
    runs-on: ubuntu-24.04
    outputs:
      runs: ${{ steps.runs.outputs.runs }}
    steps:
      - uses: actions/checkout@v4
      - id: runs
        run: |
          case $GITHUB_EVENT_NAME in
            push | pull_request) runs='["gate"]' ;;
            *) runs=$(./verify --parts | jq -Rcn '[inputs]') ;;
          esac
          echo "runs=$runs" >>"$GITHUB_OUTPUT"

  verify:
    needs: plan
    name: ${{ matrix.run }}
    runs-on: ubuntu-24.04
    timeout-minutes: 75
    strategy:
      fail-fast: false
      matrix:
        run: ${{ fromJSON(needs.plan.outputs.runs) }}
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the compatibility tests build the release
      - uses: actions/setup-java@v4
        with:
          distribution: temurin
          java-version: 17
      # The full run needs more libraries than the gate, and a cache is never updated under its key.
      - uses: actions/cache@v4
        with:
          path: ~/.m2/repository
          key: maven-${{ matrix.run == 'gate' && 'gate' || 'full' }}-${{ hashFiles('pom.xml', '*/pom.xml', 'dev/*/pom.xml', 'integrations/*/pom.xml') }}
          restore-keys: maven-${{ matrix.run == 'gate' && 'gate' || 'full' }}-
      - name: Let root's Maven use the cached repository
        run: |
          mkdir -p ~/.m2/repository
          sudo mkdir -p /root/.m2/repository
          sudo mount --bind ~/.m2/repository /root/.m2/repository
      - name: Build and test as root, which power loss and partitions need
        env:
          RUN: ${{ matrix.run }}
        run: |
          if [ "$RUN" = gate ]; then set -- --gate; else set -- --full "$RUN"; fi
          sudo --preserve-env=JAVA_HOME .ci/run "$@"
      - name: Let the cache action read root's downloads
        run: sudo chown -R "$(id -u):$(id -g)" ~/.m2/repository
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: reports-${{ matrix.run }}
          path: |
            verify-*.log
            **/target/*-reports
            **/target/holdfast-tck

  # The README's commands as users run them: on a current JDK, and without root or a C compiler.
  user:
    name: JDK ${{ matrix.java }} ${{ matrix.options }}
    runs-on: ubuntu-24.04
    timeout-minutes: 75
    strategy:
      fail-fast: false
      matrix:
        include:
          - java: 21
            options: ''
          - java: 25
            options: --gate --published-ports
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the gate builds the release
      - uses: actions/setup-java@v4
        with:
          distribution: temurin
          java-version: ${{ matrix.java }}
          cache: maven
      - run: sudo rm /usr/bin/cc
      - run: ./holdfast demo
      - name: Verify, and fail if a provider was not tested
        shell: bash # sets pipefail
        run: |
          ./verify ${{ matrix.options }} | tee verify-output.log
          ! grep '^NOT TESTED' verify-output.log
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: reports-jdk-${{ matrix.java }}
          path: |
            verify-*.log
            **/target/*-reports
            **/target/holdfast-tck

  # The demo and the tests that need no Docker, because these runners cannot start Linux containers.
  desktop:
    name: ${{ matrix.os }}
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        include:
          - os: windows-2025
            tests: mvn -B --fail-at-end test
          - os: macos-15
            tests: ./verify
    defaults:
      run:
        shell: bash # Git Bash on Windows
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-java@v4
        with:
          distribution: temurin
          java-version: 17
          cache: maven
      - run: ./holdfast demo
      - run: ${{ matrix.tests }}
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: reports-${{ matrix.os }}
          path: |
            verify-*.log
            **/target/*-reports
