"""The ordinary conditions that no seed chooses, because the product does not serve them yet. This is the only list of them.

1. Idempotency keys on keep-alives. A repeated keep-alive renews nothing.
2. A small --max-database-bytes, which the stored results of idempotency keys can fill.
3. Slow readers and a small --memory, with the streamed and JSON replies of the etcd port. A node without memory for a reply
   rejects the read, or drops the reply of an executed write.
"""
