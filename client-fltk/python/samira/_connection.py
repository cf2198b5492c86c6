"""One JSON/2 connection. A thread of its own does all I/O, so a slow handler cannot make it time out."""

from __future__ import annotations

import itertools
import json
import queue
import selectors
import socket
import ssl
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from typing import Callable

from ._backend import Json
from ._deadline import Deadline
from ._errors import MALFORMED, SILENT, Refused, Timeout
from ._keepalive import Keepalive
from ._tls import Server

_REPLY_TIMEOUT_S = 20
# A server ends a connection on which one request takes 60 seconds to arrive. This is a little less.
_FRAME_S_MAX = 55
_REQUEST_BYTES_MAX = 512 << 10
# This limit only bounds memory use. It is far above the size of any frame that a server sends.
_FRAME_BYTES_MAX = 32 << 20
_TLS_RECORD_BYTES_MAX = 16 << 10


@dataclass(frozen=True)
class Request:
    """A request that was sent."""

    sent_at: float
    # When it should have reached the server.
    uploaded_at: float
    reply: queue.SimpleQueue[Json | Exception] = field(default_factory=queue.SimpleQueue)

    def wait(self, deadline: Deadline) -> Json:
        """Returns the content of the reply, or raises as `Connection.request` does."""
        try:
            frame = self.reply.get(timeout=deadline.remaining_s())
        except queue.Empty:
            raise Timeout from None
        if isinstance(frame, Exception):
            raise frame
        if "error" in frame:
            raise _refusal(frame["error"])
        reply: Json = next((content for key, content in frame.items() if key != "re"), {})
        if reply.get("stale"):
            raise ConnectionError("the server cannot reach a majority")
        return reply


