"""The workload `all-features`: every feature at once, compared with a model. README.md describes it.

    settings.py  what the workload changes in a plan; storage sizes by seed
    run.py       set-up, the clients' threads, and the final restart
    rebuilds.py  the check for databases that were discarded without a cause
    clients.py   what the authorized clients do; intruder.py: the client without permissions
    history_clients.py  the clients of history, range transactions and leases
    http_reader.py, http_writer.py  the clients of the HTTP API
    recipes.py   the lock and election workloads, which run alongside
    caller.py    connections, retries and the journal (features.jsonl)
    messages.py  journal entries to and from the wire format
    state.py     every version of the keys, the leases and the history's settings
    model.py     what commands do to that state; range_model.py: range transactions; updates.py: increments, appends, touches
    checkers.py  the journal against the model; history_checkers.py: its entries about history and leases
"""
