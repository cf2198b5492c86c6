// The browser client beside the other clients.

import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import test from "node:test";

import { message, openConversation, send, signUp, startBrowser, startCluster } from "./harness.js";
import { startWindow } from "./support/desktop.js";
import { PASSWORD, passwordHash } from "./support/client.js";
import { program, run } from "./support/process.js";
import { defer, temporaryDirectory, waitFor } from "./support/scope.js";

test("a browser user, a desktop user and a legacy client exchange messages", async (t) => {
  const { nodes } = await startCluster(t, { nodes: 3 });
  const ann = await (await startBrowser(t)).open(nodes[0].url);
  await signUp(ann, "ann");
  const bob = await startDesktop(t, nodes[1], "bob");
  const eve = await startLegacy(t, nodes[2], "eve");

  await eve.send("ann", "Grüße from the old client");
  await openConversation(ann, "eve");
  await message(ann, "Grüße from the old client").waitFor();
  await send(ann, "Grüße from the browser 🎉");
  await eve.waitForText("ann", "Grüße from the browser 🎉");

  await ann.getByRole("searchbox").fill("bob");
  await ann.getByRole("navigation").getByText("@bob").click();
  await ann.getByRole("heading", { name: "bob" }).waitFor();
  await send(ann, "Hello, desktop");
  await bob.waitForTitle("(1) Samira");
  await bob.press("alt+Down");
  await bob.waitForTitle("ann – Samira");
  await bob.say("Hello, browser");
  await message(ann, "Hello, browser").waitFor();

  await eve.send("bob", "Hello from the old client");
  await bob.waitForTitle("(1) ann – Samira");
  await bob.press("alt+Up");
  await bob.waitForTitle("eve – Samira");
  await bob.say("Hello from the desktop");
  await eve.waitForText("bob", "Hello from the desktop");
});

/** Signs up a user, and opens the real desktop client for them on a virtual display. */
async function startDesktop(t, node, name) {
  const profile = ["--data-dir", await temporaryDirectory(t)];
  const { client_link: link } = await node.command("status");
  await run(program("chat"), [...profile, "--connect", link, "--password-stdin", "signup", name], { input: PASSWORD });

  return startWindow(t, profile);
}

/** Signs up a user with the JSON protocol of the original system (docs/wire.md, sections 5 to 7). */
async function startLegacy(t, node, name) {
  const socket = connect(node.port, node.listenHost);
  defer(t, () => socket.destroy());
  // Like the original client, this relies on each reply arriving in one piece.
  const call = async (request) => {
    socket.write(JSON.stringify(request));
    const reply = JSON.parse((await once(socket, "data"))[0]);
    assert.ok(!reply.error_message, reply.error_message);
    return reply;
  };
  await call({ client_id: name, message: "connection_request" });
  await call({ action: "signup", username: name, nickname: name, password: passwordHash(PASSWORD) });
  const chatWith = async (other) => (await call({ action: "start_chat", current_user: name, other_user: other })).chat_id;
  return {
    send: async (to, content) => call({ action: "send_chat_message", chat_id: await chatWith(to), sender: name, content }),
    async waitForText(from, text) {
      const request = { action: "get_messages", chat_id: await chatWith(from), current_user: name };
      const isExpected = ({ sender, content }) => sender === from && content === text;
      await waitFor(`"${text}" in the legacy client`, async () => (await call(request)).messages.some(isExpected));
    },
  };
}
