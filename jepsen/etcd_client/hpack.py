"""HTTP/2 header compression. Decoding uses libnghttp2, which quorated needs too."""

import ctypes
import functools
import weakref
from collections.abc import Iterable
from typing import Any

from wire import varint

FINAL, EMIT = 1, 2


class Header(ctypes.Structure):
    _fields_ = [
        ("name", ctypes.c_void_p),
        ("value", ctypes.c_void_p),
        ("name_bytes", ctypes.c_size_t),
        ("value_bytes", ctypes.c_size_t),
        ("flags", ctypes.c_uint8),
    ]


@functools.cache
def _library() -> Any:
    library = ctypes.CDLL("libnghttp2.so.14")
    library.nghttp2_hd_inflate_hd2.restype = ctypes.c_ssize_t
    return library


def encode(headers: Iterable[tuple[str, str]]) -> bytes:
    """Writes literals without compression."""

    def literal(text: bytes) -> bytes:
        return (bytes([len(text)]) if len(text) < 127 else b"\x7f" + varint(len(text) - 127)) + text

    return b"".join(b"\0" + literal(name.encode()) + literal(value.encode()) for name, value in headers)


class Decoder:
    """Must see all header blocks of one connection, in order."""

    def __init__(self) -> None:
        self._inflater = ctypes.c_void_p()
        _library().nghttp2_hd_inflate_new(ctypes.byref(self._inflater))
        weakref.finalize(self, _library().nghttp2_hd_inflate_del, self._inflater).atexit = False

    def decode(self, block: bytes) -> dict[str, str]:
        headers: dict[str, str] = {}
        header, flags = Header(), ctypes.c_int()
        inflate, outputs = _library().nghttp2_hd_inflate_hd2, (ctypes.byref(header), ctypes.byref(flags))
        while True:
            used = inflate(self._inflater, *outputs, block, ctypes.c_size_t(len(block)), 1)
            if used < 0:
                raise ConnectionError("the server sent an invalid header block")
            if flags.value & EMIT:
                name = ctypes.string_at(header.name, header.name_bytes).decode()
                headers[name] = ctypes.string_at(header.value, header.value_bytes).decode(errors="replace")
            block = block[used:]  # only now, because the header may point into the block
            if flags.value & FINAL:
                _library().nghttp2_hd_inflate_end_headers(self._inflater)
                return headers
