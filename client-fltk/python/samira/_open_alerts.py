"""Finds the alerts that are open in a room. The item `alarm` names only the newest and the oldest."""

from __future__ import annotations

from ._alarms import prefix
from ._backend import Backend, Json
from ._deadline import Deadline

_EVERYBODY = 0


def is_earlier_alert(alarm: Json, number: int) -> bool:
    """Whether the alert with this `number` is open, and the item `alarm` is that of a later one which has joined it."""
    return "first" in alarm and alarm["first"] <= number < alarm["number"]


def earlier_alerts(backend: Backend, conversation: int, alarm: Json, after: int, deadline: Deadline) -> list[int]:
    """The ascending numbers above `after` of the alerts that are open with the item `alarm`, without its own."""
    if "first" not in alarm:
        return []
    reply = backend.request("open_alerts", {"conversation": conversation}, deadline)
    numbers: list[int] = sorted(message["number"] for message in reply.get("messages", []))
    # The reply has only the ten newest.
    floor = max(after, alarm["first"] - 1)
    if numbers and numbers[0] > floor + 1 and numbers[0] > alarm["first"]:
        numbers = _search_history(backend, conversation, floor, numbers[0], deadline) + numbers
    return [number for number in numbers if floor < number < alarm["number"]]


def _search_history(backend: Backend, conversation: int, after: int, before: int, deadline: Deadline) -> list[int]:
    """The ascending numbers of the messages in between that look like alerts.

    A message does not say whether it has rung. Reporting one too many is better than missing one.
    """
    candidates: list[Json] = []
    while before > after + 1:
        page = backend.request("history", {"conversation": conversation, "before": before}, deadline)
        messages = page.get("messages", [])
        candidates += [item for item in messages if item["number"] > after and _EVERYBODY in item.get("mentions", [])]
        before = messages[-1]["number"] if messages and page.get("more") else 0

    is_bot: dict[int, bool] = {}
    for sender in {item["sender"] for item in candidates}:
        people = backend.request("people", {"users": [sender]}, deadline).get("people", [])
        is_bot[sender] = any(person.get("bot") for person in people)
    alerts = (item for item in candidates if is_bot[item["sender"]] or item["text"].startswith(prefix(False)))
    return sorted(item["number"] for item in alerts)
