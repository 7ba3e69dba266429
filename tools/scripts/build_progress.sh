# The progress lines of a build: its steps, the elapsed time and the targets that are compiling. Needs progress.sh.

# compiling_targets DIRECTORY. Ninja reports a step only when it has ended, so the running ones are found among the processes.
compiling_targets() {
  local process
  for process in /proc/[0-9]*; do
    [ "$process/cwd" -ef "$1" ] || continue
    sed -nz '/^-o$/ { n; s|.*CMakeFiles/\([^/]*\)\.dir/.*|\1|p; }' "$process/cmdline" 2>/dev/null || true
  done | tr '\0' '\n' | awk '!seen[$0]++ { printf "%s%s", count++ ? ", " : "", $0 }'
}

# describe_build DIRECTORY LINE: LINE is Ninja's latest.
describe_build() {
  local steps= targets
  targets=$(compiling_targets "$1")
  [[ ! $2 =~ ^\[[0-9/]+\] ]] || steps=${BASH_REMATCH[0]}
  echo "$steps${targets:+${steps:+ }compiling $targets}"
}

# show_build_progress DIRECTORY: reads Ninja's output.
show_build_progress() { show_progress building '^(\[[0-9]+/[0-9]+\] |ninja: Entering|-- )' describe_build "$1"; }
