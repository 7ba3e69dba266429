#!/bin/bash
# The Kubernetes API server with kubectl. The second part disables its cache, so that the store serves all pages and watches.
. "$(dirname "$0")/lib.sh"
need kube-apiserver kubectl etcdctl openssl
touch "$work/kubeconfig"
kube=(kubectl --kubeconfig "$work/kubeconfig" --cache-dir "$work/cache" --server "https://127.0.0.1:$port"
  --certificate-authority "$work/apiserver.crt")
k() { "${kube[@]}" --token "$(cat "$work/token")" --request-timeout 20s "$@"; }
serve() {
  start apiserver "$here/serve_kubernetes.sh" "$work" "$port" "$urls" "/$run" "$@"
  server=$last
  check "$mode: the server becomes ready" within 90 k get --raw /readyz
}
json() { sed -n "s/.*\"$1\":\"\{0,1\}\([^\",}]*\).*/\1/p" | head -1; }
version() { k get --raw "$maps?limit=1" | sed 's/"items".*//' | json resourceVersion; }
event() { echo "{\"apiVersion\":\"v1\",\"kind\":\"Event\",\"metadata\":{\"name\":\"$1\"},\"involvedObject\":{\"namespace\":\"$mode\"}}" | k -n "$mode" create --validate=false -f -; }

objects() {
  maps=/api/v1/namespaces/$mode/configmaps
  check "$mode: create a namespace" k create namespace "$mode"
  for i in $(seq 10 39); do printf -- '---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: m%s}\ndata: {a: old}\n' "$i"; done >"$work/maps"
  check "$mode: create 30 objects" k -n "$mode" create --validate=false -f "$work/maps"
  has "$mode: a duplicate name is rejected" 'already exists' "$(k -n "$mode" create configmap m10 2>&1)"
  same "$mode: list in pages" 30 "$(k -n "$mode" get configmaps --chunk-size 7 -o name | wc -l)"
  page=$(k get --raw "$maps?limit=20")
  # shellcheck disable=SC2001  # sed edits each line
  before=$(sed 's/"items".*//' <<<"$page" | json resourceVersion)
  same "$mode: remainingItemCount" 10 "$(json remainingItemCount <<<"$page")"
  k -n "$mode" get configmap m38 -o json >"$work/stale"
  k -n "$mode" patch configmap m38 -p '{"data":{"a":"new"}}' >/dev/null
  k -n "$mode" delete configmap m39 --wait=false >/dev/null
  k -n "$mode" create configmap m40 >/dev/null
  next="$maps?limit=20&continue=$(json continue <<<"$page")"
  same "$mode: the next page shows the same state as the first" 10 "$(k get --raw "$next" 2>&1 | grep -o '"a":"old"' | wc -l)"
  has "$mode: a stale update is rejected" 'has been modified' "$(k replace --validate=false -f "$work/stale" 2>&1)"
  same "$mode: watch from a past version" "MODIFIED DELETED ADDED" \
    "$(k get --raw "$maps?watch=1&timeoutSeconds=2&resourceVersion=$before" 2>&1 | sed 's/^{"type":"\([A-Z]*\)".*/\1/' | paste -sd ' ')"
  start "watch-$mode" "${kube[@]}" --token "$(cat "$work/token")" -n "$mode" get configmaps --watch-only --output-watch-events
  sleep 2
  k -n "$mode" delete configmap m10 --wait=false >/dev/null
  check "$mode: kubectl --watch sees a delete" within 10 grep -q 'DELETED *m10' "$work/watch-$mode.log"
  stop "$last"
  k -n "$mode" create secret generic elsewhere >/dev/null
  same "$mode: list after a write to another kind" 29 "$(k -n "$mode" get configmaps -o name | wc -l)"
  head -c 1048576 /dev/zero | tr '\0' x >"$work/f"
  check "$mode: create the largest ConfigMap" k -n "$mode" create configmap large --from-file "$work/f"
  check "$mode: update the largest ConfigMap" k -n "$mode" label configmap large a=b
  check "$mode: delete a collection" k delete --raw "$maps"
  same "$mode: the collection is empty" 0 "$(k -n "$mode" get configmaps -o name | wc -l)"
  check "$mode: create an event, which has a lease" event e1
}

mode=cached
serve || exit
objects
if k get --raw /metrics | grep -q '^apiserver_watch_cache_consistent_read_total.*success="true"'; then
  echo "NOTE  consistent lists came from the cache: the server trusts progress notifications"
  same "$mode: no list timed out waiting for progress" "" "$(k get --raw /metrics | grep '^apiserver_watch_cache_consistent_read_total.*fallback="true"')"
else
  echo "NOTE  consistent lists came from the store: its version is below 3.4.31 or 3.5.13"
fi
stop "$server" KILL

mode=direct
serve --watch-cache=false --event-ttl 3s --etcd-compaction-interval 20s || exit
check "$mode: objects outlive the server" k get namespace cached
objects
no_event() { k -n "$mode" get event e1 2>&1 | grep -q NotFound; }
check "$mode: the event expires" within 15 no_event
expired() { k get --raw "$next" 2>&1 | grep -q Expired; }
check "$mode: compaction invalidates an old continue token" within 90 expired
has "$mode: compaction invalidates an old watch" '"code":410' "$(k get --raw "$maps?watch=1&timeoutSeconds=2&resourceVersion=$before" 2>&1)"
same "the log has no errors of the store" "" "$(grep -E 'PrevKv=nil|compact failed|Unimplemented|Failed to parse etcd' "$work/apiserver.log" | head -1)"
stop "$server" KILL
ctl del "/$run/" --prefix >/dev/null
