"""The harness reads an HTTP response as http.client does. No cluster is started."""

import http.client
import io
import unittest
from unittest import mock

import poller

RESPONSES = (
    b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\nQuorate-Token: a:B\r\nVary: a\r\nvary: b\r\nEmpty:\r\n\r\nhinext",
    b"HTTP/1.1 503 Service Unavailable\r\nConnection: Close\r\ncontent-length:2\r\n\r\nno",
    b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nContent-Length: 1\r\n\r\n2\r\nhi\r\n0\r\n\r\n",
    b"HTTP/1.1 204 No Content\r\n\r\nnext",
    b"HTTP/1.1 200 OK\r\nContent-Length: -1\r\n\r\nuntil the end",
    b"HTTP/1.0 200 OK\r\nContent-Length: 2\r\n\r\nhi",
    b"HTTP/1.0 200 OK\r\nConnection: keep-alive\r\nContent-Length: 2\r\n\r\nhi",
)


def read(kind, data, method="GET"):
    response = kind(mock.Mock(makefile=lambda _: io.BytesIO(data)), method=method)
    try:
        response.begin()
        return response.status, response.reason, response.getheaders(), response.will_close, response.read()
    except http.client.HTTPException as error:
        return type(error)


class Responses(unittest.TestCase):
    def test_whole_and_truncated_responses_are_read_as_by_http_client(self):
        for whole in RESPONSES:
            for data in (whole[:size] for size in range(len(whole) + 1)):
                for method in ("GET", "HEAD"):
                    expected = read(http.client.HTTPResponse, data, method)
                    self.assertEqual(read(poller.Response, data, method), expected, data)

    def test_malformed_and_oversized_headers_are_errors(self):
        for headers, error in (
            (b"no colon\r\n", http.client.HTTPException),
            (b"A: b\r\n" * 101, http.client.HTTPException),
            (b"A: " + b"b" * (1 << 16) + b"\r\n", http.client.LineTooLong),
        ):
            self.assertIs(read(poller.Response, b"HTTP/1.1 200 OK\r\n" + headers + b"\r\n"), error)


if __name__ == "__main__":
    unittest.main()
