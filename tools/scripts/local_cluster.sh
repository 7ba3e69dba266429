# ./run cluster, node, stop and observe. Needs `bin` and `programs` of ./run, and the scripts that it sources.
# shellcheck disable=SC2154  # ./run defines `bin`

# The local cluster: nodeN/ (data), nodeN.pid, nodeN.log, size (its founders), members (ids, as it is now), imported,
# etcd (present if the nodes serve the etcd API), port-offset (local_ports.sh)
readonly state=.quorate
readonly sample_data=examples/elements.tsv sample_key=element/iron

source tools/scripts/local_ports.sh

# ---- Nodes ----

serves_etcd() { [ -f "$state/etcd" ]; }
cluster_size() { cat "$state/size" 2>/dev/null || echo 0; }

member_ids() { cat "$state/members" 2>/dev/null || seq "$(cluster_size)"; }

founders() {
  local id list=
  for ((id = 1; id <= $(cluster_size); id++)); do list+=,$id=127.0.0.1:$(peer_port "$id"); done
  echo "${list#,}"
}

# addresses PORT_FUNCTION [BUT_FOR_ID]: of all members.
addresses() {
  local id list=
  for id in $(member_ids); do [ "$id" = "${2:-}" ] || list+=,127.0.0.1:$($1 "$id"); done
  echo "${list#,}"
}

endpoints() { addresses client_port; }

# With certificates, all speak TLS. `quorate` finds its own in the environment.
readonly certs=$state/certs
readonly inherited_tls_variables=${!QUORATE_TLS*}
use_certificates() {
  # shellcheck disable=SC2086  # one word per variable
  unset $inherited_tls_variables  # The shell may still have the exports of an earlier cluster.
  [ -d "$certs" ] || return 0
  export QUORATE_TLS_AUTHORITY=$PWD/$certs/authority.crt QUORATE_TLS_CERTIFICATE=$PWD/$certs/client.crt \
    QUORATE_TLS_KEY=$PWD/$certs/client.key
}

make_certificates() {
  "$bin/quorate" certs create "$certs" --cluster local --hosts "$1=127.0.0.1" >/dev/null || die "cannot create a certificate for node $1"
}

# A copied checkout has the same addresses and cluster ID, so its nodes and commands would act on the original's cluster.
require_no_other_cluster() {
  local id pid
  for id in $(member_ids); do
    ! node_pid "$id" >/dev/null || continue
    pid=$(listener_pid "$(client_port "$id")")
    works_here "$pid" || require_free_port "$id" "$(client_port "$id")"
  done
}

require_state_of_running_nodes() {
  [ "$(cluster_size)" != 0 ] || [ -z "$(running_nodes)" ] ||
    die "$state was deleted, but its nodes still run. End them with ./run stop"
}

