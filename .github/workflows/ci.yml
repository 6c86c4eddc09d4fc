name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  plan:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@v7
        with: { persist-credentials: false }
      - id: list
        shell: bash # with pipefail
        run: .ci/run --list | jq -Rnr '"parts=\([inputs])"' >>"$GITHUB_OUTPUT"

  test:
    needs: plan
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.plan.outputs.parts) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 40
    # The conformance lists are those of Debian 12's Redis. An init process must reap the nodes that tests kill.
    container:
      image: debian:12
      options: --init --shm-size 1g
    env:
      LANG: C.UTF-8
    steps:
      - name: Install the basic tools
        run: |
          apt-get update
          apt-get install -y --no-install-recommends bzip2 ca-certificates curl git openssl patch procps unzip zstd
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the upgrade test builds an earlier commit
          persist-credentials: false
      - uses: actions/setup-java@v6
        with: { distribution: temurin, java-version: 25 }
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with: { init-shell: none }
      - run: .ci/run --share "$PART"
        env:
          PART: ${{ matrix.part }}
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: test-reports-${{ matrix.part }}
          path: |
            **/target/*-reports
            target/test.log
            target/tmp/**/*.log
          retention-days: 14

  kubernetes:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v7
        with: { persist-credentials: false }
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with: { init-shell: none }
      - run: micromamba create -y -p "$RUNNER_TEMP/tools" -c conda-forge etcd kubernetes-server kubernetes-client kubernetes-helm=4
      - run: PATH="$RUNNER_TEMP/tools/bin:$PATH" deploy/check kubernetes
        env:
          SERVICE_MONITOR_CRD: https://raw.githubusercontent.com/prometheus-operator/prometheus-operator/6adcebc5076c34f4f55f8f5f7b1e528929373ac7/example/prometheus-operator-crd/monitoring.coreos.com_servicemonitors.yaml
