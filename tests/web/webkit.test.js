// One scenario in WebKitGTK, which shares its engine with Safari, in a private session.

import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import test from "node:test";

import { PASSWORD, startCluster, temporaryDirectory, waitFor } from "./harness.js";
import { drawLandscape } from "./support/media.js";
import { ENTER, startWebKit } from "./support/webkit.js";

const button = (name) => `//button[@aria-label="${name}" or normalize-space()="${name}"]`;
const message = (text) => `//article[.//*[text()="${text}"]]`;
const COMPOSER = '//textarea[@aria-label="Message"]';

test("WebKit sends text, a photo and a voice message over HTTPS, and survives the node that served the page", async (t) => {
  const cluster = await startCluster(t, { nodes: 3, args: ["--web-name", "chat.test", "--web-network", "127.0.0.0/8"] });
  for (const node of cluster.nodes) await waitFor("a certificate", async () => (await node.command("web", "show")).expires_ms);

  const page = await startWebKit(t);
  await page.goto(`https://${cluster.nodes[0].address}`);
  await page.type('//input[@autocomplete="username"]', "ann");
  await page.type('//input[@type="password"]', PASSWORD + ENTER);
  const bob = await cluster.user("bob");
  const { conversation } = await waitFor("ann's account", () => bob.ask("open", { username: "ann" }).catch(() => false));
  await bob.send("ann", "Hello, Ann");
  await page.click('//nav//*[text()="bob"]');
  await page.waitFor(message("Hello, Ann"));
  await page.type(COMPOSER, `before${ENTER}`);
  await bob.waitForText("ann", "before");

  const receivedFile = (type) =>
    waitFor(`a file of type ${type}`, async () => {
      const [newest] = (await bob.ask("history", { conversation, limit: 1 })).messages;
      return newest.files?.find((file) => file.media_type.startsWith(type));
    });
  const photo = join(await temporaryDirectory(t), "hills.jpg");
  const dataUrl = await page.evaluate(drawLandscape, [1, 800, 600]);
  await writeFile(photo, Buffer.from(dataUrl.split(",")[1], "base64"));
  await page.click(button("Attach files"));
  await page.type('//input[@type="file"]', photo);
  await page.waitFor('//*[contains(@class, "staged-file")]/img');
  await page.click(button("Send"));
  assert.equal((await receivedFile("image/jpeg")).width, 800);
  await page.waitFor('//article//img[@alt="hills.jpg"]');

  await cluster.nodes[0].kill();
  await page.type(COMPOSER, `after the kill${ENTER}`);
  await bob.waitForText("ann", "after the kill");

  await page.click(button("Record a voice message"));
  await page.waitFor('//*[@class="level"]/span[20]');
  await page.click(`//*[@class="recording"]${button("Send")}`);
  assert.match((await receivedFile("audio/")).playback.waveform, /[1-9a-f]/);
  await page.click(message("Voice message") + button("Play"));
  await page.waitFor(`${message("Voice message")}//*[@role="slider"][@aria-valuenow > 0]`);
});
