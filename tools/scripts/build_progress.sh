# The progress lines of a build: its steps, the remaining time and the targets that are compiling. Needs progress.sh.

# planned_steps DIRECTORY TARGETS...: prints Ninja's dry run. With the manifest's usual name, that run would stop at CMake's
# check of file patterns, which is never up to date.
planned_steps() {
  echo 'include build.ninja' >"$1/dry_run.ninja"
  NINJA_STATUS='' ninja -C "$1" -f dry_run.ninja -n "${@:2}" 2>&1 || true
}

# compiling_targets DIRECTORY. Ninja reports a step only when it has ended, so the running ones are found among the processes.
compiling_targets() {
  local process
  for process in /proc/[0-9]*; do
    [ "$process/cwd" -ef "$1" ] || continue
    sed -nz '/^-o$/ { n; s|.*CMakeFiles/\([^/]*\)\.dir/.*|\1|p; }' "$process/cmdline" 2>/dev/null || true
  done | tr '\0' '\n' | awk '!seen[$0]++ { printf "%s%s", count++ ? ", " : "", $0 }'
}

# describe_build SECONDS LINE: uses the variables of show_build_progress.
describe_build() {
  local remaining targets
  remaining=$(awk -f tools/scripts/remaining_time.awk -v elapsed="$1" -v jobs="$jobs" - "$directory" <<<"$plan
$earlier_log")
  targets=$(compiling_targets "$directory")
  [[ ! $2 =~ ^\[[0-9/]+\] ]] || printf '%s ' "${BASH_REMATCH[0]}"
  echo "$remaining${targets:+, compiling $targets}"
}

# show_build_progress DIRECTORY JOBS PLAN: reads Ninja's output. PLAN is the output of planned_steps.
show_build_progress() {
  local directory=$1 jobs=$2 plan=$3 earlier_log
  earlier_log=$(cat "$directory/.ninja_log" 2>/dev/null || true)
  show_progress building '^(\[[0-9]+/[0-9]+\] |ninja: Entering|-- )' describe_build
}
