name: Soak

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
    inputs:
      seed:
        description: Seed of the randomized tests
        default: random

permissions:
  contents: read

defaults:
  run:
    shell: bash # with pipefail

env:
  FLOTILLA_BASE: eclipse-temurin:25-jre

jobs:
  soak:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    env:
      FLOTILLA_POD_IMAGE: flotilla-pod
      SEED: ${{ inputs.seed || 'random' }}
    steps:
      - uses: actions/checkout@v7
        with: { fetch-depth: 0, persist-credentials: false }
      - uses: actions/setup-java@v6
        with: { distribution: temurin, java-version: 25 }
      - name: Build the image that injects network faults
        run: |
          docker build --tag "$FLOTILLA_POD_IMAGE" - <<'END'
          FROM debian:12-slim
          RUN apt-get update && apt-get install -y --no-install-recommends iproute2 iptables
          END
      - name: Run the soak tier as root, which installs its tools
        run: |
          sudo --preserve-env=JAVA_HOME,FLOTILLA_BASE,FLOTILLA_POD_IMAGE env "PATH=$PATH" \
            bin/test --soak --install --seed "$SEED" -Dmemory.minutes=0 | tee "$RUNNER_TEMP/soak.log"
      - name: Verify that the container tests were included
        run: grep '^Docker:' "$RUNNER_TEMP/soak.log"
      - if: failure()
        run: sudo chown -R "$USER" .
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: soak-reports
          path: |
            **/target/*-reports
            **/target/chaos
            target/test.log
            target/tmp/**/*.log
          retention-days: 14

  # A job may take six hours, which the rest of the soak tier nearly fills.
  memory:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    env:
      SEED: ${{ inputs.seed || 'random' }}
    steps:
      - uses: actions/checkout@v7
        with: { persist-credentials: false }
      - uses: actions/setup-java@v6
        with: { distribution: temurin, java-version: 25 }
      - run: bin/test --soak --seed "$SEED" -Dit.test=MemoryRuleTest

  # Tests the harness: it must find each injected bug.
  self-test:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v7
        with: { persist-credentials: false }
      - uses: actions/setup-java@v6
        with: { distribution: temurin, java-version: 25 }
      - run: bin/chaos --self-test

  manifests:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
        with: { persist-credentials: false }
      - uses: actions/setup-java@v6
        with: { distribution: temurin, java-version: 25 }
      - run: sudo apt-get update && sudo apt-get install -y --no-install-recommends redis-tools
      - run: deploy/check compose
      - run: deploy/helm/check pods
