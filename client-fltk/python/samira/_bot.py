"""The public interface: handlers, messages and the loop that advances the cursor."""

from __future__ import annotations

import logging
import os
import re
import threading
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import datetime, timezone
from inspect import iscoroutinefunction
from pathlib import Path
from typing import Callable

from ._connection import Json
from ._errors import NO_SUCH_CONVERSATION, FatalError, Refused
from ._files import Attachment, File, attachment, caption, upload
from ._session import Session, log
from ._state import Store
from ._tls import Link

# If no push arrives for this long, the bot syncs anyway, to detect a server that is dead or cut off from the others.
_SYNC_INTERVAL_S = 30


@dataclass(frozen=True)
class Person:
    """The sender of a message. Check permissions by `id`, because names can change."""

    id: int
    username: str
    display_name: str
    is_bot: bool


@dataclass(frozen=True)
class Message:
    """A received message. `id` is unique in the cluster, and `number` in the conversation."""

    id: int
    conversation: int
    number: int
    sender: Person
    time: datetime
    text: str
    match: re.Match[str]
    mentions_me: bool
    reply_to: int | None
    files: tuple[Attachment, ...]
    _bot: Bot = field(repr=False, compare=False)

    def reply(self, text: str = "", *, files: Sequence[File | Path] = ()) -> None:
        """Answers in the same conversation, quoting this message."""
        self._bot.send(self.conversation, text, files=files, reply_to=self.number)

    def react(self, emoji: str, *, on: bool = True) -> None:
        """Adds a reaction such as "👍", or removes it."""
        body = {"conversation": self.conversation, "number": self.number, "emoji": emoji, "on": on}
        self._bot._write("react", self.id, lambda: body)


Handler = Callable[[Message], object]


class _Handling(threading.local):
    """The message whose handler runs on this thread, and the number of its writes by kind and target."""

    message: int | None = None
    writes: Counter[str]


