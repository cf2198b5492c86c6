"""Keeps one logged-in connection: dialling, login and failover (wire.md, section 17)."""

from __future__ import annotations

import hashlib
import os
import random
import socket
import threading
import time
import unicodedata
from collections.abc import Iterator
from contextlib import closing, suppress
from typing import Callable

from . import _errors as codes
from ._backend import Json, log
from ._connection import Connection
from ._deadline import NEVER, Deadline
from ._errors import Error, FatalError, Refused
from ._state import State, Store
from ._tls import Link, Server, Untrusted

_BACKOFF_S_MIN = 0.1
_BACKOFF_S_MAX = 5.0
# Time for a handshake, after which the next server is tried. The longer one applies after a failed round with a
# timeout, because the link may be slow.
_DIAL_TIMEOUT_S = 5.0
_SLOW_DIAL_TIMEOUT_S = 30.0
_HELLO = {"samira": 2, "client": "samira-python", "rooms": True, "all": True, "revisions": True}


def backoff() -> Iterator[float]:
    """The seconds to wait before each further attempt: exponential, with jitter."""
    backoff_s = _BACKOFF_S_MIN
    while True:
        yield random.uniform(backoff_s / 2, backoff_s)
        backoff_s = min(2 * backoff_s, _BACKOFF_S_MAX)


def outdated_state(store: Store) -> FatalError:
    return FatalError(
        f"{store.path} is an outdated copy, so the bot would answer twice: "
        "stop any other instance, and delete the file to continue with new messages"
    )


