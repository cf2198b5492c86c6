"""The alarms of one room in `samira.testing`, by the rules of wire.md, section 32."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass

from . import _errors as codes
from ._backend import Json
from ._errors import Refused
from ._messages import AlarmMode, Answer

_ANSWERS = {AlarmMode.ROLL_CALL: (Answer.SAFE, Answer.NEEDS_HELP), AlarmMode.FIRST_ANSWER: (Answer.ON_IT,)}
_ROLL_CALL_RINGING_MS = 30 * 60 * 1000
# After the end of an alarm, a repeat of its alert is quiet for this long.
_QUIET_MS = 10 * 60 * 1000
_OPEN_ALERTS_MAX = 1000


@dataclass
class _Alert:
    # The item `alarm`, without the keys about earlier alerts.
    item: Json
    # The roll call by user id, with the keys of a `rollcallentry` except for `person`.
    lines: dict[int, Json]
    # Whether the bot was a member when it was raised. No bot is in a roll call.
    has_bot: bool

    @property
    def number(self) -> int:
        number: int = self.item["number"]
        return number

    @property
    def is_open(self) -> bool:
        return "ended_ms" not in self.item

    def covers_repeat(self, now_ms: int) -> bool:
        age_ms: int = now_ms - self.item["time_ms" if self.is_open else "ended_ms"]
        if not self.is_open:
            return age_ms < _QUIET_MS
        return self.item["mode"] == AlarmMode.FIRST_ANSWER or age_ms < _ROLL_CALL_RINGING_MS


class FakeAlarms:
    """Without a `mode`, the room is an ordinary one. `bot` is a user id; see `FakeBot.set_alarms` for the rest."""

    def __init__(
        self, bot: int, mode: AlarmMode | None = None, is_silent: bool = False, is_moderator: bool | None = None
    ) -> None:
        self._bot = bot
        self._mode = mode
        self._is_silent = is_silent
        self._is_moderator = is_moderator
        # By ascending number.
        self._alerts: dict[int, _Alert] = {}
        # The bot's newest alert for each key or text.
        self._keys: dict[str, _Alert] = {}
        # The sender of the alert that the others have joined.
        self._in_charge = 0

    def room_keys(self) -> Json:
        """The keys that alarms add to the item `room`."""
        keys = {"alarm_mode": self._mode, "silent": self._is_silent, "alarm": self._alerts and self.latest()}
        return {key: value for key, value in keys.items() if value}

    def latest(self) -> Json:
        """The item `alarm`."""
        item = self._latest().item
        earlier = self._open()[:-1]
        return {**item, "earlier": len(earlier), "first": earlier[0].number} if earlier else dict(item)

    def open_numbers(self) -> list[int]:
        return [alert.number for alert in self._open()]

    def check_raise(self, user: int, body: Json, members: Collection[int], now_ms: int) -> str | None:
        """Raises the refusal of a request `alarm`. Otherwise it returns the key of the alert, if that has one."""
        if self._mode is None:
            raise Refused(codes.NOT_ALLOWED, "this room has no alarms: turn them on with bot.set_alarms()")
        is_drill = body.get("drill", False)
        if is_drill and self._open() and not (self._latest().item["drill"] and self._is_in_charge(user)):
            raise Refused(codes.NOT_ALLOWED, "this room has an open alarm, which must be ended first")
        _require_recipient(user, members)
        if is_drill or user != self._bot:
            return None
        text: str = body.get("text", "")
        key: str = body.get("key") or (text if text.strip() else "")
        if self._is_repeat(key, now_ms):
            if self._keys[key].is_open:
                raise Refused(codes.NOT_ALLOWED, "this alert is already ringing in this room")
            if body.get("key"):
                raise Refused(codes.NOT_ALLOWED, "this alert was answered less than 10 minutes ago")
        return key

    def check_message(self, body: Json, members: Collection[int], now_ms: int) -> bool:
        """Whether a request `send` of the bot rings. Raises its refusal if it should ring, and cannot."""
        if (
            self._mode is None
            or not self._is_moderator
            or body.get("reply_to")
            or self._is_repeat(body["text"], now_ms)
        ):
            return False
        _require_recipient(self._bot, members)
        if len(self._open()) >= _OPEN_ALERTS_MAX:
            raise Refused(codes.LIMIT_REACHED, "this room has too many open alerts")
        return True

    def start(self, message: Json, members: Collection[int], key: str | None, *, is_drill: bool) -> None:
        """Makes a message the latest alarm. It joins a real alarm that is open, and replaces a drill."""
        lines: dict[int, Json] = {user: {} for user in members if user != self._bot}
        if self._open():
            previous = self._latest()
            for user, line in previous.lines.items():
                needs_help = line.get("answer") == Answer.NEEDS_HELP
                lines[user] = {**line, "delay_s": 0} if needs_help else {}
            if previous.item["drill"]:
                previous.item["ended_ms"] = message["time_ms"]
        if not self._open():
            self._in_charge = message["sender"]
        item = {name: message[name] for name in ("number", "sender", "time_ms")}
        item.update(mode=self._mode, silent=self._is_silent, drill=is_drill)
        alert = _Alert(item, lines, has_bot=self._bot in members)
        self._alerts[alert.number] = alert
        if key is not None:
            self._keys[key] = alert

    def add_to_roll_calls(self, user: int) -> None:
        """Treats somebody as if they had been a member when the open alerts were raised."""
        for alert in self._open():
            alert.lines.setdefault(user, {})

    def answer(self, user: int, body: Json, now_ms: int) -> Json:
        answer = body["answer"]
        alert = self._answered(body["number"], answer)
        member = body.get("user") or user
        is_first_answer = alert.item["mode"] == AlarmMode.FIRST_ANSWER
        if not alert.is_open:
            raise Refused(codes.OUTDATED, "this alarm has ended")
        if answer not in _ANSWERS[alert.item["mode"]] or (is_first_answer and member != user):
            raise Refused(codes.NOT_ALLOWED, "this kind of alarm does not take that answer")
        if member != user:
            self._check_answer_for(alert, member, body)
        elif not (alert.has_bot if user == self._bot else user in alert.lines):
            raise Refused(codes.NOT_ALLOWED, "only those who were in the room when the alarm was raised can answer it")

        previous = alert.lines.get(member)
        if previous is not None and previous.get("answer") != answer:
            line = {"answer": answer, "delay_s": (now_ms - alert.item["time_ms"]) // 1000}
            if member != user:
                line["by"] = user
            if answer == Answer.SAFE and previous.get("answer") == Answer.NEEDS_HELP:
                line["helped"] = True
            alert.lines[member] = line
        if is_first_answer:
            for covered in self._open():
                if covered.number <= alert.number:
                    covered.item.update(ended_ms=now_ms, by=user, answered=True)
        return {}

    def end(self, user: int, body: Json, now_ms: int) -> Json:
        if body["number"] != self._latest().number:
            raise _replaced()
        if not self._is_in_charge(user):
            raise _not_in_charge()
        if user == self._bot and len(self._open()) > 1:
            raise Refused(codes.OUTDATED, "this alarm has several alerts, so only a person can end it")
        for alert in self._open():
            alert.item.update(ended_ms=now_ms, by=user)
        return {}

    def roll_call(self, number: int) -> dict[int, Json]:
        """The lines of a roll call by user id, if the bot may read them."""
        alert = self._alerts.get(number)
        is_in_charge = number == self._latest().number and self._is_in_charge(self._bot)
        is_own_first_answer = alert and alert.item["sender"] == self._bot and self._mode == AlarmMode.FIRST_ANSWER
        if not (self._is_moderator or is_in_charge or is_own_first_answer):
            raise _not_in_charge()
        if alert is None:
            raise Refused(codes.NO_SUCH_MESSAGE, "this roll call does not exist")
        return alert.lines

    def past(self, before: int) -> list[Json]:
        """The items `alarm` below this number, or with 0 all, the newest first."""
        if not self._is_moderator:
            raise Refused(codes.NOT_ALLOWED, "only a moderator can do this: pass moderator=True to bot.set_alarms()")
        return [alert.item for alert in reversed(self._alerts.values()) if not before or alert.number < before]

    def _latest(self) -> _Alert:
        if not self._alerts:
            raise Refused(codes.NO_SUCH_MESSAGE, "this room has had no alarm")
        return self._alerts[max(self._alerts)]

    def _open(self) -> list[_Alert]:
        return [alert for alert in self._alerts.values() if alert.is_open]

    def _is_repeat(self, key: str, now_ms: int) -> bool:
        return key in self._keys and self._keys[key].covers_repeat(now_ms)

    def _is_in_charge(self, user: int) -> bool:
        # People have no roles in the fake.
        return user != self._bot or self._is_moderator is not False or user == self._in_charge

    def _answered(self, number: int, answer: Answer) -> _Alert:
        """The alert in whose roll call an answer to the one with this `number` belongs."""
        latest = self._latest()
        named = self._alerts.get(number)
        if named and (named is latest or answer == Answer.ON_IT):
            return named
        if named and named.is_open and answer == Answer.NEEDS_HELP:
            return latest
        raise _replaced()

    def _check_answer_for(self, alert: _Alert, member: int, body: Json) -> None:
        if self._is_moderator is False:
            raise Refused(codes.NOT_ALLOWED, "only a moderator can answer for somebody else")
        if member not in alert.lines:
            raise Refused(codes.NOT_ALLOWED, "this person is not in the roll call")
        needs_help = alert.lines[member].get("answer") == Answer.NEEDS_HELP
        if needs_help and body["answer"] == Answer.SAFE and not body.get("helped"):
            raise Refused(codes.OUTDATED, "this person has asked for help, and was not marked as safe")


def _require_recipient(sender: int, members: Collection[int]) -> None:
    if all(member == sender for member in members):
        raise Refused(codes.NOT_ALLOWED, "an alarm would reach nobody: add somebody with bot.add_room(room, username)")


def _replaced() -> Refused:
    return Refused(codes.OUTDATED, "a newer alarm has replaced this one")


def _not_in_charge() -> Refused:
    return Refused(codes.NOT_ALLOWED, "only moderators and whoever has raised the alarm can do this")
