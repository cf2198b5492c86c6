"""`samira-mcp`, driven by the client of the official `mcp` package, on three nodes."""

import asyncio
import json
import re
import subprocess
import sys
from pathlib import Path

from lab import ROOT, LabTest, main
from mcp import Client, StdioServerParameters

PROGRAM = str(Path(sys.executable).with_name("samira-mcp"))


class Mcp(LabTest):
    def environment(self):
        return {**super().environment(), "XDG_STATE_HOME": str(self.directory)}

    def serve(self, scenario, *arguments):
        async def run():
            server = StdioServerParameters(command=PROGRAM, args=[*arguments], env=self.environment())
            async with Client(server) as self.client:
                await scenario()

        asyncio.run(run())

    async def tools(self):
        return {tool.name: tool.annotations.read_only_hint for tool in (await self.client.list_tools()).tools}

    async def call(self, tool, **arguments):
        result = await self.client.call_tool(tool, arguments)
        self.assertFalse(result.is_error, result)
        return result.structured_content

    async def texts(self, tool, **arguments):
        return [message["text"] for message in (await self.call(tool, **arguments))["messages"]]

    async def refused(self, reason, tool, **arguments):
        result = await self.client.call_tool(tool, arguments)
        self.assertTrue(result.is_error, result)
        self.assertIn(reason, result.content[0].text)

    def test_without_the_flag_it_reads_rooms_and_nothing_else(self):
        direct = self.ann.open(self.bot_name)
        private = self.ann.create_room("private")
        self.ann.say(private, "freezer code")
        original = self.bob.say(self.lab, "the freezer is warm")
        self.ann.write("forward", conversation=self.lab, source=self.lab, number=original)
        self.ann.say(direct, "freezer secret")
        self.ann.say(self.lab, "x" * 5000)

        async def scenario():
            self.assertEqual(await self.tools(), {"list_rooms": True, "read_messages": True, "search_messages": True})
            [room] = (await self.call("list_rooms"))["rooms"]
            self.assertEqual((room["id"], room["name"], room["may_send"]), (self.lab, "lab", False))
            page = await self.call("read_messages", room="#lab", limit=2)
            copy, long = page["messages"]
            self.assertEqual((copy["sender"], copy["forwarded"], long["truncated"]), ("ann", True, True))
            self.assertEqual(await self.texts("read_messages", room="lab", limit=1), ["x" * 5000])
            earlier = await self.texts("read_messages", room=self.lab, before=page["next_before"])
            self.assertEqual(earlier, ["the freezer is warm"])
            self.assertEqual(await self.texts("search_messages", query="freezer"), ["the freezer is warm"] * 2)
            await self.refused("not a room", "read_messages", room=direct)
            await self.refused("not a room", "search_messages", query="freezer", room=str(direct))
            await self.refused("in no room #ann", "read_messages", room="ann")
            await self.refused("not in conversation", "read_messages", room=private)
            await self.refused("not in conversation", "read_messages", room=0)
            await self.refused("`limit` must be", "read_messages", room="lab", limit=101)
            await self.refused("Unknown tool", "send_message", room="lab", text="hello")

        self.serve(scenario, self.bot_name)

    def test_a_search_does_not_reveal_what_direct_messages_contain(self):
        direct = self.ann.open(self.bot_name)
        for text in ["old code", "new code"]:
            self.ann.say(self.lab, text)
            self.ann.say(direct, "the code is 4711")

        async def scenario():
            for guess in ["4711", "4712"]:
                result = await self.call("search_messages", query=guess, limit=1)
                self.assertEqual(result, {"messages": [], "next_before": None})
            before = (await self.call("search_messages", query="code", limit=1))["next_before"]
            self.assertEqual(await self.texts("search_messages", query="code", limit=1, before=before), ["old code"])

        self.serve(scenario, self.bot_name)

    def test_the_configuration_of_the_manual_sends_only_to_its_room_across_a_leader_kill(self):
        block = re.search(r"```json\n(.*?)```", (ROOT / "docs/user/mcp.md").read_text(), re.DOTALL)[1]
        _, *flags = json.loads(block)["mcpServers"]["samira"]["args"]
        cellar = self.ann.create_room("cellar", self.bot_id)
        direct = self.ann.open(self.bot_name)

        async def scenario():
            self.assertIs((await self.tools())["send_message"], False)
            first = await self.call("send_message", room="lab", text="first")
            trap = self.bob.create_room("Lab", self.bot_id)
            self.kill_leader()
            await self.call("send_message", room="#Lab", text="second", reply_to=first["number"])
            for room in [trap, cellar, "cellar"]:
                await self.refused("not allowed", "send_message", room=room, text="leak")
            await self.refused("not a room", "send_message", room=direct, text="leak")
            self.assertEqual(self.bob.texts(trap), [])

        self.serve(scenario, self.bot_name, *flags)
        self.assertEqual([self.ann.texts(each) for each in (self.lab, cellar, direct)], [["first", "second"], [], []])

    def test_an_unknown_room_in_the_flag_fails_at_the_start(self):
        command = [PROGRAM, self.bot_name, "--allow-send", "nowhere"]
        ended = subprocess.run(command, env=self.environment(), input="", capture_output=True, text=True)
        self.assertEqual((ended.returncode, ended.stdout), (1, ""))
        self.assertIn("samira-mcp: the bot is in no room #nowhere", ended.stderr)


main()