class Dialer:
    """Connects on a thread of its own, so that each caller can stop waiting at its own deadline.

    `on_event` is called with each push, and with `{}` when a connection or the session begins or ends.
    """

    def __init__(self, link: Link, username: str, token: str, store: Store, on_event: Callable[[Json], None]) -> None:
        self.closed = threading.Event()
        self._link = link
        self._username = username
        password = hashlib.sha256(unicodedata.normalize("NFC", token).encode()).hexdigest()
        # Always use `login`. The bot has its token anyway, and `resume` would need another secret in the state file.
        self._login = {"username": username, "password": password, "device_name": "Python bot"}
        self._store = store
        self._on_event = on_event
        # The condition guards the next three.
        self._condition = threading.Condition()
        self._connection: Connection | None = None
        self._is_dialling = False
        self._failure: FatalError | None = None
        self._last_address: str | None = None
        # A server that has answered a probe, and is therefore tried first.
        self._preferred_address: str | None = None
        self._timeout_s = _DIAL_TIMEOUT_S

    def connection(self, deadline: Deadline) -> Connection:
        """Waits for a connection that has not failed yet."""
        with self._condition:
            while True:
                self.check()
                if self._connection and not self._connection.failure:
                    return self._connection
                if not self._is_dialling:
                    self._is_dialling = True
                    threading.Thread(target=self._reconnect, name="samira dialer", daemon=True).start()
                self._condition.wait(deadline.remaining_s())

    def check(self) -> None:
        """Raises the error that has ended this session, if any."""
        if self.closed.is_set():
            raise FatalError("the bot is closed")
        if self._failure:
            raise self._failure

    def fail(self, error: FatalError) -> None:
        with self._condition:
            self._failure = self._failure or error
            self._condition.notify_all()
        self._on_event({})

    def close(self) -> None:
        with self._condition:
            self.closed.set()
            if self._connection:
                self._connection.close()
            self._condition.notify_all()
        self._on_event({})

    def _reconnect(self) -> None:
        if self._connection:
            log.warning("lost %s: %s; retrying", self._last_address, self._connection.failure)
        try:
            connection = self._connect_with_retries()
        except FatalError as error:
            self.fail(error)
            return
        with self._condition:
            self._connection = connection
            self._is_dialling = False
            if self.closed.is_set():
                connection.close()
            # A new connection gets no pushes until it has synced. Say so first, or the feed might sync twice.
            self._on_event({})
            self._condition.notify_all()

    def _connect_with_retries(self) -> Connection:
        waits_s = backoff()
        while True:
            try:
                return self._connect()
            except ConnectionError as error:
                self.check()
                log.warning("cannot connect: %s; retrying", error)
                self.closed.wait(next(waits_s))

    def _addresses(self) -> list[str]:
        """All addresses, in the order in which to try them. The one that was used last comes last."""
        addresses = list(dict.fromkeys(self._link.addresses + self._store.state.addresses))
        first = addresses.index(self._last_address) + 1 if self._last_address in addresses else 0
        return sorted(addresses[first:] + addresses[:first], key=lambda address: address != self._preferred_address)

    def _connect(self) -> Connection:
        """Tries each address once."""
        errors: dict[str, Exception] = {}
        addresses = self._addresses()
        self._preferred_address = None
        for address in addresses:
            self.check()
            try:
                return self._dial(address)
            except FatalError:
                raise
            except Refused as error:
                if error.code == codes.BAD_CREDENTIALS:
                    remedy = f"check both, or get a new token with `chat admin bot token {self._username}`"
                    raise FatalError(f"wrong user name or token: {remedy}") from None
                if error.code >= codes.FINAL_MIN:
                    raise FatalError(f"cannot log in as {self._username}: {error}") from None
                errors[address] = error
                self.closed.wait(error.retry_ms / 1000)
            except Exception as error:  # Usually an `OSError`. No other may end this thread either.
                errors[address] = error
        summary = "; ".join(f"{address}: {error}" for address, error in errors.items())
        # If no server was ever reached, untrusted certificates mean that the link is wrong. Later they may come from an
        # impostor, who must not be able to stop the bot, so the error is then retried.
        if not self._last_address and all(isinstance(errors[address], Untrusted) for address in self._link.addresses):
            raise FatalError(summary)
        if any(isinstance(error, (socket.timeout, TimeoutError)) for error in errors.values()):
            self._timeout_s = _SLOW_DIAL_TIMEOUT_S
        raise ConnectionError(summary)

    def _dial(self, address: str) -> Connection:
        server = self._server(address)
        connection = Connection(server, self._timeout_s, self._handle_event, self._handle_suspicion)
        try:
            # The state must be read before the login, whose `last_seq` is compared with it.
            state = self._store.state
            hello = connection.submit("hello", _HELLO)
            login = connection.submit("login", {**self._login, "device": state.device or 0})
            welcome = hello.wait(NEVER)
            self._store.update(pins=self._pins(), ca=server.ca.hex())
            self._adopt_session(connection, login.wait(NEVER), state, welcome["cluster"])
            self._learn(welcome)
        except BaseException:
            connection.close()
            raise
        self._last_address = address
        self._timeout_s = max(_DIAL_TIMEOUT_S, 3 * server.handshake_s)
        log.info("connected to %s", address)
        return connection

    def _pins(self) -> list[str]:
        """The pins of the cluster, the current one last. A link's new pin is stored only once it has worked."""
        pins = self._store.state.pins
        pin = self._link.pin
        if pin in pins:
            return pins
        # Anybody can make a link, and its server can claim the cluster's id, which is no secret.
        if pins and os.environ.get("SAMIRA_TRUST_PIN", "").lower() != pin:
            raise FatalError(
                "the link has a new pin, and its server would get the bot's token: "
                f"if your operator has rotated the CA and given you the link, set SAMIRA_TRUST_PIN={pin} once"
            )
        return [*pins, pin]

    def _server(self, address: str) -> Server:
        state = self._store.state
        return Server(address, self._pins()[-1], state.cluster, bytes.fromhex(state.ca), self._timeout_s)

    def _adopt_session(self, connection: Connection, session: Json, state: State, cluster: str) -> None:
        """Checks the reply to `login` against the state, and starts a new device if the old one cannot continue."""
        if state.user not in (None, session["user"]):
            raise FatalError(f"{self._store.path} belongs to another account: use a new state file")
        if session["device"] == state.device:
            last_seq = session.get("last_seq", 0)
            if last_seq > state.seq + bool(state.pending):
                raise outdated_state(self._store)
            if last_seq >= state.seq:
                return
            # A restore has lost writes of this device, and their numbers must not be reused.
            connection.request("logout", {}, NEVER)
            session = connection.request("login", self._login, NEVER)
        self._store.update(cluster=cluster, user=session["user"], device=session["device"], seq=0)

    def _handle_suspicion(self, suspect: Connection) -> None:
        # The connection stays open meanwhile. If it is the network that stalls, no other server would be better.
        if suspect is self._connection:
            for address in self._addresses():
                if address != suspect.server.address:
                    arguments = (address, suspect, time.monotonic())
                    threading.Thread(target=self._probe, args=arguments, name="samira probe", daemon=True).start()

    def _probe(self, address: str, suspect: Connection, suspected_at: float) -> None:
        """Gives up `suspect` if the server at `address` answers first, and knows a leader."""
        with suppress(OSError, Error), closing(Connection(self._server(address), self._timeout_s)) as probe:
            nodes = probe.request("hello", _HELLO, NEVER).get("nodes", [])
            if any(node.get("leader") for node in nodes) and suspect.received_at < suspected_at and not suspect.failure:
                self._preferred_address = address
                suspect.close(ConnectionError(f"the server does not answer, but {address} does"))

    def _handle_event(self, event: Json) -> None:
        if "nodes" in event:
            self._learn(event["nodes"])
        self._on_event(event)

    def _learn(self, cluster: Json) -> None:
        if addresses := [node["address"] for node in cluster.get("nodes", []) if "address" in node]:
            self._store.update(addresses=addresses)
        pin = cluster.get("pin")
        pins = self._store.state.pins
        if pin and pin not in pins:
            self._store.update(pins=[*pins, pin])
            log.info("the cluster has a new pin: %s", pin)
