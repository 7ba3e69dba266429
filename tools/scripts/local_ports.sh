# The ports of the local cluster, and the offset that moves them. Needs local_cluster.sh and local_processes.sh.
# shellcheck disable=SC2154  # local_cluster.sh defines `state`

# Higher ports would reach the range that Linux uses for outgoing connections.
readonly max_port_offset=25000

saved_port_offset() { cat "$state/port-offset" 2>/dev/null || echo 0; }
port_offset=$(saved_port_offset)

client_port() { echo $((7000 + port_offset + $1)); }
peer_port() { echo $((7100 + port_offset + $1)); }
http_port() { echo $((7200 + port_offset + $1)); }
etcd_port() { echo $((7300 + port_offset + $1)); }
prometheus_port() { echo $((7290 + port_offset)); }

save_port_offset() {
  if [ "$port_offset" = 0 ]; then rm -f "$state/port-offset"; return; fi
  mkdir -p "$state"
  echo "$port_offset" >"$state/port-offset"
}

has_node_data() { compgen -G "$state/node?/IDENTITY" >/dev/null; }

# The members record each other's addresses. A cluster that moved might dial the one that has its old ports.
choose_port_offset() {
  [[ $1 =~ ^[0-9]{1,5}$ ]] && ((10#$1 <= max_port_offset)) || die "--port-offset takes a number from 0 to $max_port_offset, not '$1'"
  ((10#$1 == port_offset)) || ! has_node_data ||
    die "the cluster in $state has the port offset $port_offset, and cannot move. Delete it first with ./run stop --wipe"
  port_offset=$((10#$1))
}

# require_free_port ID PORT
require_free_port() {
  local owner remedy="move all ports, e.g. with ./run cluster --port-offset $(((port_offset + 1000) % max_port_offset))"
  owner=$(port_owner "$2")
  [ -n "$owner" ] || return 0
  ! has_node_data || remedy="delete this cluster with ./run stop --wipe and $remedy"
  die "node $1 needs port $2, which is in use by $owner. Stop that process, or $remedy"
}

# require_free_ports ID [ETCD]: all ports of a node that does not run. ETCD is not empty if it is about to serve that API.
require_free_ports() {
  local port
  for port in "$(client_port "$1")" "$(peer_port "$1")" "$(http_port "$1")"; do require_free_port "$1" "$port"; done
  if [ -n "${2:-}" ] || serves_etcd; then require_free_port "$1" "$(etcd_port "$1")"; fi
}

# require_cluster_ports SIZE ETCD: all ports that ./run cluster has yet to open.
require_cluster_ports() {
  local id
  for id in $(cat "$state/members" 2>/dev/null || seq "$1"); do
    node_pid "$id" >/dev/null || require_free_ports "$id" "$2"
  done
  [ -n "$2" ] || serves_etcd || return 0
  for id in $(nodes_without_etcd); do require_free_port "$id" "$(etcd_port "$id")"; done
}
