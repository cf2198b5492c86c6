"""Uploads and downloads on one server (wire.md, section 27). The session repeats them after a failure."""

from __future__ import annotations

import hashlib
import http.client
import secrets
from collections.abc import Iterator
from contextlib import closing

from ._backend import Json
from ._connection import Connection
from ._deadline import Deadline
from ._errors import NO_SUCH_FILE, Refused

_PUT_BYTES_MAX = 4 << 20
# Files are written and read in small pieces, because the socket's timeout applies to each call.
_PIECE_BYTES_MAX = 16 << 10
# One piece takes almost a minute at 2.4 kbit/s. A dead server is detected sooner, by the connection's pings.
_PIECE_TIMEOUT_S = 90
# A download is given up after this many failures. A file that no server has, for example after a restore without
# files, would otherwise block its conversation forever.
_UNAVAILABLE_ATTEMPTS_MAX = 10


class Upload:
    def __init__(self, data: bytes, deadline: Deadline) -> None:
        self._data = data
        self._deadline = deadline
        self._blob = {"key": 1 + secrets.randbits(52), "size": len(data)}
        self._request = {**self._blob, "digest": hashlib.sha256(data).hexdigest()}

    def attempt(self, connection: Connection) -> Json:
        """Sends the bytes that the server lacks, and returns the `blob` once a majority has them."""
        while not (transfer := connection.request("upload", self._request, self._deadline)).get("stored"):
            offset = transfer.get("offset", 0)
            if offset < len(self._data):
                body = self._data[offset : offset + _PUT_BYTES_MAX]
                _http(connection, "PUT", f"{transfer['url']}&offset={offset}", body, self._deadline)
        return self._blob


class Download:
    def __init__(self, file: int, deadline: Deadline) -> None:
        self._file = file
        self._deadline = deadline
        self._failures = 0

    def attempt(self, connection: Connection) -> bytes:
        transfer = connection.request("fetch", {"file": self._file}, self._deadline)
        try:
            data = _http(connection, "GET", transfer["url"], b"", self._deadline)
            if hashlib.sha256(data).hexdigest() != transfer["digest"]:
                raise ConnectionError("the download does not match its SHA-256")
            return data
        except OSError as error:
            self._failures += 1
            if self._failures == _UNAVAILABLE_ATTEMPTS_MAX:
                raise Refused(NO_SUCH_FILE, f"no server can deliver the file: {error}") from error
            raise


def _http(connection: Connection, method: str, url: str, body: bytes, deadline: Deadline) -> bytes:
    # Every server accepts `Host: localhost`, regardless of the address at which it was reached.
    with closing(http.client.HTTPConnection("localhost")) as client, connection.transfer(deadline) as stream:
        client.sock = stream

        def restart_timeout() -> None:
            stream.settimeout(deadline.remaining_s(_PIECE_TIMEOUT_S))

        def pieces() -> Iterator[bytes]:
            for at in range(0, len(body), _PIECE_BYTES_MAX):
                restart_timeout()
                yield body[at : at + _PIECE_BYTES_MAX]

        try:
            client.request(method, url, pieces(), {"Content-Length": str(len(body))})
            restart_timeout()
            with client.getresponse() as response:
                if response.status not in (200, 204):
                    raise ConnectionError(f"file transfer failed with HTTP status {response.status}")
                received = bytearray()
                while piece := response.read(_PIECE_BYTES_MAX):
                    received += piece
                    if not response.isclosed():
                        restart_timeout()
                return bytes(received)
        except http.client.HTTPException as error:
            raise ConnectionError("file transfer interrupted") from error
