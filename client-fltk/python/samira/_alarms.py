"""Alarms: messages that notify until they are answered (wire.md, section 32)."""

from __future__ import annotations

from dataclasses import dataclass, field
from datetime import datetime
from typing import Protocol

from ._backend import Json
from ._messages import AlarmMode, Answer, Person


@dataclass(frozen=True)
class RollCallEntry:
    """One person in a roll call. `answer` and `delay_s` are `None` until they have answered."""

    person: Person
    answer: Answer | None
    # Seconds from the alarm to the answer.
    delay_s: int | None
    # The id of the moderator who has answered for the person.
    answered_by: int | None
    # Whether the person is offline, gets no pushes, and has given no answer of their own. A roll call that is over
    # keeps the last state.
    is_unreachable: bool
    # Whether the person needs help, or has needed it and is safe now.
    called_for_help: bool = False


class AlarmActions(Protocol):
    """What the methods of an alarm need from the bot."""

    def _fetch_alarm(self, alarm: AlarmRef) -> Alarm | None: ...

    def _change_alarm(self, alarm: AlarmRef, name: str, body: Json) -> None: ...

    def _roll_call(self, alarm: AlarmRef) -> list[RollCallEntry]: ...


@dataclass(frozen=True)
class AlarmRef:
    """Names an alarm. `number` is that of its message.

    A further alert joins an open alarm as an alarm with a number of its own.
    """

    conversation: int
    number: int
    _bot: AlarmActions = field(repr=False, compare=False)

    def answer(
        self, answer: Answer = Answer.ON_IT, *, person: Person | int | None = None, helped: bool = False
    ) -> None:
        """Answers the alarm. If the bot is a moderator, it can answer a roll call for a `person` or a user id.

        Somebody who has asked for help is marked as safe only with `helped`. `ON_IT` covers no later alert. Once one
        has joined, `SAFE` raises `Refused` with code 223, as any answer does after the end.
        """
        user = person.id if isinstance(person, Person) else person
        self._bot._change_alarm(self, "answer", {"answer": Answer(answer).value, "user": user or 0, "helped": helped})

    def end(self) -> None:
        """Ends the alarm, unless it has ended already. The bot must have raised it, or be a moderator.

        Raises `Refused` with code 223 if there is a newer alarm, or if several alerts are open, which only a person can
        end.
        """
        self._bot._change_alarm(self, "end_alarm", {})

    def roll_call(self) -> list[RollCallEntry]:
        """The people whom the alarm concerns, by user id. The bot must have raised it, or be a moderator.

        Only the newest alert's roll call takes answers. An older one raises `Refused` with code 223, unless the bot is
        a moderator or it is the bot's own first-answer alarm.
        """
        return self._bot._roll_call(self)

    def fetch(self) -> Alarm | None:
        """The alarm as it is now, or `None` if it has ended and is not the room's latest."""
        return self._bot._fetch_alarm(self)


@dataclass(frozen=True)
class Alarm(AlarmRef):
    """An alarm as it was when the bot read it."""

    room_name: str
    # The text without the prefix that marks an alarm or a drill. It is empty if the message was deleted.
    text: str
    sender: Person
    is_mine: bool
    time: datetime
    mode: AlarmMode
    # Whether people are hiding, so that nothing may make a sound.
    is_silent: bool
    is_drill: bool
    ended_at: datetime | None
    ended_by: Person | None
    # Whether `ended_by` has ended it by answering "I'm on it".
    ended_by_answer: bool
    # The number of earlier alerts that are open with this one. It is 0 in the result of `past_alarms`.
    earlier_alerts: int = 0

    @property
    def is_open(self) -> bool:
        return self.ended_at is None


def prefix(is_drill: bool) -> str:
    """What the servers put before the text of an alarm."""
    return "[Drill] " if is_drill else "🚨 "
