"""Whether the programs under test were built with sanitizers, which make them many times slower and larger."""

from cluster import BIN


def _is_instrumented(program):
    code = program.read_bytes()
    return b"__asan_init" in code or b"__tsan_init" in code


ACTIVE = _is_instrumented(BIN / "quorated")
