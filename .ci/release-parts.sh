# The parts of the release checks. Sourced by .ci/release, after .ci/release-rule.sh.
#
# The functions run as conditions, so `set -e` does not apply to them.

# release_parts: prints "NAME MINUTES COMMAND…" for each part, first those that are most likely to fail: CI never runs them, and they put
# the nodes under pressure. The minutes are estimates for two 2.0 GHz cores, and at most 40.
release_parts() {
  local run
  cat <<'END'
soak-large-requests 15 soak LargeRequestsTest,AmplificationTest,!AmplificationTest#noCommand*
soak-memory 35 soak MemoryRuleTest#drawnEpisode* -Dmemory.minutes=30
soak-memory-uses 20 soak MemoryRuleTest,!MemoryRuleTest#drawnEpisode*
soak-amplification-shards 15 amplification noCommandAcrossShardsCrashesNode
soak-amplification-plain 15 amplification noCommandAtAllPlainPortsCrashesNode
soak-amplification-cluster 15 amplification noCommandCrashesNode
soak-other 20 other_soak_tests
soak-clients 8 soak BullMqTest,NodeRedisTest,SearchLibrariesTest,MonitoringTest
soak-image 8 with_docker soak ImageTest,FlotillaContainerTest
END
  for run in overload:8 slow-link:5 partial-failures:11 five-nodes:20 plain-ports:10 transactions:10 three-nodes:16 \
    containers:13 archive:8; do
    echo "local-reads-${run%:*} ${run#*:} chaos_run local-reads-${run%:*} ${run%:*} replicas"
    echo "chaos-${run%:*} ${run#*:} chaos_run chaos-${run%:*} ${run%:*} off"
  done
  cat <<'END'
kubernetes-1 24 kubernetes 1 2
kubernetes-2 24 kubernetes 2 2
upgrade 12 soak RollingUpgradeTest#lastRelease*
soak-older-upgrades 24 soak RollingUpgradeTest,!RollingUpgradeTest#lastRelease*
packages 16 packages_from_clone
soak-simulations 15 soak ShardSimulationTest,ForwardingSimulationTest
soak-budgets 20 soak CommandTableBudgetTest,LongestCommandTest
soak-porcupine 3 soak PorcupineVerdictsTest
soak-timing 8 bin/conformance --timing
END
  .ci/run --list | awk '{ print $1, ($1 == "core" ? 16 : 13), ".ci/run --share", $1 }'
}

# slice K N: prints the Kth of N consecutive groups of the lines on standard input. Fails if it is empty.
slice() {
  awk -v k="$1" -v n="$2" '{ line[NR] = $0 } END { for (i = 1; i <= NR; i++) if (int((i - 1) * n / NR) == k - 1) print line[i] }' | grep .
}

# shellcheck disable=SC2154 # bin/lib/docker.sh sets the reason
with_docker() (
  trap docker_engine_down EXIT
  if docker_engine_up && docker_base_up; then "$@"; else note_skip "$docker_engine_why"; fi
)

# soak TESTS [MAVEN ARGUMENT]...
soak() {
  bin/test --soak "-Dit.test=$1" "${@:2}"
}

# Runs the classes that no part names, except the short chaos runs, whose faults and workloads the release runs include.
other_soak_tests() {
  local named classes
  named="$(release_parts | grep -oE '[A-Za-z0-9]+Test' && printf '%s\n' ChaosRunTest ContainerChaosTest)"
  classes="$(classes_matching '@Tag\("(soak|docker)"\)' | grep -vwF "$named" | class_patterns)" && soak "$classes"
}

# amplification METHOD: takes all commands in turn for ten minutes. The nightly soak tier spends over an hour on each method.
amplification() {
  soak "AmplificationTest#$1" -Damplification.parts=1 -Damplification.seconds=600 -Dtests.timeout=1500
}

# The reports outlive the checkout, like the results.
# shellcheck disable=SC2154 # .ci/results.sh and .ci/release-rule.sh set them
chaos_reports="${results%/*}/chaos/${first_commit:0:12}"

# chaos_run PART NAME LOCAL_READS
chaos_run() {
  local command=(bin/chaos "--release=$2" --local-reads "$3" --report "$chaos_reports/$1")
  require_redis || : # If it is missing, bin/chaos says so.
  if [ "$2" = containers ]; then with_docker "${command[@]}"; else "${command[@]}"; fi
}

# kubernetes K N
kubernetes() {
  deploy/helm/soak --list | slice "$@" | xargs -r deploy/helm/soak
}

# A clone has only committed files. The tested packages end up in target/packages.
packages_from_clone() (
  clone="$(mktemp -d)" || exit
  trap 'rm -rf -- "$clone"' EXIT
  git clone -q "file://$PWD" "$clone" && mkdir -p target/releases "$clone/target" || exit
  ln -s "$PWD/target/releases" "$clone/target/" # The previous release's package is built only once.
  (cd "$clone" && bin/package && bin/package --check) && rm -rf target/packages && mv "$clone/target/packages" target/
)
