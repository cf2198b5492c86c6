"""Tests of handlers, without a server or a state file. The manual is docs/user/python-bots.md."""

from __future__ import annotations

import runpy
from collections.abc import Sequence
from pathlib import Path
from typing import Callable
from unittest import mock

from ._backend import Backend, Json
from ._bot import Bot
from ._deadline import NEVER
from ._fake_alarms import FakeAlarms
from ._fake_backend import Chat, FakeBackend
from ._files import File, upload_all
from ._messages import AlarmMode, Answer, Message, MessageRef, Person
from ._state import Event, Kind, Store

__all__ = ["FakeBot"]


class FakeBot(Bot):
    """A `Bot` whose servers are simulated in memory.

    Each `receive…` method runs the matching handler before it returns, and passes on its exceptions. It returns the
    messages that the handler has sent to any conversation, as they are afterwards and oldest first. People and rooms
    are created when one of these methods first names them. A `room` is a name with or without "#".
    """

    def __init__(self, username: str = "bot", *, timeout: float | None = None, **_: object) -> None:
        self._fake = FakeBackend(username)
        self._username = username
        super().__init__(username, timeout=timeout)

    @classmethod
    def load(cls, path: str | Path) -> FakeBot:
        """Runs a bot's program with this class in place of `samira.Bot`, and returns the bot that it has created."""
        bots: list[FakeBot] = []

        def create(username: str, *, timeout: float | None = None, **_: object) -> FakeBot:
            bots.append(cls(username, timeout=timeout))
            return bots[-1]

        # The program is still running when the test begins, so the end of its `with` block must not close the bot.
        with mock.patch("samira.Bot", create), mock.patch.object(cls, "close"):
            runpy.run_path(str(path), run_name="__main__")
        if len(bots) != 1:
            raise ValueError(f"{path} must create one samira.Bot, but has created {len(bots)}")
        return bots[0]

    def run(self, *, workers: int = 1) -> None:
        """Returns at once, because the `receive…` methods run the handlers."""

    def add_person(self, username: str) -> int:
        """Creates an account, and returns its id."""
        return self._fake.person(username)

    def add_room(self, room: str, *members: str) -> int:
        """Creates a room with the bot and these members, without running a handler. Returns its id."""
        chat = self._room(room)
        for user in map(self._fake.person, members):
            if user not in chat.members:
                chat.members.append(user)
        return chat.id

    def set_alarms(
        self, room: str, mode: AlarmMode | None, *, silent: bool = False, moderator: bool | None = None
    ) -> None:
        """Makes a room an alarm room, or with `None` an ordinary one. Its earlier alarms are forgotten.

        `moderator` says whether the rules of alarms treat the bot as a moderator or as a member. Without it, the bot is
        a member that may manage the latest alarm, whoever has raised it.
        """
        self._room(room).alarms = FakeAlarms(self._fake.me, mode, silent, moderator)

    def receive(
        self,
        text: str = "",
        *,
        sender: str = "ann",
        room: str | None = None,
        files: Sequence[File | Path] = (),
        reply_to: MessageRef | None = None,
        mentions_me: bool = False,
        forwarded: bool = False,
    ) -> list[Message]:
        """`sender` writes in `room`, in the conversation of `reply_to`, or else directly to the bot."""
        user = self._fake.person(sender)
        if reply_to:
            conversation = reply_to.conversation
        elif room:
            conversation = self.add_room(room, sender)
        else:
            conversation = self._fake.chat(None, [self._fake.me, user]).id
        body = {
            "conversation": conversation,
            "text": text,
            "files": upload_all(self._fake, files, NEVER, original=True),
            "reply_to": reply_to.number if reply_to else 0,
            "mentions": [self._fake.me] if mentions_me else [],
            "forwarded": forwarded,
        }
        sent = self._fake.send(user, body)
        return self._deliver(Event(Kind.MESSAGE, conversation, sent["id"], sent["number"]), user)

    def receive_reaction(
        self, message: MessageRef, emoji: str, *, sender: str = "ann", on: bool = True
    ) -> list[Message]:
        """`sender` adds a reaction to `message`, or removes it."""
        user = self._fake.person(sender)
        self._fake.react(
            user, {"conversation": message.conversation, "number": message.number, "emoji": emoji, "on": on}
        )
        event = Event(Kind.REACTION, message.conversation, message.id, message.number, user, emoji, on)
        return self._deliver(event, user)

    def receive_membership(self, username: str, room: str, *, joined: bool = True) -> list[Message]:
        """Somebody joins a room, or leaves it. That may be the bot itself."""
        user = self._fake.person(username)
        chat = self._room(room)
        chat.members = [member for member in chat.members if member != user] + ([user] if joined else [])
        return self._deliver(Event(Kind.MEMBERSHIP, chat.id, user=user, on=joined), user)

    def receive_alarm(self, text: str = "", *, room: str, sender: str = "ann", drill: bool = False) -> list[Message]:
        """`sender` raises an alarm. Only the handler for alarms runs."""
        user = self._fake.person(sender)
        conversation = self.add_room(room, sender)
        sent = self._fake.raise_alarm(user, {"conversation": conversation, "text": text, "drill": drill})
        return self._deliver(Event(Kind.ALARM, conversation, number=sent["number"]), user)

    def receive_answer(self, answer: Answer = Answer.ON_IT, *, room: str, sender: str = "ann") -> list[Message]:
        """`sender` answers the room's newest alert. A handler runs only if that ends the alarm.

        Somebody who has joined after the alert cannot answer it. A person whom no method has named before counts as an
        earlier member.
        """
        if not self._fake.has_person(sender):
            self._room(room).alarms.add_to_roll_calls(self._fake.person(sender))
        return self._receive_change(self._fake.answer, {"answer": answer}, room, sender)

    def receive_alarm_end(self, *, room: str, sender: str = "ann") -> list[Message]:
        """`sender` ends the room's alarm."""
        return self._receive_change(self._fake.end_alarm, {}, room, sender)

    def respond(self, name: str, responder: Callable[[Json], Json]) -> None:
        """Answers `request(name, …)` with `responder`, which maps its body to the reply, or raises `Refused`."""
        self._fake.responders[name] = responder

    def set_reachable(self, is_reachable: bool) -> None:
        """Without servers, a call raises `Timeout` at once, or `AssertionError` if it has no timeout."""
        self._fake.is_reachable = is_reachable

    def _open(
        self, username: str, link: str | None, token: str | None, state: str | Path | None
    ) -> tuple[Backend, Store]:
        return self._fake, Store(None)

    def _room(self, room: str) -> Chat:
        return self._fake.chat(room.removeprefix("#"), [self._fake.me])

    def _receive_change(self, change: Callable[[int, Json], Json], body: Json, room: str, sender: str) -> list[Message]:
        """Applies `change` to a room's latest alarm, and runs the handler if that has ended it."""
        user = self._fake.person(sender)
        conversation = self.add_room(room, sender)
        alarms = self._room(room).alarms
        alarm = alarms.latest()
        was_open = "ended_ms" not in alarm
        change(user, {**body, "conversation": conversation, "number": alarm["number"]})
        if not (was_open and "ended_ms" in alarms.latest()):
            return []
        return self._deliver(Event(Kind.ALARM, conversation, number=alarm["number"], on=False), user)

    def _deliver(self, event: Event, user: int) -> list[Message]:
        earlier = {item["id"] for item in self._own_items()}
        # As on a server, the bot's own messages and reactions run no handler.
        if user != self._fake.me or event.kind in (Kind.MEMBERSHIP, Kind.ALARM):
            self._handle(event)
        sent = sorted((item for item in self._own_items() if item["id"] not in earlier), key=lambda item: item["id"])
        return [self._snapshot(item) for item in sent]

    def _own_items(self) -> list[Json]:
        return [item for item in self._fake.items() if item["sender"] == self._fake.me]

    def _snapshot(self, item: Json) -> Message:
        # This makes no request, because the handler may have closed the bot.
        room_name = self._fake.chats[item["conversation"]].name
        me = Person(self._fake.me, self._username, self._username, is_bot=True)
        return self._message(item, me, room_name, me.id)
