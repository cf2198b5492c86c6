"""One JSON/2 connection. A thread reads it and sends the keepalive, so a slow handler cannot make it time out."""

from __future__ import annotations

import json
import queue
import selectors
import socket
import ssl
import threading
import time
from contextlib import suppress
from typing import Any, Callable

from ._errors import MALFORMED, Refused
from ._tls import DIAL_TIMEOUT_S, Server

Json = dict[str, Any]

REPLY_TIMEOUT_S = 20
_REQUEST_BYTES_MAX = 512 << 10
# This limit only bounds memory use. It is far above the size of any frame that a server sends.
_FRAME_BYTES_MAX = 32 << 20
_PING_ID, _REQUEST_ID = 1, 2


class Connection:
    """A connection to one server, which carries one request at a time.

    The reader thread calls `on_event` with each event from the server, and with `{}` when the connection ends.
    """

    def __init__(self, server: Server, on_event: Callable[[Json], None]) -> None:
        self.server = server
        self.failure: Exception | None = None
        self._on_event = on_event
        self._stream = server.connect("samira/2")
        # OpenSSL does not allow a read and a write at the same time.
        self._stream_lock = threading.Lock()
        self._replies: queue.SimpleQueue[Json | Exception] = queue.SimpleQueue()
        self._ping_interval_s = 30.0
        self._sent_at = time.monotonic()
        threading.Thread(target=self._run, name="samira", daemon=True).start()

    def hello(self) -> Json:
        hello = {"samira": 2, "client": "samira-python", "rooms": True, "all": True}
        return self.request("hello", hello, DIAL_TIMEOUT_S)

    def request(self, name: str, body: Json, timeout_s: float = REPLY_TIMEOUT_S) -> Json:
        """Returns the content of the reply. Raises `Refused`, or `OSError` if another server should be tried."""
        try:
            self._send({"id": _REQUEST_ID, name: body})
            frame = self._replies.get(timeout=timeout_s)
            if isinstance(frame, Exception):
                raise frame
        except BaseException as error:
            # Close the connection, so that a late reply cannot be mistaken for the reply to the next request.
            self.close()
            if isinstance(error, queue.Empty):
                raise TimeoutError(f"no reply within {timeout_s} seconds") from None
            raise
        if "error" in frame:
            raise _refusal(frame["error"])
        reply: Json = next((content for key, content in frame.items() if key != "re"), {})
        if reply.get("stale"):
            raise ConnectionError("the server cannot reach a majority")
        return reply

    def close(self) -> None:
        self.failure = self.failure or ConnectionError("connection closed")
        with self._stream_lock, suppress(OSError):
            # This wakes the reader thread, which then closes the socket. The base class's method is used because
            # `SSLSocket.shutdown` would also turn encryption off.
            socket.socket.shutdown(self._stream, socket.SHUT_RDWR)

    def _send(self, frame: Json) -> None:
        data = json.dumps(frame).encode() + b"\n"
        if len(data) > _REQUEST_BYTES_MAX:
            raise Refused(MALFORMED, "the text is too long: send it as a file")
        with self._stream_lock:
            self._stream.settimeout(REPLY_TIMEOUT_S)
            self._stream.sendall(data)
            self._sent_at = time.monotonic()

    def _run(self) -> None:
        try:
            with selectors.DefaultSelector() as selector:
                selector.register(self._stream, selectors.EVENT_READ)
                partial = b""
                while len(partial) <= _FRAME_BYTES_MAX:
                    *lines, partial = (partial + self._receive(selector)).split(b"\n")
                    for line in lines:
                        self._handle_frame(json.loads(line))
            raise ConnectionError("the server sent an oversized frame")
        except Exception as error:
            self.failure = error
            self._replies.put(error if isinstance(error, Refused) else ConnectionError(str(error)))
        with self._stream_lock:
            self._stream.close()
        self._on_event({})

    def _receive(self, selector: selectors.BaseSelector) -> bytes:
        while True:
            if time.monotonic() >= self._sent_at + self._ping_interval_s:
                self._send({"id": _PING_ID, "ping": {}})
            with self._stream_lock, suppress(ssl.SSLWantReadError, ssl.SSLWantWriteError):
                self._stream.setblocking(False)
                if data := self._stream.recv(1 << 16):
                    return data
                raise ConnectionError("connection closed")
            selector.select(self._sent_at + self._ping_interval_s - time.monotonic())

    def _handle_frame(self, frame: Json) -> None:
        if "bye" in frame:
            raise _refusal(frame["bye"])
        if silence_ms := frame.get("welcome", {}).get("silence_ms"):
            self._ping_interval_s = silence_ms / 1000 / 4
        if "re" not in frame:
            self._on_event(frame)
        elif frame["re"] == _REQUEST_ID:
            self._replies.put(frame)


def _refusal(error: Json) -> Refused:
    return Refused(error.get("code", 0), error.get("text", ""), error.get("retry_ms", 0))
