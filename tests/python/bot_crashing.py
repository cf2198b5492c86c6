"""Runs a bot, and kills it at its first change of the state file. Alternating both modes visits every crash point.

    python3 bot_crashing.py before|after PROGRAM_TEXT
"""

import os
import signal
import sys

from samira._state import Store

when, program = sys.argv[1:]
commit = Store._commit


def commit_and_crash(store, statements):
    if when == "after":
        commit(store, statements)
    os.kill(os.getpid(), signal.SIGKILL)


Store._commit = commit_and_crash
exec(program)