# start_node ID [--bootstrap]
start_node() {
  local id=$1 begin; shift
  begin=("$@")
  [ $# != 0 ] || begin=(--join "$(addresses peer_port "$id")")  # which says nothing to a node that has its data
  require_free_ports "$id"
  ! serves_etcd || begin+=(--etcd-addr "127.0.0.1:$(etcd_port "$id")")
  if [ -d "$certs" ]; then
    make_certificates "$id"
    begin+=(--tls-authority "$PWD/$certs/authority.crt" --tls-certificate "$PWD/$certs/member$id.crt"
      --tls-key "$PWD/$certs/member$id.key")
  fi
  start_detached "$state/node$id.log" "$bin/quorated" --id "$id" --cluster "$(founders)" --data-dir "$PWD/$state/node$id" \
    --peer-addr "127.0.0.1:$(peer_port "$id")" --client-addr "127.0.0.1:$(client_port "$id")" \
    --http-addr "127.0.0.1:$(http_port "$id")" "${begin[@]}"
  echo $! >"$state/node$id.pid"
  await_exec $!
}

# Every node answers, knows a leader that has committed, and holds what was committed.
wait_ready() {
  local id answer deadline=$((SECONDS + 60))
  for id in $(member_ids); do
    while answer=$(http_get "$(http_port "$id")" /readyz); [[ "$answer" != 200* ]]; do
      node_pid "$id" >/dev/null || { tail -n 5 "$state/node$id.log" >&2; die "node $id has stopped. See $state/node$id.log"; }
      [ $SECONDS -lt $deadline ] || die "node $id is not ready after 60 s: ${answer:-no answer}. See $state/node$id.log"
      sleep 0.1
    done
  done
}

# ---- ./run cluster ----

check_size() {
  local want=$1 have=$2
  [[ "$want" =~ ^[0-9]+$ ]] || die "cluster takes a number of nodes, not '$want'"
  [ "$want" -ge 1 ] && [ "$want" -le 9 ] || die "cluster takes 1 to 9 nodes, not $want"
  [ $((want % 2)) = 1 ] || die "$want nodes tolerate no more failures than $((want - 1)): use an odd number"
  [ "$have" = 0 ] || [ "$have" = "$want" ] ||
    die "$state holds a cluster bootstrapped with $have nodes, not $want. Resume it with ./run cluster," \
      "grow it with ./run node $((have + 1)) add, or delete it with ./run stop --wipe"
}

stop_moved_nodes() {
  local id pid
  for id in $(member_ids); do
    pid=$(node_pid "$id") && was_moved "$id" "$pid" || continue
    say "restarting node $id, because the checkout has moved"
    stop_nodes "$id"
  done
}

start_missing_nodes() {
  local id pid boot
  for id in $(member_ids); do
    if pid=$(node_pid "$id"); then
      is_paused "$pid" && { say "node $id is paused, resuming it"; kill -CONT "$pid"; }
      continue
    fi
    boot=()
    if [ ! -f "$state/node$id/IDENTITY" ]; then  # written last, so that a first boot that was cut short is repeated
      # A member that lost its disk must not come back empty under its old name: it has forgotten its votes.
      [ ! -f "$state/imported" ] || die "the data in $state/node$id is missing. Restore it from the other nodes with ./run node $id replace," \
        "or delete the cluster with ./run stop --wipe"
      boot=(--bootstrap)
    fi
    start_node "$id" "${boot[@]}"
  done
}

# The ids of the running nodes that were started without the etcd port.
nodes_without_etcd() {
  local id
  for id in $(running_nodes); do grep -qsxz -e --etcd-addr "/proc/$(node_pid "$id")/cmdline" || echo "$id"; done
}

# Restarts one node at a time, so that the cluster stays available.
open_etcd_ports() {
  local id
  for id in $(nodes_without_etcd); do
    say "restarting node $id to open its etcd port"
    stop_nodes "$id"
    start_node "$id"
    wait_ready
  done
}

# Keeps a prefix that the user has chosen. A new cluster needs a moment to agree on its feature version.
enable_history() {
  local quorate=("$bin/quorate" --endpoints "$(endpoints)") output deadline=$((SECONDS + 10))
  [[ $("${quorate[@]}" --json history status) != *'"enabled":true'* ]] || return 0
  say "switching history on for all keys, because the etcd API needs it"
  until output=$("${quorate[@]}" history on --yes 2>&1); do
    [ $SECONDS -lt $deadline ] || die "cannot switch history on: $output"
    sleep 0.1
  done
}

import_sample_data() {
  ! grep -qsx "$sample_data" "$state/imported" || return 0
  say "importing sample data: the chemical elements in $sample_data"
  "$bin/quorate" --endpoints "$(endpoints)" import --format lines "$sample_data" ||
    die "the import did not finish. Run ./run cluster to retry"
  echo "$sample_data" >"$state/imported"
}

# show_read NODE LEVEL: one read, and what its reply says about itself.
show_read() {
  local value certificate errors; errors=$(mktemp)
  value=$("$bin/quorate" --endpoints "$(endpoints)" -v --node "$1" get $sample_key --read "$2" 2>"$errors") || value='(no value)'
  certificate=$(head -n 1 "$errors")
  rm -f "$errors"
  printf '  get %s through node %s, %-14s %-6s %s\n' $sample_key "$1" "${2%%:q1*}:" "$value" "$certificate"
}

# The levels side by side on the last node: current, not older than a bound, not behind one's own write, whatever is there.
show_reads() {
  local id token
  for id in $(member_ids); do show_read "$id" strong; done
  token=$("$bin/quorate" --endpoints "$(endpoints)" --json put tour "$(date -u)" | sed -n 's/.*"token":"\([^"]*\)".*/\1/p')
  show_read "$id" bounded:200ms
  show_read "$id" "session:$token"
  show_read "$id" eventual
}

cluster() {
  local have size= secure= etcd=
  while [ $# != 0 ]; do
    case $1 in
      --secure) secure=yes ;;
      --etcd) etcd=yes ;;
      --port-offset) choose_port_offset "${2:-}"; shift ;;
      --port-offset=*) choose_port_offset "${1#*=}" ;;
      --*) die "unknown option '$1': usage is ./run cluster [N] [--secure] [--etcd] [--port-offset N]" ;;
      *) size=${size:-$1} ;;
    esac
    shift
  done
  have=$(cluster_size); size=${size:-$have}; [ "$size" != 0 ] || size=3
  check_size "$size" "$have"
  require_state_of_running_nodes
  [ -z "$secure" ] || [ -d "$certs" ] || [ "$have" = 0 ] ||
    die "this cluster was bootstrapped without TLS. See docs/operations/tls.md to enable it, or delete the cluster with ./run stop --wipe"
  require_cluster_ports "$size" "$etcd"
  save_port_offset
  if [ -n "$secure" ] || [ -d "$certs" ]; then programs secure quorated quorate; else programs '' quorated quorate; fi
  mkdir -p "$state"
  exec 9>"$state/lock"; flock -n 9 || die "another ./run cluster is in progress"
  [ "$(saved_port_offset)" = "$port_offset" ] || die "another ./run cluster has changed the port offset"
  require_cluster_ports "$size" "$etcd"  # The build may have taken minutes.
  [ -z "$secure" ] || [ -d "$certs" ] || make_certificates 1
  use_certificates
  echo "$size" >"$state/size"
  [ -f "$state/members" ] || seq "$size" >"$state/members"
  size=$(member_ids | wc -l)
  stop_moved_nodes
  [ "$(running_nodes | wc -l)" != "$size" ] || say "the cluster is already running"
  [ -z "$etcd" ] || touch "$state/etcd"
  start_missing_nodes
  wait_ready
  ! serves_etcd || open_etcd_ports
  import_sample_data
  [ -z "$etcd" ] || enable_history

  say "$size nodes are up:"
  "$bin/quorate" --endpoints "$(endpoints)" status
  show_reads
  what_next
  ! serves_etcd || what_next_with_etcd
}

