"""A model of the KV service of etcd 3.5, and a generator of random requests for it. Revisions are consecutive."""

import operator

COMPACTED = (11, "etcdserver: mvcc: required revision has been compacted")
FUTURE = (11, "etcdserver: mvcc: required revision is a future revision")
NO_LEASE = (5, "etcdserver: requested lease not found")
NO_KEY = (3, "etcdserver: key not found")
DUPLICATE = (3, "etcdserver: duplicate key given in txn request")
LEASES = (7, 9)
FIELDS = {
    "KEY": "key",
    "VERSION": "version",
    "CREATE": "create_revision",
    "MOD": "mod_revision",
    "VALUE": "value",
    "LEASE": "lease",
}
RELATIONS = {"EQUAL": operator.eq, "NOT_EQUAL": operator.ne, "GREATER": operator.gt, "LESS": operator.lt}
FILTERS = {
    "min_mod_revision": ("mod_revision", operator.ge),
    "max_mod_revision": ("mod_revision", operator.le),
    "min_create_revision": ("create_revision", operator.ge),
    "max_create_revision": ("create_revision", operator.le),
}
OPERATIONS = {"Range": "range", "Put": "put", "DeleteRange": "delete_range", "Txn": "txn"}


class Rejected(Exception):
    """Its arguments are the errors that a server may report."""


def selects(request, key):
    end = request.get("range_end")
    return key >= request["key"] and (end == b"\0" or key < end) if end else key == request["key"]


def unwrap(operation):
    ((name, request),) = operation.items()
    return name.removeprefix("request_"), request


def validate(kind, request):
    if kind == "txn":
        for compare in request["compare"]:
            validate("compare", compare)
        for operation in request["success"] + request["failure"]:
            validate(*unwrap(operation))
    elif not request["key"]:
        raise Rejected((3, "etcdserver: key is not provided"))
    elif request.get("ignore_value") and request.get("value"):
        raise Rejected((3, "etcdserver: value is provided"))
    elif request.get("ignore_lease") and request.get("lease"):
        raise Rejected((3, "etcdserver: lease is provided"))


def writes_of(operation):
    kind, request = unwrap(operation)
    if kind == "txn":
        return [write for nested in request["success"] + request["failure"] for write in writes_of(nested)]
    return [] if kind == "range" else [(kind, request)]


def conflicts(txn):
    """Yields the pairs of a put and another write of its key, with the operation that contains that write."""
    for branch in txn["success"], txn["failure"]:
        for position, operation in enumerate(branch):
            if "request_txn" in operation:
                yield from conflicts(operation["request_txn"])
            for other in branch[:position] + branch[position + 1 :]:
                yield from (
                    (put, write, other)
                    for kind, put in writes_of(operation)
                    if kind == "put"
                    for _, write in writes_of(other)
                    if selects(write, put["key"])
                )


