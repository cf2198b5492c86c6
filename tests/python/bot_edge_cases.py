"""A bot with one handler that outlasts the idle timeout, and one that makes invalid writes and ends the bot."""

import hashlib
import json
import os
import socket
from urllib.parse import urlsplit

from samira import Bot, File, Refused

bot = Bot("bot", state="edge-cases.state")


def wait_for_idle_timeout():
    """Returns once the server has closed a connection that is younger than the bots' and sends no pings."""
    link = urlsplit(os.environ["SAMIRA_CONNECT"])
    login = {"username": "bot", "password": hashlib.sha256(os.environ["SAMIRA_PASSWORD"].encode()).hexdigest()}
    with socket.create_connection((link.hostname, link.port)) as silent:
        silent.sendall(b'{"id":1,"hello":{"samira":2}}' + json.dumps({"id": 2, "login": login}).encode())
        *_, last = silent.makefile()
    assert json.loads(last)["bye"]["code"] == 7, last


def refusal(write, *args, **more):
    try:
        write(*args, **more)
    except Refused as error:
        return error.code


@bot.on_message("!slow")
def slow(message):
    # Twice, because the other bot may have synced just after the first connection began.
    wait_for_idle_timeout()
    wait_for_idle_timeout()
    message.reply(f"awake, {message.sender.username}")


@bot.on_message("!invalid")
def invalid(message):
    codes = [refusal(message.reply, text) for text in ["", "\0", "\ud800", 42, "x" * 70_000, "x" * 700_000]]
    codes += [refusal(message.react, "x"), refusal(message.reply, files=[File("empty", b"")])]
    assert set(codes) == {200}, codes
    assert [refusal(bot.send, to, "hello") for to in ["nobody", "#nowhere"]] == [207, 208]
    message.reply("all refused")
    bot.close()


bot.run()