leader_id() {
  "$bin/quorate" --endpoints "$(endpoints)" --json status | sed -n 's/.*"leader":\([0-9]\).*/\1/p' | sort | uniq -c |
    sort -rn | awk 'NR == 1 { print $2 }'
}

what_next() {
  local cli=$bin/quorate leader curl=http
  if [ -d "$certs" ]; then
    curl="--cacert $certs/authority.pem https"
    printf '\nTo use TLS from this shell:\n  export%s \\\n   %s\n' \
      "$(shell_words "QUORATE_TLS_AUTHORITY=$QUORATE_TLS_AUTHORITY")" \
      "$(shell_words "QUORATE_TLS_CERTIFICATE=$QUORATE_TLS_CERTIFICATE" "QUORATE_TLS_KEY=$QUORATE_TLS_KEY")"
  elif [ -n "$inherited_tls_variables" ]; then
    printf '\nThis cluster does not use TLS. To reach it from this shell:\n  unset %s\n' "$inherited_tls_variables"
  fi
  [ "$(endpoints)" = 127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003 ] || cli="$cli --endpoints $(endpoints)"
  leader=$(leader_id)
  cat <<NEXT

Try:
  $cli put hello world
  $cli get hello --read eventual --node 2      # also prints the freshness certificate on a terminal
  $cli get hello --read bounded:50ms --explain # show how the read was served and the cost of each level
  $cli scan element/c
  ./run node $leader kill; $cli get hello      # kill the leader and read again
  ./run node $leader start; $cli status
  ./run node 4 add; ./run node 4 remove            # change the membership online
  $cli bench --workload ycsb-b --duration 5s
  curl $curl://127.0.0.1:$(http_port "$(member_ids | head -n 1)")/metrics           # also /status, /readyz, /healthz
  ./run node $leader log; ./run stop               # keeps the data (add --wipe to delete it)
NEXT
}

