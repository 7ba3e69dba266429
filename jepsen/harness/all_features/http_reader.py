"""An authorized client that reads through the HTTP API. Its reads are journalled like those of the binary protocol."""

import http.client
import json
import ssl

from harness.all_features import messages
from harness.all_features.caller import Caller, SOCKET_TIMEOUT
from harness.all_features.clients import DATA_KEYS, EXPIRING_KEYS

LEVELS = ("strong", "strong", "eventual", "bounded:200ms", "as-of")
GET = "/{key}?"
FORMS = (
    GET,
    GET,
    "?key={key}-absent&key={key}&",
    "?prefix={key}&",
    "?from={key}&to={key}-&limit=1&",
)  # Each finds only the key.


def _listed_items(body: bytes) -> messages.Json:
    lines = (line for line in map(json.loads, body.splitlines()) if line.get("found", True))
    return {
        line["key"]: [messages.abbreviate(line["value"].encode()), line["index"], "ttl_ms" in line] for line in lines
    }


class HttpReader:
    def __init__(self, caller: Caller, tls: ssl.SSLContext) -> None:
        self._caller, self._tls = caller, tls

    def step(self) -> None:
        chance, journal = self._caller.chance, self._caller.journal
        node, level, key = (
            chance.choice(self._caller.nodes),
            chance.choice(LEVELS),
            chance.choice(DATA_KEYS + EXPIRING_KEYS),
        )
        entry: messages.Json = {
            "f": "read",
            "via": "http",
            "node": node.id,
            "level": level.partition(":")[0],
            "keys": [key],
            "after": journal.acknowledged,
        }
        if level == "as-of":
            entry["as_of"] = self._caller.past_index()
            level += f":{entry['as_of']}"
        form = chance.choice(FORMS)
        connection = http.client.HTTPSConnection(node.host, node.http_port, timeout=SOCKET_TIMEOUT, context=self._tls)
        try:
            connection.request("GET", f"/v1/keys{form.format(key=key)}read={level}")
            response = connection.getresponse()
            body = response.read()
        except (OSError, http.client.HTTPException):
            return
        finally:
            connection.close()
        headers = response.headers
        if response.status in (http.client.UNAUTHORIZED, http.client.FORBIDDEN):
            journal.add(
                {"f": "denied", "user": self._caller.user, "node": node.id, "message": body.decode(errors="replace")}
            )
        elif response.status == http.client.OK and form != GET:
            journal.add({**entry, "index": int(headers["Quorate-Applied-Index"]), "items": _listed_items(body)})
        elif response.status == http.client.OK:
            item = [messages.abbreviate(body), int(headers["ETag"].strip('"')), "Quorate-Ttl-Ms" in headers]
            journal.add({**entry, "index": int(headers["Quorate-Applied-Index"]), "items": {key: item}})
        elif response.status == http.client.NOT_FOUND:
            journal.add({**entry, "index": int(headers["Quorate-Applied-Index"]), "items": {}})
