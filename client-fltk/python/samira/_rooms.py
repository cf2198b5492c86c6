"""Finds the room that "#name" means.

Names are not unique, and any user can add a bot to a room of their own. So a name keeps meaning the first room that the
bot has known by it. Another room of that name can neither silence the bot nor receive its messages.
"""

from __future__ import annotations

import unicodedata

from ._backend import Backend, Json, log
from ._deadline import NEVER, Deadline
from ._errors import NO_SUCH_CONVERSATION, Refused
from ._state import Store


def list_conversations(backend: Backend, deadline: Deadline) -> list[Json]:
    """The summaries of all conversations, the one with the newest message first."""
    listed: list[Json] = []
    page: Json = {"more": True}
    while page.get("more"):
        page = backend.request("conversations", {"skip": len(listed)}, deadline)
        listed += page.get("conversations", [])
    # A new message between two pages moves the others, so that one of them can be listed twice.
    return list({summary["conversation"]: summary for summary in listed}.values())


def find_conversation(backend: Backend, conversation: int, deadline: Deadline) -> Json | None:
    """The summary of a conversation, or `None` if the bot is not in it."""
    listed = backend.request("conversations", {"conversation": conversation}, deadline).get("conversations", [])
    return next((summary for summary in listed if summary["conversation"] == conversation), None)


class RoomNames:
    def __init__(self, backend: Backend, store: Store) -> None:
        self._backend = backend
        self._store = store
        # The folded name of each room at the last listing.
        self._listed: dict[int, str] = {}

    def resolve(self, name: str, deadline: Deadline) -> int:
        """The id for "#name", which stays the same from now on. Raises `Refused` if it is unknown or ambiguous."""
        if room := self.remembered(name):
            return room
        key = _fold(name[1:])
        room = self._list(None, deadline).get(key)
        if room is None:
            if rooms := self._named(key):
                raise Refused(NO_SUCH_CONVERSATION, f"several rooms are named {name}: send to one of the ids {rooms}")
            raise Refused(NO_SUCH_CONVERSATION, f"the bot is in no room {name}: add it to the room")
        with self._store.lock:
            self._store.update(rooms_used={**self._store.state.rooms_used, key: room})
        return room

    def remembered(self, name: str) -> int | None:
        return self._store.state.rooms_used.get(_fold(name[1:])) if name.startswith("#") else None

    def forget(self, name: str) -> None:
        key = _fold(name.removeprefix("#"))
        with self._store.lock:
            state = self._store.state
            self._store.update(
                rooms_used={other: room for other, room in state.rooms_used.items() if other != key},
                rooms_seen={other: room for other, room in (state.rooms_seen or {}).items() if other != key},
            )

    def notice(self, names: dict[int, str], listing: list[Json] | None) -> None:
        """Takes note of the current names of some rooms, by id, before the program first asks for one of them.

        `listing` has the summaries of all conversations, if the caller has just received them.
        """
        seen = self._store.state.rooms_seen
        folded = {room: _fold(name) for room, name in names.items()}
        if seen is None or any(seen.get(key) != room and self._listed.get(room) != key for room, key in folded.items()):
            self._list(listing, NEVER)

    def _list(self, listing: list[Json] | None, deadline: Deadline) -> dict[str, int]:
        """Updates and returns `State.rooms_seen`."""
        summaries = list_conversations(self._backend, deadline) if listing is None else list(listing)
        # A room that moves to the top between two pages is missing from the list, and must not lose its name by that.
        missing = set((self._store.state.rooms_seen or {}).values()) - {item["conversation"] for item in summaries}
        summaries += filter(None, (find_conversation(self._backend, room, deadline) for room in missing))
        with self._store.lock:
            state = self._store.state
            self._listed = {item["conversation"]: _fold(item["room"]["name"]) for item in summaries if "room" in item}
            seen = {key: room for key, room in (state.rooms_seen or {}).items() if self._listed.get(room) == key}
            for key in set(self._listed.values()):
                rooms = self._named(key)
                if len(rooms) == 1:
                    seen[key] = rooms[0]
                meant = state.rooms_used.get(key) or seen.get(key)
                if meant and rooms != [meant]:
                    others = [room for room in rooms if room != meant]
                    log.warning("#%s still means room %d, although the rooms %s have that name", key, meant, others)
            self._store.update(rooms_seen=seen)
        return seen

    def _named(self, key: str) -> list[int]:
        return sorted(room for room, name in self._listed.items() if name == key)


def _fold(name: str) -> str:
    return unicodedata.normalize("NFC", name).casefold()