class Bot:
    """A bot account. It connects on first use, and any thread may call `send` and `close`.

    `link` defaults to $SAMIRA_CONNECT, `token` to $SAMIRA_PASSWORD, and `state` to the file USERNAME.state.
    """

    def __init__(
        self, username: str, *, link: str | None = None, token: str | None = None, state: str | Path | None = None
    ) -> None:
        parsed = Link.parse(link or _environment("SAMIRA_CONNECT", "link"))
        token = token or _environment("SAMIRA_PASSWORD", "token")
        self._store = Store(Path(state or f"{username}.state"))
        self._session = Session(parsed, username, token, self._store)
        self._handlers: list[tuple[re.Pattern[str], Handler]] = []
        self._handling = _Handling()

    def on_message(self, pattern: str | re.Pattern[str] = ".*") -> Callable[[Handler], Handler]:
        """Registers a handler for messages whose whole text matches. Only the first matching handler runs."""
        if callable(pattern):
            raise TypeError("write @bot.on_message() with parentheses")
        compiled = re.compile(pattern, re.DOTALL) if isinstance(pattern, str) else pattern

        def register(handler: Handler) -> Handler:
            if iscoroutinefunction(handler):
                raise TypeError("a handler cannot be async: call asyncio.run() in an ordinary function")
            self._handlers.append((compiled, handler))
            return handler

        return register

    def send(
        self, to: str | int, text: str = "", *, files: Sequence[File | Path] = (), reply_to: int | None = None
    ) -> None:
        """Sends to "#room", "username" or a conversation id, and waits until a majority has stored the message."""

        def make_body() -> Json:
            body = {**self._recipient(to), "text": text, "reply_to": reply_to or 0}
            return {**body, "files": [upload(self._session, file) for file in files]}

        self._write("send", to, make_body)

    def run(self) -> None:
        """Handles messages in order, until `close` or Ctrl-C. Logs to standard error unless logging is configured."""
        logging.basicConfig(level=logging.INFO, format="%(asctime)s %(levelname)s %(message)s")
        try:
            self._session.flush()
            self._sync()
            log.info("ready; the state is in %s", self._store.path)
            while True:
                self._session.changed.wait(_SYNC_INTERVAL_S)
                self._sync()
        except KeyboardInterrupt:
            pass
        except FatalError:
            if not self._session.closed.is_set():
                raise
        finally:
            self.close()

    def close(self) -> None:
        """Disconnects, ends `run` and releases the state file. In a handler, it marks the message as handled."""
        if self._handling.message is not None and not self._session.closed.is_set():
            self._store.update(cursor=self._handling.message, outcomes={})
        self._session.close()
        self._store.close()

    def __enter__(self) -> Bot:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _sync(self) -> None:
        # Messages are taken only from `sync`, and a push merely triggers one. A slow bot's backlog thus stays on the
        # servers instead of growing in memory here.
        store, more = self._store, True
        while more:
            self._session.changed.clear()
            changes = self._session.request("sync", cursor=store.state.cursor)
            if changes.get("resync"):
                log.warning("the cluster was restored: continuing after the time of the last message seen")
                store.update(cursor=0, history_until_ms=store.state.history_until_ms or store.state.newest_ms)
            newest_ms, history_until_ms = store.state.newest_ms, store.state.history_until_ms
            for message in changes.get("messages", []):
                time_ms = message.get("time_ms", 0)
                newest_ms = max(newest_ms, time_ms)
                if (history_until_ms is None or time_ms > history_until_ms) and self._handle(message):
                    store.update(cursor=message["id"], newest_ms=newest_ms, outcomes={})
            more = changes.get("more", False)
            history_until_ms = history_until_ms if more else None
            store.update(cursor=changes.get("cursor", 0), newest_ms=newest_ms, history_until_ms=history_until_ms)

    def _handle(self, item: Json) -> bool:
        """Runs the handler of a message, and returns whether there was one."""
        # Notices such as "Ann added Bob" have no sender.
        if item.get("sender") in (None, self._store.state.user):
            return False
        text = caption(item)
        for pattern, handler in self._handlers:
            if match := pattern.fullmatch(text.strip()):
                self._call(handler, self._message(item, text, match))
                return True
        return False

    def _call(self, handler: Handler, message: Message) -> None:
        self._handling.message, self._handling.writes = message.id, Counter()
        try:
            handler(message)
        except FatalError:
            raise
        except Exception:
            # Skip the message. Retrying it would let anybody block the bot with one command that makes a handler fail.
            log.exception("skipping message %d of conversation %d", message.number, message.conversation)
        finally:
            self._handling.message = None
        # Raise a fatal error again even if the handler has caught it, so that the message is not marked as handled.
        self._session.check()

    def _message(self, item: Json, text: str, match: re.Match[str]) -> Message:
        person = self._session.request("people", users=[item["sender"]]).get("people", [{}])[0]
        username = person.get("username", "")
        return Message(
            id=item["id"],
            conversation=item["conversation"],
            number=item["number"],
            sender=Person(item["sender"], username, person.get("nickname", username), person.get("bot", False)),
            time=datetime.fromtimestamp(item.get("time_ms", 0) / 1000, timezone.utc),
            text=text,
            match=match,
            mentions_me=self._store.state.user in item.get("mentions", []),
            reply_to=item.get("reply_to"),
            files=tuple(attachment(self._session, file) for file in item.get("files", [])),
            _bot=self,
        )

    def _write(self, name: str, target: str | int, make_body: Callable[[], Json]) -> None:
        # The idempotency key omits the content, which may differ when a handler runs again after a crash.
        key = None
        if self._handling.message is not None:
            kind = f"{name} {target!r}"
            self._handling.writes[kind] += 1
            key = f"{self._handling.message} {kind} {self._handling.writes[kind]}"
        self._session.write(name, make_body, key)

    def _recipient(self, to: str | int) -> Json:
        if isinstance(to, int):
            return {"conversation": to}
        if not to.startswith("#"):
            return {"username": to.removeprefix("@")}
        listed: list[Json] = []
        page: Json = {"more": True}
        while page.get("more"):
            page = self._session.request("conversations", skip=len(listed))
            listed += page.get("conversations", [])
        names = {item["conversation"]: item["room"].get("name", "") for item in listed if "room" in item}
        rooms = [room for room, name in names.items() if name.casefold() == to[1:].casefold()]
        if not rooms:
            raise Refused(NO_SUCH_CONVERSATION, f"the bot is in no room {to}: add it to the room")
        if len(rooms) > 1:
            raise Refused(NO_SUCH_CONVERSATION, f"several rooms are named {to}: send to one of the ids {rooms}")
        return {"conversation": rooms[0]}


def _environment(variable: str, argument: str) -> str:
    if value := os.environ.get(variable):
        return value
    raise FatalError(f"the bot has no {argument}: set {variable}, or pass `{argument}` to Bot")
