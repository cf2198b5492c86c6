"""Login, retries, failover and idempotent writes (wire.md, section 17)."""

from __future__ import annotations

import hashlib
import logging
import random
import threading
import unicodedata
from typing import Callable, TypeVar

from . import _errors as codes
from ._connection import Connection, Json
from ._errors import FatalError, OutcomeUnknown, Refused
from ._state import Store
from ._tls import Link, Server, Untrusted

T = TypeVar("T")

log = logging.getLogger("samira")

_BACKOFF_S_MIN, _BACKOFF_S_MAX = 0.1, 5.0


class Session:
    """A logged-in session that reconnects as needed. A lock lets only one thread make requests at a time."""

    def __init__(self, link: Link, username: str, token: str, store: Store) -> None:
        # This event signals that a sync is due. It is set by pushes, and when a connection begins or ends.
        self.changed = threading.Event()
        self.closed = threading.Event()
        self._link, self._username, self._store = link, username, store
        self._password = hashlib.sha256(unicodedata.normalize("NFC", token).encode()).hexdigest()
        self._lock = threading.RLock()
        self._connection: Connection | None = None
        self._last_address: str | None = None
        self._failure: FatalError | None = None

    def close(self) -> None:
        self.closed.set()
        self.changed.set()
        if connection := self._connection:
            connection.close()

    def check(self) -> None:
        """Raises the error that has ended this session, if any."""
        if self.closed.is_set():
            raise FatalError("the bot is closed")
        if self._failure:
            raise self._failure

    def request(self, name: str, **body: object) -> Json:
        """Makes a request that is safe to repeat."""
        return self.retry(lambda connection: connection.request(name, body))

    def retry(self, operation: Callable[[Connection], T]) -> T:
        """Repeats `operation`, on any server, until it succeeds or fails for good."""
        backoff_s = _BACKOFF_S_MIN
        with self._lock:
            while True:
                self.check()
                wait_s = random.uniform(backoff_s / 2, backoff_s)
                try:
                    if self._connection and self._connection.failure:
                        self._disconnect(self._connection.failure)
                    self._connection = self._connection or self._connect()
                    return operation(self._connection)
                except FatalError as error:
                    self._failure = error
                    raise
                except Refused as error:
                    if error.code >= codes.FINAL_MIN:
                        raise
                    if error.code != codes.BUSY:
                        self._disconnect(error)
                    wait_s = max(wait_s, error.retry_ms / 1000)
                except OSError as error:
                    self._disconnect(error)
                self.closed.wait(wait_s)
                backoff_s = min(2 * backoff_s, _BACKOFF_S_MAX)

    def write(self, name: str, make_body: Callable[[], Json], key: str | None) -> None:
        """Applies a write exactly once. If an outcome is stored under the idempotency `key`, nothing is sent again.

        The whole write is stored before it is sent. Recomputing only its sequence number after a crash would not be
        enough: the handler may then write something else, or a write outside of any handler may have used the number.
        """
        with self._lock:
            self.flush()
            outcome = self._store.state.outcomes.get(key) if key else None
            # Also repeat a write that failed because its uploaded file expired while the bot was down.
            if outcome is None or outcome.get("code") == codes.NO_SUCH_FILE:
                pending = {"name": name, "body": make_body(), "key": key, "device": self._store.state.device}
                self._store.update(pending=pending)
                outcome = self.flush()
        if "unknown" in outcome:
            raise OutcomeUnknown(f"a logout or a restore interrupted `{name}`: check whether it has arrived")
        if outcome:
            raise Refused(**outcome)

    def flush(self) -> Json:
        """Connects, completes the pending write if there is one, and returns its outcome (`{}` for success)."""
        rejection: Json = {}

        def attempt(connection: Connection) -> Json:
            state = self._store.state
            pending, seq, outcome = state.pending, state.seq + 1, rejection
            if pending is None:
                return {}
            if pending["device"] != state.device:
                log.warning("not repeating a `%s` that a logout or a restore has interrupted", pending["name"])
                seq, outcome = state.seq, {"unknown": True}
            else:
                # An empty `clear` consumes the number of a write that the server could not process.
                name, body = ("clear", {}) if rejection else (pending["name"], pending["body"])
                try:
                    connection.request(name, {**body, "seq": seq})
                    outcome = {}
                except Refused as error:
                    if error.code < codes.FINAL_MIN:
                        raise
                    if not rejection:
                        if error.code == codes.NUMBER_TAKEN:
                            raise self._outdated() from error
                        rejection.update(code=error.code, text=error.text)
                        if error.code in codes.UNRESOLVED:
                            return self.retry(attempt)
            outcomes = {**state.outcomes, pending["key"]: outcome} if pending["key"] else state.outcomes
            self._store.update(seq=seq, pending=None, outcomes=outcomes)
            return outcome

        return self.retry(attempt)

    def _disconnect(self, reason: Exception) -> None:
        connection, self._connection = self._connection, None
        if connection:
            connection.close()
        self.check()
        log.warning("%s: %s; retrying", f"lost {self._last_address}" if connection else "cannot connect", reason)

    def _connect(self) -> Connection:
        """Tries each address once, beginning after the one that was used last."""
        addresses = list(dict.fromkeys(self._link.addresses + self._store.state.addresses))
        first = addresses.index(self._last_address) + 1 if self._last_address in addresses else 0
        errors: dict[str, Exception] = {}
        for address in addresses[first:] + addresses[:first]:
            self.check()
            try:
                return self._dial(address)
            except OSError as error:
                errors[address] = error
            except Refused as error:
                if error.code == codes.BAD_CREDENTIALS:
                    remedy = f"check both, or get a new token with `chat admin bot token {self._username}`"
                    raise FatalError(f"wrong user name or token: {remedy}") from None
                if error.code >= codes.FINAL_MIN:
                    raise FatalError(f"cannot log in as {self._username}: {error}") from None
                errors[address] = error
                self.closed.wait(error.retry_ms / 1000)
        summary = "; ".join(f"{address}: {error}" for address, error in errors.items())
        # If no server was ever reached, untrusted certificates mean that the link is wrong. Later they may come from an
        # impostor, who must not be able to stop the bot, so the error is then retried.
        if not self._last_address and all(isinstance(errors[address], Untrusted) for address in self._link.addresses):
            raise FatalError(summary)
        raise ConnectionError(summary)

    def _dial(self, address: str) -> Connection:
        state = self._store.state
        # A link with a new pin overrides the stored one. It is stored only once it has worked.
        pins = state.pins if self._link.pin in state.pins else [*state.pins, self._link.pin]
        connection = Connection(Server(address, pins[-1], state.cluster), self._handle_event)
        try:
            self._store.update(pins=pins)
            welcome = connection.hello()
            self._log_in(connection, welcome["cluster"])
            self._learn(welcome)
        except BaseException:
            connection.close()
            raise
        self._last_address = address
        # A new connection gets no pushes until it has synced.
        self.changed.set()
        log.info("connected to %s", address)
        return connection

    def _log_in(self, connection: Connection, cluster: str) -> None:
        # Always use `login`. The bot has its token anyway, and `resume` would need another secret in the state file.
        state = self._store.state
        login = {"username": self._username, "password": self._password, "device_name": "Python bot"}
        session = connection.request("login", {**login, "device": state.device or 0})
        if state.user not in (None, session["user"]):
            raise FatalError(f"{self._store.path} belongs to another account: use a new state file")
        if session["device"] == state.device:
            last_seq = session.get("last_seq", 0)
            if last_seq > state.seq + bool(state.pending):
                raise self._outdated()
            if last_seq >= state.seq:
                return
            # A restore has lost writes of this device, and their numbers must not be reused.
            connection.request("logout", {})
            session = connection.request("login", login)
        self._store.update(cluster=cluster, user=session["user"], device=session["device"], seq=0)

    def _outdated(self) -> FatalError:
        return FatalError(
            f"{self._store.path} is an outdated copy, so the bot would answer twice: "
            "stop any other instance, and delete the file to continue with new messages"
        )

    def _handle_event(self, event: Json) -> None:
        if "nodes" in event:
            self._learn(event["nodes"])
        if "typing" not in event:
            self.changed.set()

    def _learn(self, cluster: Json) -> None:
        if addresses := [node["address"] for node in cluster.get("nodes", []) if "address" in node]:
            self._store.update(addresses=addresses)
        pin, pins = cluster.get("pin"), self._store.state.pins
        if pin and pin not in pins:
            self._store.update(pins=[*pins, pin])
            log.info("the cluster has a new pin: %s", pin)