class Connection:
    """A connection to one server. Any number of threads may wait for replies on it.

    Its thread calls `on_event` with each event from the server, and with `{}` when the connection ends. It calls
    `on_suspected` when the server keeps a request waiting and does not answer a ping either. Neither may block.
    """

    def __init__(
        self,
        server: Server,
        timeout_s: float,
        on_event: Callable[[Json], None] = lambda _: None,
        on_suspected: Callable[[Connection], None] = lambda _: None,
    ) -> None:
        self.server = server
        self.failure: Exception | None = None
        self.received_at = 0.0
        self._on_event = on_event
        self._on_suspected = on_suspected
        self._stream = server.connect("samira/2", timeout_s)
        self._stream.setblocking(False)
        self._wake_reader, self._wake_writer = socket.socketpair()
        self._wake_writer.setblocking(False)
        # The lock guards `failure` and all of the following.
        self._lock = threading.Lock()
        self._keepalive = Keepalive(time.monotonic(), server.handshake_s)
        self._ids = itertools.count(1)
        self._outgoing = bytearray()
        # The unanswered requests in the order of sending, and the times of the unanswered pings. Both are by id.
        self._requests: dict[int, Request] = {}
        self._pings: dict[int, float] = {}
        self._transfers: set[socket.socket] = set()
        threading.Thread(target=self._run, name="samira connection", daemon=True).start()

    def request(self, name: str, body: Json, deadline: Deadline) -> Json:
        """Returns the content of the reply.

        Raises `Refused`, `Timeout`, or another `OSError` if a different server should be tried.
        """
        deadline.check()
        return self.submit(name, body).wait(deadline)

    def submit(self, name: str, body: Json) -> Request:
        """Sends a request without waiting for its reply, so that the next one can be pipelined."""
        with self._lock:
            if self.failure:
                raise ConnectionError(str(self.failure))
            now = time.monotonic()
            request_id = next(self._ids)
            size = self._enqueue({"id": request_id, name: body})
            request = Request(now, self._keepalive.handle_request(now, size))
            self._requests[request_id] = request
        self._wake()
        return request

    @contextmanager
    def transfer(self, deadline: Deadline) -> Iterator[ssl.SSLSocket]:
        """Opens a socket for HTTP to the same server. It is shut down if this connection fails."""
        timeout_s = deadline.remaining_s(_REPLY_TIMEOUT_S + 2 * self.server.handshake_s)
        with self.server.connect("http/1.1", timeout_s) as stream:
            with self._lock:
                if self.failure:
                    raise ConnectionError(str(self.failure))
                self._transfers.add(stream)
                self._keepalive.has_transfer = True
            try:
                yield stream
            finally:
                with self._lock:
                    self._transfers.remove(stream)
                    self._keepalive.has_transfer = bool(self._transfers)
                self._wake()

    def close(self, reason: Exception | None = None) -> None:
        """Ends the connection, and fails all that wait for it. The first `reason` becomes `failure`."""
        with self._lock:
            self.failure = self.failure or reason or ConnectionError("connection closed")
            for request in self._requests.values():
                request.reply.put(ConnectionError(str(self.failure)))
            self._requests.clear()
            for stream in self._transfers:
                with suppress(OSError):
                    # The base class's method is used because `SSLSocket.shutdown` would also turn encryption off.
                    socket.socket.shutdown(stream, socket.SHUT_RDWR)
        self._wake()

    def _enqueue(self, frame: Json) -> int:
        data = json.dumps(frame, separators=(",", ":")).encode() + b"\n"
        if len(data) > _REQUEST_BYTES_MAX:
            raise Refused(MALFORMED, "the text is too long: send it as a file")
        self._outgoing += data
        return len(data)

    def _wake(self) -> None:
        # This fails if enough wake-ups are waiting already, or if the thread has ended.
        with self._lock, suppress(OSError):
            self._wake_writer.send(b"\0")

    def _run(self) -> None:
        try:
            with selectors.DefaultSelector() as selector:
                selector.register(self._stream, selectors.EVENT_READ)
                selector.register(self._wake_reader, selectors.EVENT_READ)
                self._exchange(selector)
        except Exception as error:
            self.close(error)
        with self._lock:
            for stream in (self._stream, self._wake_reader, self._wake_writer):
                stream.close()
        self._on_event({})

    def _exchange(self, selector: selectors.BaseSelector) -> None:
        partial = b""
        unsent = b""
        while not self.failure:
            unsent = self._send(unsent)
            selector.modify(self._stream, selectors.EVENT_READ | (selectors.EVENT_WRITE if unsent else 0))
            with self._lock:
                wait_s = self._keepalive.poll_timeout() - time.monotonic()
            for key, events in selector.select(wait_s):
                if key.fileobj is self._wake_reader:
                    self._wake_reader.recv(4096)
                elif events & selectors.EVENT_READ:
                    partial = self._receive(partial)
            self._run_timers()

    def _send(self, unsent: bytes) -> bytes:
        """Writes until the socket is full. Returns the bytes with which OpenSSL needs the next write to begin."""
        while True:
            if not unsent:
                with self._lock:
                    unsent = bytes(self._outgoing[:_TLS_RECORD_BYTES_MAX])
                    del self._outgoing[:_TLS_RECORD_BYTES_MAX]
            if not unsent:
                return b""
            try:
                unsent = unsent[self._stream.send(unsent) :]
            except (ssl.SSLWantReadError, ssl.SSLWantWriteError):
                return unsent

    def _receive(self, partial: bytes) -> bytes:
        """Handles the frames that have arrived, and returns the beginning of the next one."""
        # A part of a TLS record also shows that the server is alive. A whole one can take a minute on a slow link.
        self.received_at = time.monotonic()
        with self._lock:
            self._keepalive.handle_bytes(self.received_at)
        try:
            data = self._stream.recv(_TLS_RECORD_BYTES_MAX)
        except (ssl.SSLWantReadError, ssl.SSLWantWriteError):
            return partial
        if not data:
            raise ConnectionError("connection closed")
        *lines, partial = (partial + data).split(b"\n")
        for line in lines:
            self._handle_frame(json.loads(line))
        if len(partial) > _FRAME_BYTES_MAX:
            raise ConnectionError("the server sent an oversized frame")
        return partial

    def _run_timers(self) -> None:
        now = time.monotonic()
        with self._lock:
            if now >= self._keepalive.dead_at():
                raise ConnectionError("the server does not answer")
            if now >= self._keepalive.ping_at():
                ping_id = next(self._ids)
                self._pings[ping_id] = now
                self._keepalive.handle_ping(now, self._enqueue({"id": ping_id, "ping": {}}))
            is_suspected = self._keepalive.poll_suspected(now)
        if is_suspected:
            self._on_suspected(self)

    def _handle_frame(self, frame: Json) -> None:
        if "bye" in frame:
            self._handle_bye(_refusal(frame["bye"]))
        elif "re" in frame:
            self._handle_reply(frame)
        else:
            self._on_event(frame)

    def _handle_reply(self, frame: Json) -> None:
        with self._lock:
            if silence_ms := frame.get("welcome", {}).get("silence_ms"):
                self._keepalive.send_interval_s = silence_ms / 1000 / 4
            if request := self._requests.pop(frame["re"], None):
                request.reply.put(frame)
            pinged_at = self._pings.pop(frame["re"], None)
            oldest = next(iter(self._requests.values()), None)
            if oldest is None:
                self._keepalive.handle_all_answered(time.monotonic())
            elif pinged_at is not None and pinged_at > oldest.uploaded_at + _REPLY_TIMEOUT_S:
                # A much later ping has overtaken the request, so it is the server that is slow, and not the link.
                raise ConnectionError(f"no reply within {_REPLY_TIMEOUT_S} seconds")

    def _handle_bye(self, reason: Refused) -> None:
        # The server has answered all requests that it could read, so the oldest of the others is the cause.
        with self._lock:
            if self._requests:
                cause = self._requests.pop(next(iter(self._requests)))
                if reason.code == SILENT and min(time.monotonic(), cause.uploaded_at) - cause.sent_at > _FRAME_S_MAX:
                    cause.reply.put(Refused(MALFORMED, "the text is too long for this slow link: send it in parts"))
                else:
                    cause.reply.put(reason)
            self.failure = self.failure or reason
        raise reason


def _refusal(error: Json) -> Refused:
    return Refused(error.get("code", 0), error.get("text", ""), error.get("retry_ms", 0))
