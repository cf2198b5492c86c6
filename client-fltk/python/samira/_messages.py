"""What handlers receive, and what `send` returns."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass, field
from datetime import datetime
from enum import IntEnum
from pathlib import Path
from typing import Protocol

from ._backend import Json
from ._files import Attachment, File


@dataclass(frozen=True)
class Person:
    """An account. Check permissions by `id`, because names can change."""

    id: int
    username: str
    display_name: str
    is_bot: bool
    is_deleted: bool = False


def person_of(item: Json) -> Person:
    """Converts a `person` item (wire.md, section 15)."""
    username: str = item.get("username", "")
    return Person(
        item["user"], username, item.get("nickname", username), item.get("bot", False), item.get("gone", False)
    )


class AlarmMode(IntEnum):
    """How the alarms of a room are answered."""

    # Everybody answers, and the alarm lasts until its sender or a moderator ends it.
    ROLL_CALL = 1
    # The first answer ends the alarm.
    FIRST_ANSWER = 2


class Answer(IntEnum):
    """An answer to an alarm. The first two are for a roll call, and the last is for a first-answer alarm."""

    SAFE = 1
    NEEDS_HELP = 2
    ON_IT = 3


@dataclass(frozen=True)
class Conversation:
    """A room or a direct conversation. The latter is named after the user name of the other person."""

    id: int
    name: str
    is_direct: bool
    topic: str
    is_archived: bool
    # `None` unless it is an alarm room.
    alarm_mode: AlarmMode | None = None


class Actions(Protocol):
    """What the methods of a message need from the bot."""

    def send(
        self,
        to: int,
        text: str,
        *,
        files: Sequence[File | Path],
        original: bool,
        reply_to: int,
        mentions: Sequence[Person | int] | None,
        timeout: float | None,
    ) -> MessageRef: ...

    def typing(self, to: int) -> AbstractContextManager[None]: ...

    def message(self, to: int, number: int) -> Message | None: ...

    def _edit(self, message: MessageRef, text: str, mentions: Sequence[Person | int] | None) -> None: ...

    def _change(self, message: MessageRef, name: str, body: Json) -> None: ...


@dataclass(frozen=True)
class MessageRef:
    """Names a stored message. `id` is unique in the cluster, and `number` in the conversation.

    The methods that write raise `Refused` if the message is deleted, or if the bot lacks the permission.
    """

    id: int
    conversation: int
    number: int
    _has_files: bool = field(repr=False, compare=False)
    _bot: Actions = field(repr=False, compare=False)

    def reply(
        self,
        text: str = "",
        *,
        files: Sequence[File | Path] = (),
        original: bool = False,
        mentions: Sequence[Person | int] | None = None,
        timeout: float | None = None,
    ) -> MessageRef:
        """Answers in the same conversation, quoting this message. The arguments are those of `Bot.send`."""
        return self._bot.send(
            self.conversation,
            text,
            files=files,
            original=original,
            reply_to=self.number,
            mentions=mentions,
            timeout=timeout,
        )

    def react(self, emoji: str, *, on: bool = True) -> None:
        """Adds a reaction such as "👍", or removes it. One account can have five on a message."""
        self._bot._change(self, "react", {"number": self.number, "emoji": emoji, "on": on})

    def edit(self, text: str, *, mentions: Sequence[Person | int] | None = None) -> None:
        """Replaces the text and the mentions of one of the bot's own messages. Its files stay."""
        self._bot._edit(self, text, mentions)

    def delete(self) -> None:
        """Deletes the message for everybody. For somebody else's, the bot must be a moderator of the room."""
        self._bot._change(self, "delete", {"numbers": [self.number]})

    def pin(self, *, on: bool = True) -> None:
        """Pins the message for all members, or unpins it. With more than 50 members, the bot must be a moderator."""
        self._bot._change(self, "pin_message", {"number": self.number, "pinned": on})

    def unpin(self) -> None:
        self.pin(on=False)

    def fetch(self) -> Message | None:
        """The message as it is now, or `None` if it was deleted."""
        return self._bot.message(self.conversation, self.number)

    def typing(self) -> AbstractContextManager[None]:
        """Shows the bot as typing in this conversation, for the duration of a `with` block."""
        return self._bot.typing(self.conversation)


@dataclass(frozen=True)
class Message(MessageRef):
    """A message as it was when the bot read it."""

    sender: Person
    time: datetime
    # The text with its formatting marks, or the caption of the files.
    text: str
    # The match of the handler's pattern. Outside of `on_message`, it has only group 0.
    match: re.Match[str] = field(compare=False)
    # Whether it mentions the bot by name or replies to it, and whether it mentions all members.
    mentions_me: bool
    mentions_everyone: bool
    # The number of the message that it quotes.
    reply_to: int | None
    files: tuple[Attachment, ...]
    # `None` in a direct conversation.
    room_name: str | None
    is_mine: bool
    # Whether the sender has copied it from another message. The words may then be those of somebody else.
    forwarded: bool
    # The time of the latest edit.
    edited_at: datetime | None
    pinned: bool
    reply_count: int
    # The number of people for each emoji, including the bot, and the emoji that the bot itself has added.
    reactions: Mapping[str, int] = field(hash=False)
    my_reactions: frozenset[str]

    @property
    def is_direct(self) -> bool:
        return self.room_name is None

    @property
    def edited(self) -> bool:
        return self.edited_at is not None

    def quoted(self) -> Message | None:
        """The message that this one replies to. `None` if there is none, or it is deleted or hidden from the bot."""
        return self._bot.message(self.conversation, self.reply_to) if self.reply_to else None


@dataclass(frozen=True)
class Reaction:
    """Somebody has added a reaction, or with `on` false removed it. `message` has the current counts."""

    message: Message
    person: Person
    emoji: str
    on: bool


@dataclass(frozen=True)
class Membership:
    """Somebody has become a member of a room, or with `joined` false is no longer one.

    `is_me` is true for the bot itself. `room_name` is `None` if the bot is not in the room any more.
    """

    conversation: int
    room_name: str | None
    person: Person
    joined: bool
    is_me: bool