class Model:
    def __init__(self):
        self.states = [None, {}]  # by revision
        self.floor = 0

    @property
    def revision(self):
        return len(self.states) - 1

    def call(self, method, request):
        if method == "Compact":
            if not self.floor < request["revision"] <= self.revision:
                raise Rejected(FUTURE if request["revision"] > self.revision else COMPACTED)
            self.floor = request["revision"]
            return {"header": {"revision": self.revision}}
        kind = OPERATIONS[method]
        validate(kind, request)
        if kind == "txn" and any(conflicts(request)):
            raise Rejected(DUPLICATE)
        if kind == "range":
            request = {**request, "revision": max(request.get("revision", 0), 0)}
        self.before, self.state, self.changed, self.errors = self.states[-1], dict(self.states[-1]), False, []
        response = self.run(kind, request)
        if self.errors:
            raise Rejected(*self.errors)
        if self.changed:
            self.states.append(self.state)
        return {**response, "header": {"revision": self.revision}}

    def run(self, kind, request):
        response = getattr(self, kind)(request)
        return response if kind == "txn" else {**response, "header": {"revision": self.revision + self.changed}}

    def txn(self, request):
        succeeded = all(map(self.holds, request["compare"]))
        operations = map(unwrap, request["success" if succeeded else "failure"])
        return {
            "succeeded": succeeded,
            "responses": [{f"response_{kind}": self.run(kind, one)} for kind, one in operations],
        }

    def holds(self, compare):
        records = [kv for key, kv in self.before.items() if selects(compare, key)]
        field, zero = FIELDS.get(compare["target"]), b"" if compare["target"] == "VALUE" else 0
        if not records and field == "value":
            return False
        relation = RELATIONS.get(compare["result"], lambda a, b: True)
        return all(relation(kv.get(field, zero), compare.get(field, zero)) for kv in records or [{}])

    def put(self, request):
        key, lease, revision = request["key"], request.get("lease", 0), self.revision + 1
        old = self.state.get(key, {})
        if lease and lease not in LEASES:
            self.errors.append(NO_LEASE)
        if not old and (request.get("ignore_value") or request.get("ignore_lease")):
            self.errors.append(NO_KEY)
        self.state[key] = {
            "key": key,
            "value": (old if request.get("ignore_value") else request).get("value", b""),
            "lease": old.get("lease", 0) if request.get("ignore_lease") else lease,
            "mod_revision": revision,
            "create_revision": old.get("create_revision", revision),
            "version": old.get("version", 0) + 1,
        }
        self.changed = True
        return {"prev_kv": old if request.get("prev_kv") else None}

    def delete_range(self, request):
        deleted = [self.state.pop(key) for key in sorted(self.state) if selects(request, key)]
        self.changed |= bool(deleted)
        return {"deleted": len(deleted), "prev_kvs": deleted if request.get("prev_kv") else []}

    def range(self, request):
        revision, limit = request.get("revision", 0), max(request.get("limit", 0), 0)
        if revision and not self.floor <= revision <= self.revision:
            self.errors.append(FUTURE if revision > self.revision else COMPACTED)
            return {}
        state = self.states[revision] if revision else self.state
        records = [state[key] for key in sorted(state) if selects(request, key)]
        count, order = len(records), request.get("sort_order", "NONE")
        filters = [(*FILTERS[name], request[name]) for name in FILTERS if request.get(name)]
        if limit and order == "NONE" and not filters:
            del records[limit + 1 :]
        records = [kv for kv in records if all(relation(kv[field], bound) for field, relation, bound in filters)]
        if isinstance(order, str):
            records.sort(key=operator.itemgetter(FIELDS[request.get("sort_target", "KEY")]), reverse=order == "DESCEND")
        if request.get("count_only"):
            return {"count": count}
        kvs = [{**kv, "value": b""} if request.get("keys_only") else kv for kv in records[: limit or None]]
        return {"count": count, "more": len(kvs) < len(records), "kvs": kvs}


