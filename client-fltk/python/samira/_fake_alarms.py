"""The alarms of one room in `samira.testing`, by the rules of wire.md, section 32."""

from __future__ import annotations

from . import _errors as codes
from ._backend import Json
from ._errors import Refused
from ._messages import AlarmMode, Answer

_ANSWERS = {AlarmMode.ROLL_CALL: (Answer.SAFE, Answer.NEEDS_HELP), AlarmMode.FIRST_ANSWER: (Answer.ON_IT,)}


class FakeAlarms:
    """Without a `mode`, the room is an ordinary one. `latest` is the item `alarm`."""

    def __init__(self, mode: AlarmMode | None = None, is_silent: bool = False) -> None:
        self.mode = mode
        self.is_silent = is_silent
        self.latest: Json | None = None
        # The answers to the latest alarm by user id, with the keys of a `rollcallentry`.
        self.answers: dict[int, Json] = {}

    def room_keys(self) -> Json:
        """The keys that alarms add to the item `room`."""
        keys = {"alarm_mode": self.mode, "silent": self.is_silent, "alarm": self.latest}
        return {key: value for key, value in keys.items() if value}

    def check_raise(self, *, is_bot: bool, is_drill: bool) -> None:
        if self.mode is None:
            raise Refused(codes.NOT_ALLOWED, "this room has no alarms: turn them on with bot.set_alarms()")
        is_real_alarm_open = self.latest and "ended_ms" not in self.latest and not self.latest["drill"]
        if is_real_alarm_open and (is_bot or is_drill):
            raise Refused(codes.NOT_ALLOWED, "an alarm is already ringing in this room")

    def start(self, message: Json, is_drill: bool) -> None:
        self.latest = {key: message[key] for key in ("number", "sender", "time_ms")}
        self.latest.update(mode=self.mode, silent=self.is_silent, drill=is_drill)
        self.answers = {}

    def answer(self, user: int, body: Json, now_ms: int) -> Json:
        alarm = self.current(body["number"])
        member = body.get("user") or user
        is_first_answer = alarm["mode"] == AlarmMode.FIRST_ANSWER
        if "ended_ms" in alarm:
            raise Refused(codes.OUTDATED, "this alarm has ended")
        if body["answer"] not in _ANSWERS[alarm["mode"]] or (is_first_answer and member != user):
            raise Refused(codes.NOT_ALLOWED, "this kind of alarm does not take that answer")
        needs_help = self.answers.get(member, {}).get("answer") == Answer.NEEDS_HELP
        if member != user and needs_help and body["answer"] == Answer.SAFE and not body.get("helped"):
            raise Refused(codes.OUTDATED, "this person has asked for help, and was not marked as safe")
        self.answers[member] = {"answer": body["answer"], "delay_s": (now_ms - alarm["time_ms"]) // 1000}
        if member != user:
            self.answers[member]["by"] = user
        if is_first_answer:
            alarm.update(ended_ms=now_ms, by=user, answered=True)
        return {}

    def end(self, user: int, body: Json, now_ms: int) -> Json:
        alarm = self.current(body["number"])
        if "ended_ms" not in alarm:
            alarm.update(ended_ms=now_ms, by=user)
        return {}

    def current(self, number: int | None = None) -> Json:
        """The latest alarm, which must have this `number` if one is given."""
        if self.latest is None:
            raise Refused(codes.NO_SUCH_MESSAGE, "this room has had no alarm")
        if number not in (None, self.latest["number"]):
            raise Refused(codes.OUTDATED, "a newer alarm has replaced this one")
        return self.latest
