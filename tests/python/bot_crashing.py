"""Runs a bot, and kills it at its first change of the state file. Alternating both modes visits every crash point.

    python3 bot_crashing.py before|after PROGRAM_TEXT
"""

import os
import signal
import sys

from samira._state import Store

when, program = sys.argv[1:]
update = Store.update


def update_and_crash(store, **changes):
    if any(getattr(store.state, name) != value for name, value in changes.items()):
        if when == "after":
            update(store, **changes)
        os.kill(os.getpid(), signal.SIGKILL)


Store.update = update_and_crash
exec(program)
