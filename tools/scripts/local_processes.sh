# Starts and finds the processes of the local cluster, and finds the owners of ports. Needs `state` of local_cluster.sh.
# shellcheck disable=SC2154  # local_cluster.sh defines `state`

command_line() { tr '\0' ' ' 2>/dev/null <"/proc/$1/cmdline"; }
works_here() { [ "/proc/$1/cwd" -ef . ]; }
is_paused() { grep -qs '^State:.T' "/proc/$1/status"; }

# A process keeps its ports until its last thread has ended. It may then remain as a zombie.
has_ended() { ! grep -qs '^State:.[^ZX]' "/proc/$1"/task/*/status; }

# is_own_node ID PID. A pid file alone proves nothing, because pids are reused and checkouts are copied. The working directory
# follows a renamed checkout, and the open log identifies a node whose pid file was deleted.
is_own_node() {
  works_here "$2" && [[ $(command_line "$2") == *"quorated --id $1 --cluster "*"/$state/node$1 --peer-addr "* ]] || return 1
  grep -qsx "$2" "$state/node$1.pid" || [[ $(readlink "/proc/$2/fd/1") == "$(readlink -m "$state/node$1.log")"* ]]
}

# Prints the pid of node ID if this checkout started it and it still runs.
node_pid() {
  local pid
  # shellcheck disable=SC2013  # each line is one number
  for pid in $(grep -lsz "/$state/node$1\$" /proc/[0-9]*/cmdline | cut -d/ -f3); do
    if is_own_node "$1" "$pid"; then echo "$pid"; return 0; fi
  done
  return 1
}

# was_moved ID PID: whether the node still looks for its data under an earlier path of the checkout.
was_moved() { [[ $(command_line "$2") =~ \ --data-dir\ (.*)/$state/node$1\  && ! ${BASH_REMATCH[1]} -ef . ]]; }

# listener_inode PORT ADDRESS_PATTERN: the first socket that listens there. Addresses are hexadecimal, in the machine's byte order.
listener_inode() {
  cat /proc/net/tcp /proc/net/tcp6 2>/dev/null |
    awk -v local="^($2):$(printf %04X "$1")\$" '$4 == "0A" && $2 ~ local { print $10; exit }' || true
}

# Prints the pid that listens on a TCP port of 127.0.0.1, "hidden" if this user cannot see it, and nothing if the port is free.
listener_pid() {
  local inode pid
  inode=$(listener_inode "$1" '(0+FFFF0*)?(0100007F|7F000001|00000000)')
  if [ -z "$inode" ]; then
    inode=$(listener_inode "$1" '0+')
    # /proc does not show whether a listener on [::] also covers IPv4.
    [ -z "$inode" ] || timeout 2 bash -c ": </dev/tcp/127.0.0.1/$1" 2>/dev/null || [ $? = 124 ] || inode=
  fi
  [ -n "$inode" ] || return 0
  pid=$(find /proc/[0-9]*/fd -lname "socket:\[$inode\]" -print -quit 2>/dev/null | cut -d/ -f3 || true)
  echo "${pid:-hidden}"
}

# Describes the process that listens on a TCP port. Prints nothing if the port is free.
port_owner() {
  local pid; pid=$(listener_pid "$1")
  case $pid in
    '') ;;
    hidden) echo "a process of another user" ;;
    *) echo "pid $pid ($(cat "/proc/$pid/comm" 2>/dev/null || echo gone)) in $(readlink "/proc/$pid/cwd")" ;;
  esac
}

# start_detached LOG COMMAND...: starts a process that outlives this script, and sets $!. Its own session protects it from Ctrl-C.
# It inherits no descriptor, because it would hold the caller's locks and pipes for as long as it runs.
start_detached() {
  (
    for descriptor in /proc/self/fd/*; do
      descriptor=${descriptor##*/}
      ((descriptor <= 2)) || exec {descriptor}>&-
    done
    exec setsid nohup "${@:2}"
  ) >>"$1" 2>&1 </dev/null &
}

# node_pid cannot recognize a new process reliably until it has passed through setsid and nohup.
await_exec() {
  local words deadline=$((SECONDS + 10))
  until has_ended "$1" || [ $SECONDS -ge $deadline ]; do
    words=$(command_line "$1") || true
    [[ $words != *"quorated --id "* || $words =~ ^(setsid|nohup) ]] || return 0
    sleep 0.02
  done
}

# await_end SECONDS PIDS...: fails if one of them still runs after that time.
await_end() {
  local pid deadline=$((SECONDS + $1))
  for pid in "${@:2}"; do
    until has_ended "$pid"; do
      [ $SECONDS -lt $deadline ] || return 1
      sleep 0.1
    done
  done
}
