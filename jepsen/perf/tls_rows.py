"""The main loads of the etcd API with mutual TLS, both for clients and between the members."""

from perf.cached_list_row import CachedList
from perf.etcd_rows import EtcdGets, EtcdList, EtcdPuts, EtcdRow, Load
from perf.kubernetes_row import SaturatedKubernetes

MATCH_ETCD = (("throughput", "ops_per_sec", 1, False), ("server CPU", "server_cpu_us", 1, True))


class TlsRow(EtcdRow):
    """Measures only the cases of the row without TLS that use all nodes."""

    tls = True

    def cases(self) -> dict[str, Load]:
        return {case: load for case, load in super().cases().items() if not load.leader_only}


class TlsPuts(TlsRow, EtcdPuts):
    name = "etcd-puts-tls"
    targets = MATCH_ETCD


class TlsGets(TlsRow, EtcdGets):
    name = "etcd-gets-tls"
    targets = MATCH_ETCD


class TlsList(TlsRow, EtcdList):
    name = "etcd-list-tls"
    targets = (("time", "p50_us", 1, True),)


class TlsCachedList(TlsRow, CachedList):
    name = "etcd-cached-list-tls"
    targets = (("server CPU", "server_cpu_us", 1.1, True),)


class TlsKubernetes(TlsRow, SaturatedKubernetes):
    name = "kubernetes-tls"
    targets = MATCH_ETCD


TLS_ROWS = [TlsPuts, TlsGets, TlsList, TlsCachedList, TlsKubernetes]
