"""An administrator creates a bot, which logs in and sends a message, with a client written from docs/wire.md alone.

    python3 bot.py HOST:PORT PAGE ADMINISTRATOR PASSWORD
"""

import sys

from check import refused, split
from samira_client import Client, Page, new_code


def main(address, page, username, password):
    page = Page(page)
    admin, bot = Client(page, *split(address)), Client(page, *split(address), all=True)
    assert admin.welcome["admin"] and admin.login(username, password)["admin"]
    token = admin.add_bot("freezer")

    refused("bad_credentials", bot.login, "freezer", new_code())
    assert "admin" not in bot.login("freezer", token)
    refused("not_allowed", bot.add_bot, "another")
    sent = bot.send("the door is open", username=username)

    (summary,) = admin.request("conversations", conversation=sent["conversation"])["conversations"]
    bots = [member["person"]["username"] for member in summary["members"] if member["person"].get("bot")]
    assert (bots, summary["newest"]["text"]) == (["freezer"], "the door is open"), summary
    print("a bot logs in with its bot token, and others see that it is a bot")


if __name__ == "__main__":
    main(*sys.argv[1:])
