"""The public interface: handlers, and the loop that runs them."""

from __future__ import annotations

import logging
import os
import re
from collections import Counter
from dataclasses import replace
from functools import partial
from inspect import iscoroutinefunction
from pathlib import Path
from typing import Callable, TypeVar

from ._alarms import Alarm
from ._backend import Backend, Json, log
from ._cache import Cache
from ._client import Client
from ._concurrent import run_all
from ._deadline import NEVER
from ._dispatcher import Dispatcher
from ._echo import offers_mention_of_everybody
from ._errors import NO_SUCH_CONVERSATION, FatalError, Refused
from ._feed import Feed
from ._files import caption
from ._inbox import Inbox
from ._messages import Membership, Message, Person, Reaction
from ._rooms import find_conversation
from ._session import Session
from ._state import Event, Kind, Store
from ._tls import Link

Handler = Callable[[Message], object]
ReactionHandler = Callable[[Reaction], object]
MembershipHandler = Callable[[Membership], object]
AlarmHandler = Callable[[Alarm], object]

_Self = TypeVar("_Self", bound="Bot")


class Bot(Client):
    """A bot account. It connects on first use, and any thread may call its methods.

    `link` defaults to $SAMIRA_CONNECT, `token` to $SAMIRA_PASSWORD, and `state` to the file USERNAME.state. An empty
    variable counts as unset. `timeout` is the number of seconds after which a call raises `Timeout`. By default, calls
    wait until the servers are back.
    """

    def __init__(
        self,
        username: str,
        *,
        link: str | None = None,
        token: str | None = None,
        state: str | Path | None = None,
        timeout: float | None = None,
    ) -> None:
        self._inbox = Inbox()
        self._cache = Cache()
        self._is_closed = False
        self._message_handlers: list[tuple[re.Pattern[str], Handler]] = []
        self._reaction_handlers: list[tuple[str | None, ReactionHandler]] = []
        self._membership_handlers: list[MembershipHandler] = []
        self._alarm_handlers: list[AlarmHandler] = []
        self._is_running = False
        backend, store = self._open(username, link, token, state)
        super().__init__(backend, store, timeout)

    def _open(
        self, username: str, link: str | None, token: str | None, state: str | Path | None
    ) -> tuple[Backend, Store]:
        parsed = Link.parse(link or _environment("SAMIRA_CONNECT", "link"))
        token = token or _environment("SAMIRA_PASSWORD", "token")
        store = Store(Path(state or f"{username}.state"))
        return Session(parsed, username, token, store, self._inbox.put), store

    def on_message(self, pattern: str | re.Pattern[str] = ".*") -> Callable[[Handler], Handler]:
        """Registers a handler for messages whose whole text matches. Only the first matching handler runs."""
        if callable(pattern):
            raise TypeError("write @bot.on_message() with parentheses")
        compiled = re.compile(pattern, re.DOTALL) if isinstance(pattern, str) else pattern

        def register(handler: Handler) -> Handler:
            _check_synchronous(handler)
            self._message_handlers.append((compiled, handler))
            return handler

        return register

    def on_reaction(self, emoji: str | None = None) -> Callable[[ReactionHandler], ReactionHandler]:
        """Registers a handler for the reactions that others add or remove, with this emoji or with any.

        Only the first matching handler runs. Register it before `run`.
        """
        if callable(emoji):
            raise TypeError("write @bot.on_reaction() with parentheses")

        def register(handler: ReactionHandler) -> ReactionHandler:
            _check_synchronous(handler)
            self._check_not_running()
            self._reaction_handlers.append((emoji, handler))
            return handler

        return register

    def on_membership(self) -> Callable[[MembershipHandler], MembershipHandler]:
        """Registers the handler for people who join or leave one of the bot's rooms. Register it before `run`."""

        def register(handler: MembershipHandler) -> MembershipHandler:
            _check_synchronous(handler)
            self._check_not_running()
            if self._membership_handlers:
                raise ValueError("a bot has only one handler for memberships")
            self._membership_handlers.append(handler)
            return handler

        return register

    def on_alarm(self) -> Callable[[AlarmHandler], AlarmHandler]:
        """Registers the handler for the start and the end of alarms, including the bot's own. Register it before `run`.

        It runs for each alert, also one that joins an open alarm, and for the end once no alert of the room is open.
        The start of an alarm that has ended by its turn is skipped, because a late alarm is a false alarm.
        """

        def register(handler: AlarmHandler) -> AlarmHandler:
            _check_synchronous(handler)
            self._check_not_running()
            if self._alarm_handlers:
                raise ValueError("a bot has only one handler for alarms")
            self._alarm_handlers.append(handler)
            return handler

        return register

    def run(self, *, workers: int = 1) -> None:
        """Runs the handlers until `close` or Ctrl-C. Logs to standard error unless logging is configured.

        Handlers run one at a time, on the calling thread. With more `workers`, that many conversations are handled at
        the same time, on threads. The events of one conversation are always handled in order.
        """
        if workers < 1:
            raise ValueError("`workers` must be at least 1")
        logging.basicConfig(level=logging.INFO, format="%(asctime)s %(levelname)s %(message)s")
        self._is_running = True
        dispatcher = Dispatcher(self._store, self._handle_or_skip, workers)
        handlers = {
            Kind.REACTION: self._reaction_handlers,
            Kind.MEMBERSHIP: self._membership_handlers,
            Kind.ALARM: self._alarm_handlers,
        }
        kinds = [kind for kind in handlers if handlers[kind]]
        feed = Feed(self._backend, self._store, self._rooms, self._cache, kinds, self._is_wanted, dispatcher.notify)
        try:
            # A handler that was interrupted must find the outcome of its last write.
            self._backend.flush(NEVER)
            dispatcher.spawn("samira feed", feed.run, self._inbox)
            dispatcher.run()
        except KeyboardInterrupt:
            pass
        except FatalError:
            if not self._is_closed:
                raise
        finally:
            self.close()

    def close(self) -> None:
        """Disconnects, ends `run` and releases the state file.

        In a handler, it marks the event as handled, and does the rest when the handler ends.
        """
        if self._handling.event and not self._is_closed:
            # The caller may be a signal handler that has interrupted this one, which has yet to send its answer.
            self._handling.closes_bot = True
            self._store.finish(self._handling.event)
            return
        self._is_closed = True
        self._backend.close()
        self._store.close()

    def __enter__(self: _Self) -> _Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _check_not_running(self) -> None:
        if self._is_running:
            raise RuntimeError("register this handler before calling run()")

    def _is_wanted(self, item: Json) -> bool:
        # Notices such as "Ann added Bob" have no sender.
        return item.get("sender") not in (None, self._backend.user(NEVER)) and self._match(caption(item)) is not None

    def _match(self, text: str) -> tuple[re.Match[str], Handler] | None:
        for pattern, handler in self._message_handlers:
            if match := pattern.fullmatch(text.strip()):
                return match, handler
        return None

    def _handle_or_skip(self, event: Event) -> None:
        try:
            self._handle(event)
        except FatalError:
            raise
        except Exception:
            # Skip the event. Retrying it would let anybody block the bot with one command that makes a handler fail.
            log.exception("skipping %s", _describe(event))
        # Raise a fatal error again even if the handler has caught it, so that the event is not marked as handled.
        self._backend.check()

    def _handle(self, event: Event) -> None:
        prepare = {
            Kind.MESSAGE: self._prepare_message,
            Kind.REACTION: self._prepare_reaction,
            Kind.MEMBERSHIP: self._prepare_membership,
            Kind.ALARM: self._prepare_alarm,
        }[event.kind]
        try:
            call = prepare(event)
        except Refused as error:
            if error.code != NO_SUCH_CONVERSATION:
                raise
            log.warning("skipping %s, because the bot is no longer a member", _describe(event))
            return
        if call is None:
            return
        self._handling.event = event
        self._handling.writes = Counter()
        self._handling.may_echo_everybody = offers_mention_of_everybody(call.args[0])
        try:
            call()
        finally:
            self._handling.event = None
            if self._handling.closes_bot and not self._is_closed:
                # This removes the outcomes of the writes since `close`.
                self._store.finish(event)
                self.close()

    def _prepare_message(self, event: Event) -> partial[object] | None:
        message = self._message_of(event)
        found = self._match(message.text) if message else None
        if message is None or found is None:
            return None
        match, handler = found
        return partial(handler, replace(message, match=match))

    def _prepare_reaction(self, event: Event) -> partial[object] | None:
        for emoji, handler in self._reaction_handlers:
            if emoji is None or _unqualified(emoji) == _unqualified(event.emoji):
                message = self._message_of(event)
                if message is None:
                    return None
                person = self._cached_person(event.user)
                return partial(handler, Reaction(message, person, event.emoji, event.on))
        return None

    def _prepare_membership(self, event: Event) -> partial[object] | None:
        if not self._membership_handlers:
            return None
        summary = find_conversation(self._backend, event.conversation, NEVER) or {}
        membership = Membership(
            conversation=event.conversation,
            room_name=summary.get("room", {}).get("name"),
            person=self._people([event.user], NEVER)[event.user],
            joined=event.on,
            is_me=event.user == self._backend.user(NEVER),
        )
        return partial(self._membership_handlers[0], membership)

    def _prepare_alarm(self, event: Event) -> partial[object] | None:
        if not self._alarm_handlers:
            return None
        alarm = self._find_alarm(event.conversation, event.number, NEVER)
        # Whatever has superseded the event has an event of its own.
        if alarm is None or alarm.is_open != event.on:
            return None
        return partial(self._alarm_handlers[0], alarm)

    def _message_of(self, event: Event) -> Message | None:
        cache = self._cache
        fetch = partial(self._item, event.conversation, event.number, NEVER)
        # A reaction's message is always fetched, because its handler needs the current counts.
        item = cache.messages.get((event.conversation, event.number), fetch) if event.kind is Kind.MESSAGE else fetch()
        # After a restore, the number may belong to another message.
        if item is None or item["id"] != event.id:
            log.info("skipping %s, because the message no longer exists", _describe(event))
            return None
        sender = partial(self._cached_person, item["sender"])
        room_name = partial(self._cached_room_name, event.conversation)
        if item["sender"] not in cache.people and event.conversation not in cache.room_names:
            # Fill the cache in one round trip instead of two.
            run_all([sender, room_name])
        return self._message(item, sender(), room_name(), self._backend.user(NEVER))

    def _cached_person(self, user: int) -> Person:
        return self._cache.people.get(user, lambda: self._people([user], NEVER)[user])

    def _cached_room_name(self, conversation: int) -> str | None:
        return self._cache.room_names.get(conversation, partial(self._room_name, conversation, NEVER))


def _describe(event: Event) -> str:
    subject = {
        Kind.MESSAGE: f"message {event.number}",
        Kind.REACTION: f"a reaction to message {event.number}",
        Kind.MEMBERSHIP: f"the membership of user {event.user}",
        Kind.ALARM: f"alarm {event.number}",
    }[event.kind]
    return f"{subject} of conversation {event.conversation}"


def _unqualified(emoji: str) -> str:
    return emoji.replace("\N{VARIATION SELECTOR-16}", "")


def _check_synchronous(handler: object) -> None:
    if iscoroutinefunction(handler):
        raise TypeError("a handler cannot be async: call asyncio.run() in an ordinary function")


def _environment(variable: str, argument: str) -> str:
    if value := os.environ.get(variable):
        return value
    raise FatalError(f"the bot has no {argument}: set {variable}, or pass `{argument}` to Bot")
