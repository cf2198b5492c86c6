"""Overlaps the round trips of independent requests."""

from __future__ import annotations

import threading
from collections.abc import Sequence
from typing import Callable

# Far below the 512 requests that a server accepts at a time, even if such calls are nested.
_THREADS_MAX = 8


def run_all(tasks: Sequence[Callable[[], object]]) -> None:
    """Runs the tasks concurrently, and waits for them. After an exception it starts no more, and raises that."""
    lock = threading.Lock()
    remaining = iter(tasks)
    errors: list[Exception] = []

    def work() -> None:
        while not errors:
            with lock:
                task = next(remaining, None)
            if task is None:
                return
            try:
                task()
            except Exception as error:
                errors.append(error)

    # `ThreadPoolExecutor` would keep the process from ending while a request waits for the servers.
    helper_count = min(len(tasks), _THREADS_MAX) - 1
    helpers = [threading.Thread(target=work, name="samira request", daemon=True) for _ in range(helper_count)]
    for helper in helpers:
        helper.start()
    work()
    for helper in helpers:
        helper.join()
    if errors:
        raise errors[0]
