# Messages and progress lines for ./run. All of them go to stderr.

die() { printf 'run: %s\n' "$*" >&2; exit 1; }

# Prints each argument after a space, quoted for every POSIX shell. printf %q may use $'...', which dash misreads.
shell_words() {
  local word quote="'\\''"
  for word; do
    [[ $word =~ ^[[:alnum:]_./:=,@%+-]+$ ]] || word="'${word//\'/"$quote"}'"
    printf ' %s' "$word"
  done
}
say() { printf '%s\n' "$*" >&2; }

# show_progress LABEL PATTERN [DESCRIBE...]: reads a command's output. Prints the latest line that matches PATTERN every 10 s, even
# while the command is silent, and every other line at once. `DESCRIBE... LINE` prints a replacement for that latest line.
show_progress() {
  local label=$1 pattern=$2 start=$SECONDS shown=$SECONDS latest='' line='' part text status=0; shift 2
  while [ $status != 1 ]; do  # `read` returns 1 at the end of the input, and more than 128 after a timeout
    IFS= read -r -t 1 part && status=0 || status=$?
    line+=$part
    if [ $status -le 1 ] && [ -n "$line" ]; then
      if [[ $line =~ $pattern ]]; then latest=${line//$'\r'/ }; else say "$line"; fi
      line=
    fi
    if [ $((SECONDS - shown)) -ge "${QUORATE_PROGRESS_SECONDS:-10}" ]; then
      text=$latest
      [ $# = 0 ] || text=$("$@" "$latest" </dev/null)
      say "  $label, $((SECONDS - start)) s${text:+: ${text:0:100}}"
      shown=$SECONDS
    fi
  done
}

# quietly LABEL COMMAND...: shows progress, and the command's output only if it fails.
quietly() {
  local label=$1 log status=0; shift
  log=$(mktemp)
  "$@" </dev/null 2>&1 | tee "$log" | show_progress "$label" '^' || status=$?
  [ $status = 0 ] || { tail -n 60 "$log" >&2; say "failed: $*"; }
  rm -f "$log"
  return $status
}
