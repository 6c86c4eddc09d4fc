# JVM flags for Flotilla's processes, each with its reason. Sourced by bin/flotilla.
# Operators add flags through FLOTILLA_NODE_OPTS and FLOTILLA_CLI_OPTS, which come last and therefore take precedence.

# max_heap_mib FLAGS: prints the maximum heap size that these JVM flags set, in MiB, or nothing. As in the JVM, the last one counts.
max_heap_mib() {
  local words word mib='' size
  read -r -a words <<<"$1" || :
  for word in ${words[@]+"${words[@]}"}; do
    [[ "$word" =~ ^-(Xmx|XX:MaxHeapSize=)([0-9]+)([kKmMgGtT]?)$ ]] || continue
    size=$((10#${BASH_REMATCH[2]}))
    case "${BASH_REMATCH[3]}" in
      '') mib=$((size >> 20)) ;;
      [kK]) mib=$((size >> 10)) ;;
      [mM]) mib=$size ;;
      [gG]) mib=$((size << 10)) ;;
      *) mib=$((size << 20)) ;;
    esac
  done
  echo "$mib"
}

# selects_other_collector FLAGS: succeeds if these JVM flags, or an options file that they name, rule out G1.
selects_other_collector() {
  local words word pattern='-XX:(\+Use(Serial|Parallel|Z|Shenandoah|Epsilon)GC|-UseG1GC|\+AggressiveHeap)'
  read -r -d '' -a words <<<"$1" || :
  for word in ${words[@]+"${words[@]}"}; do
    case "$word" in
      @*) grep -Eqs "^[^#]*$pattern" "${word#@}" && return 0 ;;
      -XX:VMOptionsFile=*) grep -Eqs "^[^#]*$pattern" "${word#*=}" && return 0 ;;
      *) [[ "$word" =~ $pattern ]] && return 0 ;;
    esac
  done
  return 1
}

# jvm_flags ROLE FEATURE_VERSION [MAX_HEAP_MIB [OPERATOR_FLAGS]]: prints the flags for a node or the CLI on that JDK, one per line.
jvm_flags() {
  # Netty's epoll transport and its buffers use native code.
  echo '--enable-native-access=ALL-UNNAMED'
  if [ "$2" -ge 23 ]; then
    # Netty, protobuf and Ratis still use sun.misc.Unsafe; without this flag the JDK prints a warning at every start.
    echo '--sun-misc-unsafe-memory-access=allow'
  fi
  case "$1" in
    node)
      # After an OutOfMemoryError a thread may have died, so the node cannot be trusted. It exits; its Raft log remains intact.
      echo '-XX:+ExitOnOutOfMemoryError'
      # Write the JVM's crash report to standard error with the node's other output, not to the working directory.
      echo '-XX:+ErrorFileToStderr'
      # The service and the image have their host or container to themselves. The JVM's default of 25 % is meant for shared hosts.
      [ -z "${FLOTILLA_HEAP_PERCENT-}" ] || echo "-XX:MaxRAMPercentage=$FLOTILLA_HEAP_PERCENT"
      # Start with a small heap that grows with the data. The default initial size is 1/64 of the host's memory, and G1 lets all of
      # that, and more, fill with garbage before its first collection. Measured in one idle cluster on a 24 GB host, a few minutes
      # after startup: 640 MB resident by default, 250 MB with this flag. The choice of collector matters less (Serial: 220 MB).
      # The JVM refuses an initial size above the maximum.
      if [ -z "${3-}" ] || [ "$3" -ge 64 ]; then
        echo '-Xms64m'
      fi
      # Pauses must stay well below the election timeout of 500 ms. While data is loaded, the whole young generation survives and is
      # copied, and G1 keeps it at 5 % of the heap or more unless it is given another minimum.
      echo '-XX:NewSize=16m'
      # The JVM refuses to start with two collectors.
      if ! selects_other_collector "${JAVA_TOOL_OPTIONS-} ${JDK_JAVA_OPTIONS-} ${_JAVA_OPTIONS-} ${4-}"; then
        # With one CPU or less than 2 GB the default is Serial, which stops the node to collect the old generation.
        echo '-XX:+UseG1GC'
        # A pause takes twice as long as G1 predicts when other processes compete for the CPUs.
        echo '-XX:MaxGCPauseMillis=25'
        # Regardless of the pause target, a mixed collection copies at least 1/N of the candidate regions. The default is 8.
        echo '-XX:G1MixedGCCountTarget=64'
        # Garbage that mixed collections leave stays resident and counts as live. The default is 5 % of the heap.
        echo '-XX:G1HeapWastePercent=2'
        # G1 grows the heap when pauses take 1/(N+1) of the time. That saves little with a bounded young generation. The default is 12.
        echo '-XX:GCTimeRatio=4'
      fi
      # The pause target alone lets the young generation grow to 60 % of the heap while little survives. The next burst of writes or
      # snapshot load then causes a pause of up to a second, and all of that space stays resident. Smaller heaps need no limit.
      if [ -z "${3-}" ] || [ "$3" -ge 192 ]; then
        echo '-XX:MaxNewSize=64m'
      fi
      if [ "$2" -ge 22 ] && [ -e /etc/ld.so.cache ]; then
        # With glibc, return the native memory that the JIT compiler and the collector have freed.
        echo '-XX:TrimNativeHeapInterval=4000'
      fi
      # Netty's leak detector samples one buffer in 4096 instead of one in 128. Each sample costs two stack traces, which at the
      # default rate take 2 to 3% of the socket thread's time for GET with a pipeline of 16.
      echo '-Dio.netty.leakDetection.samplingInterval=4096'
      # Reduce C2 inlining. This saves a quarter to a half of C2's work, which competes for CPU during the first seconds of load.
      # Warm SET and GET results are within 0.05 of those with the defaults.
      echo '-XX:InlineSmallCode=800'
      echo '-XX:FreqInlineSize=150'
      echo '-XX:MaxInlineLevel=9'
      # Queue a method for C2 after 8192 calls instead of 2048, so per-command code is compiled before per-log-entry code.
      echo '-XX:Tier2InvokeNotifyFreqLog=13'
      if grep -qs '\[madvise\]' /sys/kernel/mm/transparent_hugepage/enabled; then
        # Use 2 MB pages for the heap when Linux provides them on request. The heap grows under load, and the first access to each
        # page causes a fault. Measured for SET with a pipeline of 64 on a VM: page faults per node drop from 4,000-7,000 a second
        # to below 30, and a follower spends 0.9 us less kernel time per SET.
        echo '-XX:+UseTransparentHugePages'
      fi
      if [ "$2" -ge 25 ]; then
        # 8-byte object headers instead of 12: headers dominate the size of small values. A product feature since JDK 25.
        echo '-XX:+UseCompactObjectHeaders'
      fi
      ;;
    cli)
      # Keep JVM warnings out of the command's results, which go to standard output.
      echo '-Xlog:disable'
      echo '-Xlog:all=warning:stderr'
      # A CLI command runs for about a second, so it needs neither C2 nor GC threads.
      echo '-XX:TieredStopAtLevel=1'
      echo '-XX:+UseSerialGC'
      ;;
  esac
}
