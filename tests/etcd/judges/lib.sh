# Functions for the judges that are shell scripts. Their argument is HOST:PORT[,HOST:PORT...] of a cluster that may be
# written to and compacted. Programs that they start listen on 127.0.0.1, from JUDGE_PORT to JUDGE_PORT+9.
# shellcheck disable=SC2034  # the judges use these variables
set -u
[ $# = 1 ] || { echo "usage: $0 HOST:PORT[,HOST:PORT...]" >&2; exit 2; }
endpoints=${1//http:\/\//}
urls=http://${endpoints//,/,http://}
here=$(cd "$(dirname "$0")" && pwd)
port=${JUDGE_PORT:-24500}
work=$(mktemp -d)
run=judge$$x$RANDOM
started=()
right=0
wrong=0
export ETCDCTL_API=3 NO_PROXY=127.0.0.1 no_proxy=127.0.0.1

need() { for program; do command -v "$program" >/dev/null || { echo "$program is not in PATH: see $here/README.md" >&2; exit 2; }; done; }
ctl() { etcdctl --endpoints="$endpoints" "$@"; }
# start NAME COMMAND...: runs it in the background, and sets $last to its process ID.
start() { "${@:2}" >>"$work/$1.log" 2>&1 & last=$!; started+=("$last"); }
# stop PID [SIGNAL]
stop() {
  local pid rest=()
  kill -"${2:-TERM}" "$1" 2>/dev/null
  wait "$1" 2>/dev/null
  for pid in "${started[@]}"; do [ "$pid" = "$1" ] || rest+=("$pid"); done
  started=("${rest[@]}")
}
# within SECONDS COMMAND...: repeats the command until it succeeds.
within() { local end=$((SECONDS + $1)); until "${@:2}" >/dev/null 2>&1; do [ $SECONDS -lt $end ] || return 1; sleep 0.3; done; }
# same WHAT EXPECTED SEEN
same() {
  if [ "$2" = "$3" ]; then right=$((right + 1)); echo "RIGHT $1"
  else wrong=$((wrong + 1)); echo "WRONG $1: expected '$2', saw '$(echo "$3" | tr '\n' ' ' | cut -c1-300)'"; return 1; fi
}
# check WHAT COMMAND...
check() { local said; said=$("${@:2}" 2>&1) && same "$1" ok ok || same "$1" ok "failed $said"; }
# has WHAT PATTERN TEXT
has() { if grep -qE -- "$2" <<<"$3"; then same "$1" ok ok; else same "$1" "$2" "$3"; fi; }
finish() {
  local code=$?
  while [ ${#started[@]} -gt 0 ]; do stop "${started[-1]}"; done
  if [ -n "${JUDGE_KEEP:-}" ]; then echo "logs are in $work" >&2; else rm -rf "$work"; fi
  [ "$code" != 2 ] || exit 2
  echo "$right passed, $wrong failed"
  exit $((wrong > 0 || right == 0))
}
trap finish EXIT
