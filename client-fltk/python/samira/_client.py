"""Everything that a bot can ask of the servers. `Bot` adds the handlers."""

from __future__ import annotations

import re
import threading
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from datetime import datetime, timezone
from functools import partial
from pathlib import Path
from typing import Callable

from . import _errors as codes
from ._alarms import Alarm, AlarmRef, RollCallEntry, prefix
from ._backend import ALARM_DELAY_S_MAX, ALARM_TEXT_BYTES_MAX, AT_SIGNS, IDEMPOTENT_WRITES, Backend, Json, log
from ._deadline import Deadline
from ._errors import AlarmNotSent, Error, Refused, Timeout
from ._files import Attachment, File, caption, file_lines, upload_all
from ._messages import AlarmMode, Answer, Conversation, Message, MessageRef, Person, person_of
from ._open_alerts import earlier_alerts, is_earlier_alert
from ._rooms import RoomNames, find_conversation, list_conversations
from ._state import Event, Store
from ._watchers import list_members

_PEOPLE_PER_REQUEST_MAX = 200
# Clients show a `typing` event for 6 seconds.
_TYPING_REPEAT_S = 3
_EVERYBODY = 0
# Seconds without a confirmation of an alarm after which the log says so (wire.md, section 32).
_ALARM_WARNING_S = 5
# The refusals that a room gives after the bot was removed from it, or after it was archived.
_LOST_ROOM_CODES = (codes.NO_SUCH_CONVERSATION, codes.NOT_ALLOWED)
# These would change the login or the cursor behind the back of the package.
_SESSION_REQUESTS = frozenset(["hello", "signup", "login", "resume", "reset", "sign_in", "logout", "sync"])


class _Handling(threading.local):
    """The event whose handler runs on this thread, and the number of its writes by kind and target."""

    event: Event | None = None
    writes: Counter[str]
    closes_bot = False
    # Whether a mention of everybody in a text may be the words of somebody else.
    may_echo_everybody = False


