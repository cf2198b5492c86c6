// What the tests of installations share: a CA, and a conversation between a browser and `chat`.

import assert from "node:assert/strict";
import { join } from "node:path";

import { PASSWORD, composer, message, program, run, send, signUp, temporaryDirectory, waitFor } from "../harness.js";

/** A CA that stands for a public one. `issue` writes the files that the manual names; after -1 days they have expired. */
export async function publicCa(t) {
  const directory = await temporaryDirectory(t);
  const [root, rootKey, chain, key] = ["ca.pem", "ca.key", "fullchain.pem", "privkey.pem"].map((name) => join(directory, name));
  const request = (...args) => run("openssl", ["req", "-config", "/dev/null", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc", ...args]);
  await request("-x509", "-subj", "/CN=public CA", "-addext", "basicConstraints=critical,CA:true", "-keyout", rootKey, "-out", root);
  const input = await request("-subj", "/CN=chat", "-addext", "subjectAltName=DNS:chat.example.org,DNS:*.chat.example.org", "-keyout", key);
  const issue = (days) => run("openssl", ["x509", "-req", "-CA", root, "-CAkey", rootKey, "-copy_extensions", "copy", "-days", `${days}`, "-out", chain], { input });
  await issue(1);
  return { directory, root, rootKey, chain, key, issue };
}

/** Signs up bob in `chat`, with an invitation that has another use. */
export async function invite(t, [server]) {
  const [{ link: invitation }, directory] = [await server.command("invite", "create", "--uses", "2"), await temporaryDirectory(t)];
  const chat = async (...words) => {
    const output = await run(program("chat"), ["--data-dir", join(directory, "bob"), "--json", ...words], { env: { SAMIRA_PASSWORD: PASSWORD } });
    return output.split("\n").filter(Boolean).map((line) => JSON.parse(line));
  };
  await chat("--connect", invitation, "signup", "bob");
  const receive = (text) => waitFor(`bob to get "${text}"`, async () => (await chat("history", "room:General")).find((it) => it.text?.endsWith(text)));
  const download = async (caption) => (await chat("get", "room:General", `${(await receive(caption)).number}`, "-o", directory))[0];
  return { invitation, bob: { chat, receive, download } };
}

export async function enterGeneral(page) {
  await page.getByText("You are invited").waitFor();
  await signUp(page, "ann");
  await composer(page).waitFor();
}

/** Sends a photo of noise, which has about 3 MB with the default side in pixels. */
export async function sendPhoto(page, caption, side = 1900) {
  await composer(page).evaluate(async (field, side) => {
    const [canvas, image, dataTransfer] = [new OffscreenCanvas(side, side), new ImageData(side, side), new DataTransfer()];
    const pixels = new Uint32Array(image.data.buffer);
    for (let at = 0; at < pixels.length; at++) pixels[at] = 0xff000000 | (Math.random() * 2 ** 24);
    canvas.getContext("2d").putImageData(image, 0, 0);
    dataTransfer.items.add(new File([await canvas.convertToBlob({ type: "image/jpeg", quality: 0.88 })], "photo.jpg"));
    field.dispatchEvent(new DragEvent("drop", { dataTransfer, bubbles: true, cancelable: true }));
  }, side);
  await page.getByLabel("Send original files").waitFor();
  await send(page, caption);
}

/** Exchanges messages with bob, and sends him a photo, whose preview comes back from the server. */
export async function converse(page, bob, topic) {
  await send(page, topic);
  await bob.receive(topic);
  await sendPhoto(page, `photo ${topic}`);
  assert.ok((await bob.download(`photo ${topic}`)).size > 2 << 20);
  await bob.chat("send", "room:General", `thanks ${topic}`);
  await message(page, `thanks ${topic}`).waitFor();
  await message(page, `photo ${topic}`).getByRole("img", { name: "photo.jpg" }).waitFor();
}
