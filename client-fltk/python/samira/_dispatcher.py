"""Runs the handlers of the queued events: in order within a conversation, and concurrently between conversations."""

from __future__ import annotations

import threading
from typing import Callable

from ._state import Event, Store


class Dispatcher:
    """Calls `handle` for up to `workers` events at a time, and removes each from the queue when that returns.

    The thread that calls `run` takes an event whenever it is free. Further threads are started only while it is busy,
    so a bot without overlapping work has only that one, and Ctrl-C interrupts its handler.
    """

    def __init__(self, store: Store, handle: Callable[[Event], None], workers: int) -> None:
        self._store = store
        self._handle = handle
        self._workers = workers
        # The condition guards all of the following.
        self._condition = threading.Condition()
        self._busy_conversations: set[int] = set()
        self._is_runner_busy = False
        self._failure: BaseException | None = None

    def run(self) -> None:
        """Handles events until a handler or a task of `spawn` raises an exception, and then raises that."""
        while True:
            with self._condition:
                while (event := self._claim()) is None:
                    if self._failure:
                        raise self._failure
                    self._condition.wait()
                self._is_runner_busy = True
                self.notify()
            self._handle(event)
            self._store.finish(event)
            with self._condition:
                self._busy_conversations.remove(event.conversation)
                self._is_runner_busy = False

    def notify(self) -> None:
        """Looks for events that can be handled now."""
        with self._condition:
            self._condition.notify()
            while self._is_runner_busy and (event := self._claim()):
                self.spawn("samira handler", self._work, event)

    def spawn(self, name: str, task: Callable[..., None], *arguments: object) -> None:
        """Runs a task on a new thread. If it raises an exception, even `SystemExit`, that ends `run`."""

        def guarded() -> None:
            try:
                task(*arguments)
            except BaseException as error:
                with self._condition:
                    self._failure = self._failure or error
                    self._condition.notify()

        threading.Thread(target=guarded, name=name, daemon=True).start()

    def _work(self, event: Event) -> None:
        self._handle(event)
        self._store.finish(event)
        with self._condition:
            self._busy_conversations.remove(event.conversation)
            self.notify()

    def _claim(self) -> Event | None:
        if self._failure or len(self._busy_conversations) >= self._workers:
            return None
        event = self._store.next_event(self._busy_conversations)
        if event:
            self._busy_conversations.add(event.conversation)
        return event