class Client:
    """Any thread may call these methods. They wait for the servers until the timeout, and then raise `Timeout`.

    The argument `to` is "#room", "username" or the id of a conversation.
    """

    def __init__(self, backend: Backend, store: Store, timeout: float | None) -> None:
        self._backend = backend
        self._store = store
        self._timeout = timeout
        self._rooms = RoomNames(backend, store)
        self._handling = _Handling()

    def send(
        self,
        to: str | int,
        text: str = "",
        *,
        files: Sequence[File | Path] = (),
        original: bool = False,
        reply_to: int | None = None,
        mentions: Sequence[Person | int] | None = None,
        timeout: float | None = None,
    ) -> MessageRef:
        """Sends a message, and waits until a majority has stored it.

        `text` has at most 65,536 bytes, and there are at most 10 `files`. Photos and videos lose their GPS position,
        unless `original` is true. `reply_to` is the number of a message.
        `mentions` has at most 32 people or user ids, where 0 stands for everybody. Without it, `@name` and `@all` in
        the text mention people, as in any client, unless `@all` may repeat the event that is being handled. `timeout`
        is in seconds, includes connecting and uploading, and replaces that of the bot.
        """
        deadline = self._deadline(timeout)

        def make_body() -> Json:
            body = self._text_body(self._resolve(to, deadline), text, mentions, deadline)
            return {
                **body,
                "reply_to": reply_to or 0,
                "files": upload_all(self._backend, files, deadline, original=original),
            }

        with self._explaining_lost_room(to):
            sent = self._write("send", to, make_body, deadline)
        return MessageRef(sent.get("id", 0), sent.get("conversation", 0), sent.get("number", 0), bool(files), self)

    def raise_alarm(
        self,
        to: str | int,
        text: str = "",
        *,
        drill: bool = False,
        key: str | None = None,
        timeout: float | None = None,
    ) -> AlarmRef:
        """Alerts the members of an alarm room, and waits until a majority has stored the alarm.

        `text` defaults to the room's name, and is cut to 500 bytes. Raises `AlarmNotSent` after 2 minutes or a shorter
        timeout. If an alarm is open, this alert joins it and rings again, unless it is a repeat, which raises `Refused`
        with code 221. A repeat has the `key` of an alert of this bot that is ringing or has ended in the last 10
        minutes. Without a key, it has the text of one that is ringing.
        """
        deadline = self._deadline(timeout).within(ALARM_DELAY_S_MAX)
        # Refusing a long text would keep a program that quotes an error from alerting anybody.
        text = text.encode(errors="replace")[:ALARM_TEXT_BYTES_MAX].decode(errors="ignore")

        def make_body() -> Json:
            return {"conversation": self._resolve(to, deadline), "text": text, "drill": drill, "key": key or ""}

        warning = threading.Timer(_ALARM_WARNING_S, log.warning, ["an alarm is not sent yet: warn people another way"])
        warning.start()
        try:
            with self._explaining_lost_room(to, refusals=[codes.NO_SUCH_CONVERSATION]):
                sent = self._write("alarm", to, make_body, deadline)
        except Timeout as error:
            raise AlarmNotSent(error.may_have_arrived) from None
        except Refused as error:
            if error.code == codes.ALARM_TOO_LATE:
                raise AlarmNotSent from None
            raise
        finally:
            warning.cancel()
        return AlarmRef(sent["conversation"], sent["number"], self)

    def alarm(self, to: str | int) -> Alarm | None:
        """The latest alarm of a room, open or ended. `None` if it has had none that the bot can see."""
        deadline = self._deadline()
        with self._explaining_lost_room(to):
            return self._find_alarm(self._resolve(to, deadline), None, deadline)

    def past_alarms(self, to: str | int, *, limit: int = 20, before: int | None = None) -> list[Alarm]:
        """The newest `limit` alarms and drills of a room with numbers below `before`, newest first.

        The bot must be a moderator. Open alarms are included, and those whose roll call was erased are not.
        """
        deadline = self._deadline()
        conversation = self._resolve(to, deadline)
        with self._explaining_lost_room(to):
            room_name = self._room_name(conversation, deadline) or ""
        listed: list[Json] = []
        page: Json = {"more": True}
        while page.get("more") and len(listed) < limit:
            below = listed[-1]["alarm"]["number"] if listed else before or 0
            page = self._backend.request("roll_calls", {"conversation": conversation, "before": below}, deadline)
            listed += page.get("roll_calls", [])
        return self._alarms(conversation, room_name, listed[:limit], deadline)

    @contextmanager
    def typing(self, to: str | int) -> Iterator[None]:
        """Shows the bot as typing, for the duration of a `with` block."""
        conversation = self._resolve(to, self._deadline())
        done = threading.Event()

        def announce(on: bool) -> None:
            # The notice is only a courtesy, so it neither waits long for a server nor fails the handler.
            with suppress(Error):
                self._backend.request("typing", {"conversation": conversation, "on": on}, Deadline(_TYPING_REPEAT_S))

        def repeat() -> None:
            announce(True)
            while not done.wait(_TYPING_REPEAT_S):
                announce(True)
            announce(False)

        # Nobody joins this thread, because that would delay the handler's answer by a round trip.
        threading.Thread(target=repeat, name="samira typing", daemon=True).start()
        try:
            yield
        finally:
            done.set()

    def message(self, to: str | int, number: int) -> Message | None:
        """The message with this number. `None` if it is deleted, hidden from the bot, or a notice."""
        deadline = self._deadline()
        item = self._item(self._resolve(to, deadline), number, deadline)
        return self._messages([item], deadline)[0] if item else None

    def history(self, to: str | int, *, limit: int = 20, before: int | None = None) -> list[Message]:
        """The newest `limit` messages with numbers below `before`, oldest first. Notices are left out."""
        deadline = self._deadline()
        body = {"conversation": self._resolve(to, deadline), "before": before or 0}
        items: list[Json] = []
        while len(items) < limit:
            with self._explaining_lost_room(to):
                page = self._backend.request("history", {**body, "limit": limit - len(items)}, deadline)
            found = page.get("messages", [])
            items += [item for item in found if "sender" in item]
            if not (found and page.get("more")):
                break
            body["before"] = found[-1]["number"]
        return self._messages(items[::-1], deadline)

    def search(
        self, query: str, *, within: str | int | None = None, limit: int = 20, before: int | None = None
    ) -> list[Message]:
        """The newest `limit` messages that contain all words and "quoted phrases" of `query`, newest first.

        `within` names one conversation, like `to`. To continue, pass the `id` of the last hit as `before`.
        """
        deadline = self._deadline()
        conversation = 0 if within is None else self._resolve(within, deadline)
        body = {"pattern": query, "conversation": conversation, "before": before or 0}
        items: list[Json] = []
        while len(items) < limit:
            page = self._backend.request("search", {**body, "limit": limit - len(items)}, deadline)
            items += page.get("messages", [])
            if "before" not in page:
                break
            body["before"] = page["before"]
        return self._messages(items, deadline)

    def conversations(self) -> list[Conversation]:
        """The bot's rooms and direct conversations, the one with the newest message first."""
        deadline = self._deadline()
        return [self._conversation(summary, deadline) for summary in list_conversations(self._backend, deadline)]

    def conversation(self, to: str | int) -> Conversation:
        """One of the bot's conversations. Raises `Refused` if it is not a member."""
        deadline = self._deadline()
        with self._explaining_lost_room(to):
            return self._conversation(self._summary(self._resolve(to, deadline), deadline), deadline)

    def members(self, to: str | int) -> list[Person]:
        """The members of a conversation, including the bot."""
        deadline = self._deadline()
        summary = self._summary(self._resolve(to, deadline), deadline)
        if "room" not in summary:
            return [person_of(member["person"]) for member in summary["members"]]
        return [
            person_of(item) for item in list_members(self._backend, {"conversation": summary["conversation"]}, deadline)
        ]

    def me(self) -> Person:
        """The bot's own account."""
        deadline = self._deadline()
        user = self._backend.user(deadline)
        return self._people([user], deadline)[user]

    def forget_room(self, name: str) -> None:
        """Makes the next use of "#name" look the room up again, for example after it was replaced by a new one."""
        self._rooms.forget(name)

    def request(self, name: str, /, *, timeout: float | None = None, **body: object) -> Json:
        """Makes any request of wire.md, section 12, and returns the content of its reply.

        The package adds `seq` to a write, and applies it once, as for `send`. Keys with default values are missing from
        the reply. Raises `ValueError` for `sync`, `hello`, and the requests that log in or out.
        """
        if name in _SESSION_REQUESTS or name == "id":
            raise ValueError(f"`{name}` is managed by the package, and cannot be requested")
        if "seq" in body:
            raise ValueError("leave out `seq`: the package numbers the writes")
        deadline = self._deadline(timeout)
        if name in IDEMPOTENT_WRITES:
            return self._write(name, f"request {body.get('conversation')}", lambda: body, deadline)
        return self._backend.request(name, body, deadline)

    def _text_body(
        self, conversation: int, text: str, mentions: Sequence[Person | int] | None, deadline: Deadline
    ) -> Json:
        """The keys that `send` and `edit` have in common."""
        if mentions is None:
            users = self._find_mentions(conversation, text, deadline)
        else:
            users = [mention.id if isinstance(mention, Person) else mention for mention in mentions]
        return {"conversation": conversation, "text": text, "mentions": list(dict.fromkeys(users))}

    def _find_mentions(self, conversation: int, text: str, deadline: Deadline) -> list[int]:
        """Asks a server whom a text mentions, so that a bot follows the same rule as all clients."""
        if not isinstance(text, str) or not any(sign in text for sign in AT_SIGNS):
            return []
        found = self._backend.request("mentions", {"conversation": conversation, "text": text}, deadline)
        # The words themselves are a part of the message, and so stay out of the log.
        if count := len(found.get("unreached", [])):
            log.warning("%d @word(s) of a message in conversation %d will notify nobody", count, conversation)
        users: list[int] = found.get("mentions", [])
        if _EVERYBODY in users and self._handling.event and self._handling.may_echo_everybody:
            log.warning("not mentioning everybody in conversation %d, because that may be an echo", conversation)
            users.remove(_EVERYBODY)
        return users

    def _edit(self, message: MessageRef, text: str, mentions: Sequence[Person | int] | None) -> None:
        # A handler that runs again after a crash has no use for editing a message that it went on to delete.
        event = self._handling.event
        if event and "reply" in self._store.state.outcomes.get(_key(event, f"delete {message.id}", 1), {}):
            return
        deadline = self._deadline()

        def make_body() -> Json:
            body = {**self._text_body(message.conversation, text, mentions, deadline), "number": message.number}
            if message._has_files and (item := self._item(message.conversation, message.number, deadline)):
                body["text"] = "\n".join(file_lines(item) + ([text] if text else []))
            return body

        # An edit has no idempotency key, so it is repeated after a crash. With one, a handler that makes fewer edits
        # the second time would never store its final text.
        self._backend.write("edit", make_body, None, deadline)

    def _change(self, message: MessageRef, name: str, body: Json) -> None:
        self._write(name, message.id, lambda: {"conversation": message.conversation, **body}, self._deadline())

    def _change_alarm(self, alarm: AlarmRef, name: str, body: Json) -> None:
        body = {"conversation": alarm.conversation, "number": alarm.number, **body}
        self._write(name, f"{alarm.conversation} {alarm.number} {body.get('user', 0)}", lambda: body, self._deadline())

    def _roll_call(self, alarm: AlarmRef) -> list[RollCallEntry]:
        deadline = self._deadline()
        body = {"conversation": alarm.conversation, "number": alarm.number}
        replaced = Refused(codes.OUTDATED, "a newer alarm has replaced this one")
        entries: list[RollCallEntry] = []
        page: Json = {"more": True}
        while page.get("more"):
            after = entries[-1].person.id if entries else 0
            try:
                page = self._backend.request("roll_call", {**body, "after": after}, deadline)
            except Refused as error:
                # A member loses the permission with the next alarm. Programs tell that case by the code 223.
                if error.code == codes.NOT_ALLOWED and not self._is_latest(alarm, deadline):
                    raise replaced from None
                raise
            # A server of release 0.2.0 ignores `number`.
            if page["number"] != alarm.number:
                raise replaced
            entries += map(_roll_call_entry, page.get("people", []))
        return entries

    def _is_latest(self, alarm: AlarmRef, deadline: Deadline) -> bool:
        room = self._summary(alarm.conversation, deadline).get("room", {})
        return bool(room.get("alarm", {}).get("number") == alarm.number)

    def _fetch_alarm(self, alarm: AlarmRef) -> Alarm | None:
        return self._find_alarm(alarm.conversation, alarm.number, self._deadline())

    def _find_alarm(self, conversation: int, number: int | None, deadline: Deadline) -> Alarm | None:
        """The latest alarm of a room. With a `number`, that alarm if it is the latest or an open alert before it."""
        room = self._summary(conversation, deadline).get("room", {})
        item = room.get("alarm")
        if item is None:
            return None
        if number is None or number == item["number"]:
            message = self._item(conversation, item["number"], deadline) or {}
        elif is_earlier_alert(item, number) and (found := self._item(conversation, number, deadline)):
            message = found
            later = 1 + len(earlier_alerts(self._backend, conversation, item, number, deadline))
            # The mode and the silence are those of the newest alert, which stands for all that are open.
            own = {key: message[key] for key in ("number", "sender", "time_ms")}
            item = {**item, **own, "earlier": max(item["earlier"] - later, 0)}
        else:
            return None
        listed = {"alarm": item, "text": message.get("text", "")}
        return self._alarms(conversation, room["name"], [listed], deadline)[0]

    def _alarms(self, conversation: int, room_name: str, listed: list[Json], deadline: Deadline) -> list[Alarm]:
        """Each of `listed` has the item `alarm`, and the `text` of its message."""
        users = (one["alarm"][key] for one in listed for key in ("sender", "by") if key in one["alarm"])
        people = self._people(users, deadline)

        def convert(item: Json, text: str) -> Alarm:
            is_drill = item.get("drill", False)
            return Alarm(
                conversation=conversation,
                number=item["number"],
                room_name=room_name,
                text=text.removeprefix(prefix(is_drill)),
                sender=people[item["sender"]],
                is_mine=item["sender"] == self._backend.user(deadline),
                time=_time(item["time_ms"]),
                mode=AlarmMode(item["mode"]),
                is_silent=item.get("silent", False),
                is_drill=is_drill,
                ended_at=_time(item["ended_ms"]) if "ended_ms" in item else None,
                ended_by=people[item["by"]] if "by" in item else None,
                ended_by_answer=item.get("answered", False),
                earlier_alerts=item.get("earlier", 0),
                _bot=self,
            )

        return [convert(one["alarm"], one.get("text", "")) for one in listed]

    def _write(self, name: str, target: str | int, make_body: Callable[[], Json], deadline: Deadline) -> Json:
        # The idempotency key omits the content, which may differ when a handler runs again after a crash.
        key = None
        if event := self._handling.event:
            kind = f"{name} {target!r}"
            self._handling.writes[kind] += 1
            key = _key(event, kind, self._handling.writes[kind])
        return self._backend.write(name, make_body, key, deadline)

    def _deadline(self, timeout: float | None = None) -> Deadline:
        return Deadline(self._timeout if timeout is None else timeout)

    def _resolve(self, to: str | int, deadline: Deadline) -> int:
        if isinstance(to, int):
            return to
        if to.startswith("#"):
            return self._rooms.resolve(to, deadline)
        username = to[1:] if to.startswith(AT_SIGNS) else to
        opened: int = self._backend.request("open", {"username": username}, deadline)["conversation"]
        return opened

    @contextmanager
    def _explaining_lost_room(self, to: str | int, refusals: Sequence[int] = _LOST_ROOM_CODES) -> Iterator[None]:
        try:
            yield
        except Refused as error:
            if error.code not in refusals or not isinstance(to, str):
                raise
            room = self._rooms.remembered(to)
            if room is None:
                raise
            remedy = f"{to} means room {room}; if another room has replaced it, call bot.forget_room({to!r}) once"
            raise Refused(error.code, f"{error.text}: {remedy}") from None

    def _summary(self, conversation: int, deadline: Deadline) -> Json:
        summary = find_conversation(self._backend, conversation, deadline)
        if summary is None:
            raise Refused(codes.NO_SUCH_CONVERSATION, f"the bot is not in conversation {conversation}")
        return summary

    def _room_name(self, conversation: int, deadline: Deadline) -> str | None:
        name: str | None = self._summary(conversation, deadline).get("room", {}).get("name")
        return name

    def _conversation(self, summary: Json, deadline: Deadline) -> Conversation:
        if room := summary.get("room"):
            topic = room.get("topic", "")
            is_archived = room.get("archived", False)
            alarm_mode = AlarmMode(room["alarm_mode"]) if "alarm_mode" in room else None
            return Conversation(summary["conversation"], room["name"], False, topic, is_archived, alarm_mode)
        people = [person_of(member["person"]) for member in summary["members"]]
        other = next((person for person in people if person.id != self._backend.user(deadline)), people[0])
        return Conversation(summary["conversation"], other.username, True, "", False)

    def _item(self, conversation: int, number: int, deadline: Deadline) -> Json | None:
        page = self._backend.request(
            "history", {"conversation": conversation, "before": number + 1, "limit": 1}, deadline
        )
        return next((item for item in page.get("messages", []) if item["number"] == number and "sender" in item), None)

    def _people(self, users: Iterable[int], deadline: Deadline) -> dict[int, Person]:
        people = {user: person_of({"user": user}) for user in users}
        ids = list(people)
        for start in range(0, len(ids), _PEOPLE_PER_REQUEST_MAX):
            reply = self._backend.request("people", {"users": ids[start : start + _PEOPLE_PER_REQUEST_MAX]}, deadline)
            people.update((item["user"], person_of(item)) for item in reply.get("people", []))
        return people

    def _messages(self, items: list[Json], deadline: Deadline) -> list[Message]:
        people = self._people((item["sender"] for item in items), deadline)
        conversations = {item["conversation"] for item in items}
        names = {conversation: self._room_name(conversation, deadline) for conversation in conversations}
        me = self._backend.user(deadline)
        return [self._message(item, people[item["sender"]], names[item["conversation"]], me) for item in items]

    def _message(self, item: Json, sender: Person, room_name: str | None, me: int) -> Message:
        text = caption(item)
        match = re.fullmatch(".*", text.strip(), re.DOTALL)
        assert match
        reactions = item.get("reactions", [])
        return Message(
            id=item["id"],
            conversation=item["conversation"],
            number=item["number"],
            sender=sender,
            time=_time(item.get("time_ms", 0)),
            text=text,
            match=match,
            mentions_me=me in item.get("mentions", []),
            mentions_everyone=_EVERYBODY in item.get("mentions", []),
            reply_to=item.get("reply_to"),
            files=tuple(self._attachment(file) for file in item.get("files", [])),
            room_name=room_name,
            is_mine=sender.id == me,
            forwarded=item.get("forwarded", False),
            edited_at=_time(item["edited_ms"]) if "edited_ms" in item else None,
            pinned=item.get("pinned", False),
            reply_count=item.get("replies", 0),
            reactions={reaction["emoji"]: reaction["count"] for reaction in reactions},
            my_reactions=frozenset(reaction["emoji"] for reaction in reactions if reaction.get("own")),
            _has_files="files" in item,
            _bot=self,
        )

    def _attachment(self, item: Json) -> Attachment:
        content = item["content"]
        return Attachment(
            item["name"], content["size"], item.get("media_type", ""), partial(self._read, content["file"])
        )

    def _read(self, file: int) -> bytes:
        return self._backend.download(file, self._deadline())


def _key(event: Event, kind: str, count: int) -> str:
    return f"{event.key}{kind} {count}"


def _roll_call_entry(item: Json) -> RollCallEntry:
    has_answered = "answer" in item
    return RollCallEntry(
        person=person_of(item["person"]),
        answer=Answer(item["answer"]) if has_answered else None,
        delay_s=item.get("delay_s", 0) if has_answered else None,
        answered_by=item.get("by"),
        is_unreachable=item.get("unreachable", False),
        called_for_help=item.get("helped", False) or item.get("answer") == Answer.NEEDS_HELP,
    )


def _time(unix_ms: int) -> datetime:
    return datetime.fromtimestamp(unix_ms / 1000, timezone.utc)
