// A push service (RFC 8030). Other people's libraries verify and decrypt what the nodes send, or Firefox does.

import assert from "node:assert/strict";
import { createECDH, randomBytes, randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import { buffer } from "node:stream/consumers";

import { decrypt } from "http_ece";
import { jwtVerify } from "jose";
import { WebSocketServer } from "ws";

import { defer, waitFor } from "./scope.js";

export const CONTACT = "mailto:it@example.org";

/** Starts the service, and turns Web Push on at `node`. */
export async function startPushService(t, node) {
  const channels = new Map();
  const server = createServer(async (request, response) => {
    const [{ headers }, channel, body] = [request, channels.get(request.url.slice(1)), await buffer(request)];
    if (!channel) return response.writeHead(404).end();
    const [, token, key] = headers.authorization.match(/^vapid t=(.+), k=(.+)$/);
    const publicKey = await crypto.subtle.importKey("raw", Buffer.from(key, "base64url"), { name: "ECDSA", namedCurve: "P-256" }, false, ["verify"]);
    const { payload } = await jwtVerify(token, publicKey, { algorithms: ["ES256"], audience: origin, subject: CONTACT });
    assert.ok(payload.exp < Date.now() / 1000 + 86_400 && body.length < 4096);
    assert.deepEqual([key, headers.urgency, headers["content-encoding"]], [channel.key, "high", "aes128gcm"]);
    channel.attempts++;
    if (!channel.failure) channel.deliver(body, headers.ttl);
    response.writeHead(...(channel.failure ?? [201])).end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  defer(t, () => server.close().closeAllConnections());
  const origin = `http://127.0.0.1:${server.address().port}`;
  const { vapid } = await node.command("push", "web", "--contact", CONTACT, "--allow", origin);

  // The protocol between Firefox and Mozilla's service.
  new WebSocketServer({ server }).on("connection", (socket) =>
    socket.on("message", (text) => {
      const { messageType, channelID, key } = JSON.parse(text);
      const send = (more) => socket.send(JSON.stringify({ messageType, channelID, status: 200, ...more }));
      const deliver = (body) => send({ messageType: "notification", version: randomUUID(), data: body.toString("base64url"), headers: { encoding: "aes128gcm" } });
      if (messageType === "hello") send({ uaid: "browser", use_webpush: true });
      if (messageType === "register") channels.set(channelID, { key: key.replaceAll("=", ""), deliver });
      if (messageType === "unregister") channels.delete(channelID);
      if (messageType?.endsWith("register")) send({ pushEndpoint: `${origin}/${channelID}` });
    }),
  );

  /** Subscribes a scripted device. Its `failure` is the status and headers with which the service answers. */
  async function subscribe(client, options) {
    const [id, privateKey, authSecret, received, sizes] = [randomUUID(), createECDH("prime256v1"), randomBytes(16), [], new Set()];
    const request = { endpoint: `${origin}/${id}`, p256dh: privateKey.generateKeys("base64url"), auth: authSecret.toString("base64url") };
    const deliver = (body, ttl) => {
      const push = JSON.parse(decrypt(body, { version: "aes128gcm", privateKey, authSecret }));
      assert.equal(ttl, push.alarm === "ringing" ? "120" : "86400");
      sizes.add(body.length);
      received.push(push);
    };
    channels.set(id, { key: vapid, attempts: 0, request, received, sizes, deliver, next: () => waitFor("a push", () => received.shift()) });
    await client.ask("set_push", { ...request, ...options });
    return channels.get(id);
  }
  const firefoxUserPrefs = {
    "dom.push.serverURL": origin.replace("http", "ws"),
    "dom.push.testing.allowInsecureServerURL": true,
    "dom.push.connection.enabled": true,
    "permissions.default.desktop-notification": 1,
    "alerts.useSystemBackend": false,
  };
  return { channels, subscribe, firefoxUserPrefs };
}
