"""The ordinary conditions that no seed chooses, because the product does not serve them yet. This is the only list of them.

1. Small writes whose cost is hidden in the stored data. They compare, replace, append to or return a large value, or change
   ranges of very different sizes. The leader defers each one together with its sender's later writes, which then time out.
2. Writes that return large values. A session with 4 MiB of unacknowledged results rejects even its oldest write.
3. Global prefixes. Later writes overtake a global one, and their results can fill its session.
4. Idempotency keys. A repeated keep-alive renews nothing, and stored results can fill the database.
5. Slow readers and a small --memory, with the streamed and JSON replies of the etcd port. A node without memory for a reply
   rejects the read, or drops the reply of an executed write.

The limit below excludes the first two, as does the fixed size of each key's values. The script generates none of the others.
"""

# The largest stored value that a write appends to or returns. A session's 1,024 results then stay below 4 MiB.
MAX_VISITED_BYTES = 4000
