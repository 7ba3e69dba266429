"""An authorized client that reads ranges through the etcd port. Its reads are journalled like those of the binary protocol."""

import contextlib
import ssl
from collections.abc import Iterable

from etcd_client import GrpcClient, GrpcError, Message
from etcd_client.snapshot import Snapshot, receive_blobs
from harness.all_features import messages
from harness.all_features.caller import Caller, SOCKET_TIMEOUT
from harness.all_features.clients import DATA_KEYS, EXPIRING_KEYS
from harness.all_features.messages import HISTORY

PERMISSION_DENIED = 7


def _items(records: Iterable[Message]) -> messages.Json:
    return {HISTORY + item.key.decode(): [messages.abbreviate(item.value), item.mod_revision, None] for item in records}


class EtcdReader:
    def __init__(self, caller: Caller, tls: ssl.SSLContext) -> None:
        tls.set_alpn_protocols(["h2"])
        self._caller, self._tls = caller, tls

    def step(self) -> None:
        chance, journal = self._caller.chance, self._caller.journal
        node, level = chance.choice(self._caller.nodes), chance.choice(("strong", "eventual", "as-of"))
        if not node.etcd_port:
            return
        first, last = sorted(chance.sample(DATA_KEYS + EXPIRING_KEYS, 2))
        revision = self._caller.past_index() if level == "as-of" else 0
        entry: messages.Json = {
            "f": "read",
            "via": "etcd",
            "node": node.id,
            "level": level,
            "first": first,
            "last": last,
            "after": journal.acknowledged,
        }
        try:
            with contextlib.closing(GrpcClient(node.etcd_address, self._tls, SOCKET_TIMEOUT)) as client:
                reply = client.call(
                    "Range",
                    key=first.removeprefix(HISTORY),
                    range_end=last.removeprefix(HISTORY),
                    serializable=level == "eventual",
                    revision=revision,
                )
        except GrpcError as error:
            if error.code == PERMISSION_DENIED:
                journal.add({"f": "denied", "user": self._caller.user, "node": node.id, "message": str(error)})
            return
        except OSError:
            return
        journal.add(
            {
                **entry,
                "index": revision or reply.header.revision,
                "items": _items(reply.kvs),
                **({"as_of": revision} if revision else {}),
            }
        )

    def snapshot(self) -> None:
        """Journals a snapshot as a strong read. The caller must be an administrator."""
        node, after = self._caller.chance.choice(self._caller.nodes), self._caller.journal.acknowledged
        if not node.etcd_port:
            return
        try:
            with contextlib.closing(GrpcClient(node.etcd_address, self._tls, SOCKET_TIMEOUT)) as client:
                snapshot = Snapshot(receive_blobs(client.start("Snapshot")))
        except (GrpcError, OSError):
            return
        first, *_, last = sorted(DATA_KEYS + EXPIRING_KEYS)
        items = {key: item for key, item in sorted(_items(snapshot.keys().values()).items()) if first <= key < last}
        self._caller.journal.add(
            {
                "f": "read",
                "via": "etcd",
                "node": node.id,
                "level": "strong",
                "first": first,
                "last": last,
                "after": after,
                "index": snapshot.revision,
                "items": items,
            }
        )
