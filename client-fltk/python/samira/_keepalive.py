"""The failure detector of a connection. It does no I/O, and all times are seconds of a monotonic clock.

On a fast link, its timeouts are those of the other clients (client-fltk/core/src/engine/keepalive.rs). On a slow link
they grow with the duration of the TLS handshake, so that a busy link is not mistaken for a dead server.
"""

from __future__ import annotations

import math

# Silence before a ping, and also the time allowed for its reply.
_PING_S = 4.0
# While a request waits: the silence before a ping, and the silence after it at which other servers are probed.
_SUSPICION_S = 0.5
# The upload rate that is assumed at best, which is 64 kbit/s. A ping has to wait behind earlier requests.
_BYTES_PER_S_MAX = 8000
# A little less than the size of a handshake, so that the estimated rate is on the low side.
_HANDSHAKE_BYTES = 1000
# Extra time for the reply to a ping while a file transfer fills the link's queues.
_TRANSFER_GRACE_S = 20.0


class Keepalive:
    def __init__(self, now: float, handshake_s: float) -> None:
        # The server closes a connection that sends nothing, even while it pushes. `welcome` has the exact limit.
        self.send_interval_s = 30.0
        self.has_transfer = False
        self._slack_s = 2 * handshake_s
        self._byte_s = max(1 / _BYTES_PER_S_MAX, handshake_s / _HANDSHAKE_BYTES)
        self._received_at = now
        self._sent_at = now
        # When everything that was sent should have reached the server.
        self._uploaded_at = now
        # Since when requests have been waiting, if any are.
        self._asked_at: float | None = None
        # When the latest ping should have reached the server, if nothing was received since it was sent.
        self._pinged_at: float | None = None
        self._is_suspected = False

    def handle_request(self, now: float, size: int) -> float:
        """Notes a request of `size` bytes, and returns when it should have reached the server."""
        if self._asked_at is None:
            self._asked_at = now
        return self._handle_sent(now, size)

    def handle_ping(self, now: float, size: int) -> None:
        uploaded_at = self._handle_sent(now, size)
        if self._pinged_at is None:
            self._pinged_at = uploaded_at

    def handle_bytes(self, now: float) -> None:
        self._received_at = now
        self._pinged_at = None
        self._is_suspected = False

    def handle_all_answered(self, now: float) -> None:
        self._asked_at = None
        self._uploaded_at = min(self._uploaded_at, now)

    def poll_suspected(self, now: float) -> bool:
        """Returns true once when the server has answered neither a request nor the ping after it."""
        if now < self._suspected_at():
            return False
        self._is_suspected = True
        return True

    def poll_timeout(self) -> float:
        """When a ping, a suspicion or the end of the connection is due next."""
        return min(self.ping_at(), self._suspected_at(), self.dead_at())

    def ping_at(self) -> float:
        ping_at = self._sent_at + self.send_interval_s
        if self._pinged_at is None:
            ping_at = min(ping_at, self._received_at + _PING_S)
            if self._asked_at is not None:
                ping_at = min(ping_at, max(self._received_at, self._asked_at) + _SUSPICION_S + self._slack_s)
        return ping_at

    def dead_at(self) -> float:
        if self._pinged_at is None:
            return math.inf
        return max(self._received_at + _PING_S, self._pinged_at) + _PING_S + self._grace_s()

    def _suspected_at(self) -> float:
        if self._pinged_at is None or self._asked_at is None or self._is_suspected:
            return math.inf
        return self._pinged_at + _SUSPICION_S + self._grace_s()

    def _grace_s(self) -> float:
        return self._slack_s + (_TRANSFER_GRACE_S if self.has_transfer else 0)

    def _handle_sent(self, now: float, size: int) -> float:
        self._sent_at = now
        self._uploaded_at = max(self._uploaded_at, now) + size * self._byte_s
        return self._uploaded_at