what_next_with_etcd() {
  local urls; urls=$(addresses etcd_port)
  local etcdctl="etcdctl --endpoints $urls"
  if [ -d "$certs" ]; then
    etcdctl="etcdctl --endpoints https://${urls//,/,https://} --cacert $certs/authority.pem"
    etcdctl+=" --cert $certs/client.crt --key $certs/client.key"
  fi
  cat <<NEXT

Try the etcd API$(has etcdctl || echo ' (etcdctl is in the Debian package etcd-client)'):
  $etcdctl put hello etcd
  $etcdctl endpoint status -w table
NEXT
}

# ---- ./run node, stop ----

node() {
  local id=${1:-} action=${2:-} pid
  use_certificates
  require_state_of_running_nodes
  [ "$(cluster_size)" != 0 ] || die "no local cluster exists: start one with ./run cluster"
  [[ "$id" =~ ^[1-9]$ ]] || die "node takes an id from 1 to 9, not '$id'"
  [[ ! $action =~ ^(add|remove|replace|start)$ ]] || require_no_other_cluster
  if [ "$action" = add ]; then add_node "$id"; return; fi
  member_ids | grep -qx "$id" || die "node $id is not a member. The members are: $(member_ids | xargs)"
  pid=$(node_pid "$id") || pid=
  case $action in
    kill | pause | resume)
      [ -n "$pid" ] || { require_no_other_cluster; die "node $id is not running: start it with ./run node $id start"; }
      local -A signal=([kill]=KILL [pause]=STOP [resume]=CONT)
      kill "-${signal[$action]}" "$pid"; say "node $id (pid $pid): sent SIG${signal[$action]}" ;;
    start)
      [ -z "$pid" ] || die "node $id is already running (pid $pid)"
      start_node "$id"
      sleep 0.3
      node_pid "$id" >/dev/null || { tail -n 5 "$state/node$id.log" >&2; die "node $id did not start. See $state/node$id.log"; }
      say "node $id: started, pid $(cat "$state/node$id.pid")" ;;
    log)
      if [ -t 1 ]; then exec tail -n 40 -F "$state/node$id.log"; else exec tail -n 200 "$state/node$id.log"; fi ;;
    remove) remove_node "$id" ;;
    replace)
      kill_node "$id"
      require_free_port "$id" "$(client_port "$id")"
      rm -rf "$state/node$id"
      start_node "$id"
      "$bin/quorate" --endpoints "$(endpoints)" member replace "$id" ;;
    *) die "node takes add, remove, replace, kill, pause, resume, start or log, not '$action'" ;;
  esac
}

add_node() {
  ! member_ids | grep -qx "$1" || [ ! -f "$state/node$1/IDENTITY" ] || die "node $1 is already a member"
  node_pid "$1" >/dev/null || start_node "$1"
  "$bin/quorate" --endpoints "$(endpoints)" member add "$1=127.0.0.1:$(peer_port "$1")"
  { member_ids; echo "$1"; } | sort -nu >"$state/members.tmp"
  mv "$state/members.tmp" "$state/members"
}

# It ends by itself once it knows; its data is of no use any more.
remove_node() {
  "$bin/quorate" --endpoints "$(endpoints)" member remove "$1"
  member_ids | grep -vx "$1" >"$state/members.tmp"
  mv "$state/members.tmp" "$state/members"
  local deadline=$((SECONDS + 10)) pid
  while pid=$(node_pid "$1") && [ $SECONDS -lt $deadline ]; do sleep 0.1; done
  [ -z "$pid" ] || kill -KILL "$pid"
  rm -rf "$state/node$1" "$state/node$1.pid"
}

running_nodes() {
  local id
  for id in 1 2 3 4 5 6 7 8 9; do node_pid "$id" >/dev/null && echo "$id"; done
  return 0
}

kill_node() {
  local pid
  pid=$(node_pid "$1") || return 0
  kill -KILL "$pid" 2>/dev/null || true
  await_end 10 "$pid" || die "node $1 (pid $pid) still runs 10 s after SIGKILL"
}

