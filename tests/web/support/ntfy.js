// A real ntfy server, and an imitation of its Android app.

import assert from "node:assert/strict";
import { once } from "node:events";
import { get } from "node:http";
import { createServer } from "node:net";
import { createInterface } from "node:readline";

import { installed, start } from "./process.js";
import { defer, waitFor } from "./scope.js";

const PRIORITY_DEFAULT = 3;
const PRIORITY_MAX = 5;

/** Starts a real ntfy server with further arguments and environment variables, and returns its address. */
export async function startNtfy(t, { args = [], env } = {}) {
  // ntfy does not report a port that the system has assigned.
  const probe = createServer();
  await once(probe.listen(0, "127.0.0.1"), "listening");
  const address = `127.0.0.1:${probe.address().port}`;
  await once(probe.close(), "close");
  start(
    t,
    installed("ntfy", "SAMIRA_TEST_NTFY"),
    ["serve", "--listen-http", address, "--visitor-request-limit-exempt-hosts", "127.0.0.1", ...args],
    { env },
  );
  await waitFor("ntfy", () => fetch(`http://${address}/v1/health`).catch(() => {}));
  return address;
}

/**
 * Subscribes to the URL of a topic, and follows the rules of the Android app 1.26 with "Keep alerting for highest priority".
 *
 * - `shown`: the notifications on the screen, by sequence id.
 * - `alerts`: the texts of the notifications that have made a sound. One that replaces another makes none.
 * - `hasSiren`: whether the siren sounds. The app has only one, which any `clear` stops.
 * - `events`: everything that has arrived.
 */
export async function startPhone(t, topic, options = {}) {
  const request = get(`${topic}/json`, { agent: false, ...options });
  defer(t, () => request.destroy());
  const [response] = await once(request, "response");
  assert.equal(response.statusCode, 200, "ntfy has refused the subscription");

  const phone = { shown: new Map(), alerts: [], hasSiren: false, events: [] };
  // The connection breaks when the test ends.
  const lines = createInterface({ input: response }).on("error", () => {});
  lines.on("line", (line) => receive(phone, JSON.parse(line)));
  await waitFor("the subscription", () => phone.events.length > 0);
  return phone;
}

function receive(phone, event) {
  phone.events.push(event);
  const id = event.sequence_id ?? event.id;
  if (event.event === "message_clear") {
    phone.shown.delete(id);
    phone.hasSiren = false;
  } else if (event.event === "message") {
    if (event.priority >= PRIORITY_DEFAULT && !phone.shown.has(id)) phone.alerts.push(event.message);
    if (event.priority === PRIORITY_MAX) phone.hasSiren = true;
    phone.shown.set(id, event);
  }
}