class Generator:
    """With `large`, a few records exceed a native page and the result of a native transaction."""

    # etcd's order of equal records is stable only up to twelve records.
    KEYS = (b"\0", b"a", b"a\0", b"a/1", b"a/2", b"b", b"b\xff", b"c", b"\xff", b"\xff\xff")
    EXTREMES = (-2, -(1 << 63), 10**12, (1 << 63) - 1)

    def __init__(self, random, model, large=False):
        self.random, self.model, self.large = random, model, large
        self.large_value_left = False

    def request(self):
        self.large_value_left = self.large
        method = self.random.choices(("Range", "Put", "DeleteRange", "Txn", "Compact"), (20, 30, 4, 44, 2))[0]
        if method == "Compact":
            return method, {"revision": self.revision(), "physical": False}
        request = getattr(self, OPERATIONS[method])()
        return self.request() if method == "Txn" and not self.is_portable(request) else (method, request)

    def is_portable(self, txn):
        """etcd overlooks some conflicts with an open-ended or nested delete, which Quorate rejects."""
        found = list(conflicts(txn))
        overlooked = any(
            "range_end" in write and (write["range_end"] == b"\0" or "request_txn" in operation)
            for _, write, operation in found
        )
        return not found or (not overlooked and self.chance(0.1))

    def chance(self, probability):
        return self.random.random() < probability

    def some(self, **choices):
        """Each choice is a probability and a function that returns the field's value."""
        return {name: value() for name, (probability, value) in choices.items() if self.chance(probability)}

    def pick(self, *values):
        return lambda: self.random.choice(values)

    def key(self):
        return b"" if self.chance(0.003) else self.random.choice(self.KEYS)

    def keys(self, ranges=0.6):
        if not self.chance(ranges):
            return {"key": self.key(), "range_end": b""}
        first, end = self.key(), self.key()
        if self.chance(0.8):
            first, end = sorted((first, end))
        return {"key": first, "range_end": b"\0" if self.chance(0.3) else end}

    def revision(self):
        if self.chance(0.1):
            return self.random.choice((0, *self.EXTREMES))
        return self.random.randint(max(self.model.revision - 12, 1), self.model.revision)

    def value(self):
        value = self.random.choice((b"", b"x", b"y", b"z\0"))
        if self.large_value_left:
            self.large_value_left = False
            return (value or b"w")[:1] * 700_000
        return value

    def range(self):
        yes = self.pick(True)
        return self.keys(0.7) | self.some(
            limit=(0.5, self.pick(1, 1, 2, 3, 5, *self.EXTREMES[1:])),
            revision=(0.2, self.revision),
            sort_order=(0.5, self.pick("ASCEND", "DESCEND", "DESCEND", 9)),
            keys_only=(0.2, yes),
            count_only=(0.1, yes),
            sort_target=(0.5, self.pick("VERSION", "CREATE", "MOD", "VALUE")),
            serializable=(0.2, yes),
            **{name: (0.08, self.revision) for name in FILTERS},
        )

    def put(self):
        yes = self.pick(True)
        put = {"key": self.key()} | self.some(
            prev_kv=(0.5, yes),
            ignore_value=(0.05, yes),
            ignore_lease=(0.05, yes),
            lease=(0.2, self.pick(*LEASES * 10, 8, -1)),
        )
        return put if "ignore_value" in put and self.chance(0.9) else put | {"value": self.value()}

    def delete_range(self):
        return self.keys(0.4) | self.some(prev_kv=(0.7, self.pick(True)))

    def compare(self):
        target = self.random.choice(("VERSION", "CREATE", "MOD", "VALUE", "LEASE") * 6 + (9,))
        field = (
            FIELDS[target] if target != 9 and self.chance(0.9) else self.random.choice(("version", "value", "lease"))
        )
        operands = {
            "value": self.pick(b"", b"x", b"y"),
            "version": self.pick(0, 1, 2, 3, *self.EXTREMES),
            "lease": self.pick(0, 0, 8, *LEASES, *self.EXTREMES),
        }
        return self.keys(0.3) | {
            "target": target,
            "result": self.random.choice((*RELATIONS,) * 6 + (9,)),
            field: operands.get(field, self.revision)(),
        }

    def txn(self, depth=0, read_only=None):
        read_only = self.chance(0.25) if read_only is None else read_only

        def operation():
            weights = (5, depth < 2, 0, 0) if read_only else (5, depth < 2, 3, 2)
            kind = self.random.choices(("range", "txn", "put", "delete_range"), weights)[0]
            return {f"request_{kind}": self.txn(depth + 1, read_only) if kind == "txn" else getattr(self, kind)()}

        return {
            "compare": [self.compare() for _ in range(self.random.randrange(3))],
            "success": [operation() for _ in range(self.random.randrange(6))],
            "failure": [operation() for _ in range(self.random.randrange(4))],
        }