# stop_nodes IDS...
stop_nodes() {
  local id pid pids=()
  for id in "$@"; do
    pid=$(node_pid "$id") || continue
    # A clean shutdown would write to the old path, which may belong to another checkout by now.
    if was_moved "$id" "$pid"; then kill_node "$id"; continue; fi
    pids+=("$pid")
    { kill -TERM "$pid" && kill -CONT "$pid"; } 2>/dev/null || true
  done
  ! await_end 10 "${pids[@]}" || return 0
  for id in "$@"; do
    node_pid "$id" >/dev/null || continue
    say "node $id did not stop within 10 s: killing it (acknowledged writes are safe)"
    kill_node "$id"
  done
}

# Prints a line for each member with a port in use. Without a list of members, it checks the default three.
occupied_ports() {
  local id ids port owner
  ids=$(member_ids)
  for id in ${ids:-1 2 3}; do
    for port in "$(client_port "$id")" "$(peer_port "$id")" "$(http_port "$id")"; do
      owner=$(port_owner "$port")
      [ -z "$owner" ] || { echo "  port $port is in use by $owner"; break; }
    done
  done
}

# A node that was started by hand or by another user holds the lock of its data directory.
wipe() {
  local lock
  for lock in "$state"/node?/LOCK; do
    [ ! -f "$lock" ] || flock -n "$lock" true ||
      die "${lock%/*} is in use by a process that ./run cannot stop, so the data was kept"$'\n'"$(occupied_ports)"
  done
  rm -rf "$state"
  save_port_offset
}

stop() {
  local occupied
  [ -z "${1:-}" ] || [ "$1" = --wipe ] || die "unknown argument '$1': usage is ./run stop [--wipe]"
  # shellcheck disable=SC2046  # one word per node
  stop_nodes $(running_nodes)
  rm -f "$state"/node?.pid
  [ -z "${1:-}" ] || wipe
  occupied=$(occupied_ports)
  [ -z "$occupied" ] || die "${1:+the data is deleted, but }these processes were not recognized as this checkout's nodes, and still run." \
    "For the nodes of another checkout, use ./run stop there:"$'\n'"$occupied"
  say "stopped${1:+ and deleted the data}"
}

# ---- ./run observe ----

# In the foreground, with data of its own that goes when it ends.
observe() {
  local program targets port owner options=() scheme='scheme: http'
  port=$(prometheus_port)
  local pages=http://127.0.0.1:$port
  [ ! -d "$certs" ] || scheme="scheme: https, tls_config: {ca_file: $PWD/$certs/authority.pem}"
  [ -n "$(running_nodes)" ] || die "no local cluster is running: start one with ./run cluster"
  owner=$(port_owner "$port"); [ -z "$owner" ] || die "port $port is in use by $owner"
  program=$(tools/scripts/debian_prometheus.sh prometheus) || exit 1
  if [[ "$("$program" --help 2>&1)" == *--web.local-assets* ]]; then  # Debian's has other pages, outside the program
    install_optional pages
    pages+=/classic
    options=(--web.local-assets "${program%/bin/*}/share/prometheus/web")
  fi
  targets=$(addresses http_port)
  observed=$(mktemp -d)
  trap 'rm -rf "$observed"' EXIT
  cat >"$observed/prometheus.yml" <<CONFIG
global: {scrape_interval: 5s, evaluation_interval: 5s}
rule_files: ["$PWD/ops/prometheus/quorate.rules.yml"]
scrape_configs: [{job_name: quorate, $scheme, static_configs: [{targets: ["${targets//,/\", \"}"]}]}]
CONFIG
  say "alerts                $pages/alerts
put latency by stage  $pages/graph?g0.expr=job_stage:quorate_put_seconds:mean5m&g0.tab=0&g0.stacked=1&g0.range_input=15m
cluster console       http://${targets//,/\/  http:\/\/}/
Press Ctrl-C to stop."
  setpriv --pdeathsig TERM "$program" --config.file "$observed/prometheus.yml" --storage.tsdb.path "$observed/data" \
    --log.level warn --web.listen-address "127.0.0.1:$port" "${options[@]}" &
  trap 'kill $! 2>/dev/null || true' INT TERM
  wait $! || wait $! || true  # a signal ends the first one
}
