# The Maven builds that the scripts in bin start on demand.

# Maven's JVM flags for a build that compiles the project. They override .mvn/jvm.config, which suits short runs. The build is almost
# all javac on one thread, so C2 and the collector can use another core. The higher thresholds limit C2 to javac's hottest methods.
compiler_jvm_flags='-XX:-UseSerialGC -XX:+UseParallelGC -XX:InitialRAMPercentage=5 -XX:TieredStopAtLevel=4'
compiler_jvm_flags+=' -XX:Tier4InvocationThreshold=15000 -XX:Tier4MinInvocationThreshold=2000 -XX:Tier4CompileThreshold=40000'
# With the default optimizations, C2 is busy for the whole build while javac runs slow profiling code. These halve its work.
compiler_jvm_flags+=' -XX:MaxInlineLevel=3 -XX:FreqInlineSize=50 -XX:InlineSmallCode=500 -XX:-DoEscapeAnalysis -XX:LoopOptsCount=5'
# Reuse a small young generation to avoid page faults, copy syntax trees only once, and load the plugins without full collections.
compiler_jvm_flags+=' -XX:MaxNewSize=256m -XX:MaxTenuringThreshold=0 -XX:MetaspaceSize=128m'
! grep -qs '\[madvise\]' /sys/kernel/mm/transparent_hugepage/enabled || compiler_jvm_flags+=' -XX:+UseTransparentHugePages'

# project_version ROOT: prints the version in the parent POM, without starting Maven.
project_version() {
  sed -n 's,^  <version>\(.*\)</version>$,\1,p' "$1/pom.xml"
}

# launcher_build ROOT MODULES LOG [GOAL…]: packages these modules and their dependencies without compiling their tests.
# Prints each step to standard error, and Maven's output if the build fails.
launcher_build() {
  local line
  echo 'flotilla: starting Maven (the first build downloads it and the libraries) …' >&2
  if ! (
    set -o pipefail
    MAVEN_OPTS="$compiler_jvm_flags ${MAVEN_OPTS-}" \
      "$1/mvnw" -B -T2 -f "$1/pom.xml" -pl "$2" -am package "${@:4}" -Dmaven.test.skip=true 2>&1 </dev/null \
      | tee "$3" | while IFS= read -r line; do
      if [[ "$line" =~ ^\[INFO\]\ Building\ Flotilla\ ([a-z-]+)\ .*(\[[0-9]+/[0-9]+\])$ ]]; then
        echo "flotilla: building ${BASH_REMATCH[1]} ${BASH_REMATCH[2]} …" >&2
      fi
    done
  ); then
    grep -v '^\[INFO\]' "$3" >&2
    echo "flotilla: the build failed; Maven's full output is in $3" >&2
    return 1
  fi
}

# module_classpath ROOT MODULE main|test: prints the class path of the module's main or test classes, and compiles them first if a
# source is newer.
module_classpath() {
  local target="$1/$2/target"
  local file="$target/$3.classpath" started="$target/$3.started" log="$target/$3.log"
  local phase=compile scope=runtime classes="$target/classes" own="$1/$2/src/main"
  if [ "$3" = test ]; then
    phase=test-compile scope=test classes="$target/test-classes:$classes" own="$1/$2/src"
  fi
  local sources=("$1/pom.xml" "$1/$2/pom.xml" "$own" "$1/proto/src/main" "$1/chaos-tests/test-support/src/main")
  if [ ! -s "$file" ] || [ -n "$(find "${sources[@]}" -newer "$file" -print -quit)" ]; then
    echo "flotilla: compiling the $3 classes of $2 …" >&2
    mkdir -p "$target" && : >"$started" || return 1
    "$1/mvnw" -q -B -f "$1/pom.xml" -pl "$2" -am "$phase" dependency:build-classpath \
      -Dmdep.outputFile="target/$3.classpath" -DincludeScope="$scope" >"$log" 2>&1 </dev/null || {
      cat "$log" >&2
      rm -f "$file"
      return 1
    }
    # Maven does not rewrite an unchanged file. A source that was edited during the build stays newer.
    touch -r "$started" "$file"
  fi
  printf '%s\n' "$classes:$(<"$file")"
}
