"""Reads, writes and deletes of single keys, and compare-and-set as Kubernetes and Patroni send it."""

from harness.etcd.worker import Keys, Worker, Workload


class Registers(Workload):
    def __init__(self) -> None:
        self._keys = Keys("r", 10, 100)

    def step(self, worker: Worker) -> None:
        choice = worker.chance.random()
        if choice < 0.5:
            worker.read(self._keys.for_read(worker.chance))
            return
        key = self._keys.for_write(worker.chance)
        if choice < 0.7:
            worker.write(key)
        elif choice < 0.95:
            self._compare_and_set(worker, key)
        else:
            worker.delete(key)

    def conclude(self, worker: Worker) -> None:
        for key in self._keys.recent():
            worker.insist(worker.read, key, True)

    @staticmethod
    def _compare_and_set(worker: Worker, key: str) -> None:
        """Values are unique, so a comparison of the revision is recorded as one of the value."""
        seen = worker.read(key)
        if not seen:
            return
        if worker.chance.random() < 0.3:  # gives other clients time to overwrite the value
            worker.driver.stopping.wait(0.05)
        if seen.kvs:
            old = seen.kvs[0].value.decode()
            comparisons = [
                {"target": "VALUE", "value": old},
                {"target": "MOD", "mod_revision": seen.kvs[0].mod_revision},
            ]
        else:
            old = None
            comparisons = [{"target": "CREATE", "create_revision": 0}, {"target": "VERSION", "version": 0}]
        operation = worker.begin("cas", key=key)
        new = f"v{operation['op']}"
        operation["value"] = [old, new]
        reply = worker.call_in_any_form(
            operation,
            "Txn",
            compare=[{"key": key, **worker.chance.choice(comparisons)}],
            success=[{"request_put": {"key": key, "value": new}}],
            failure=[{"request_range": {"key": key}}],
        )
        if reply and reply.succeeded:
            worker.finish(operation, revision=reply.header.revision)
        elif reply:
            found = reply.responses[0].response_range.kvs
            worker.finish(
                operation, type="fail", error={"code": "COMPARE_FAILED", "have": found[0].mod_revision if found else 0}
            )
