// A push service for one subscription, whose endpoint and keys outlive the process.

import { createECDH, randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import { buffer } from "node:stream/consumers";

import { decrypt } from "http_ece";

import { defer } from "../support/scope.js";

const PORT = 8030;
export const PUSH_ORIGIN = `http://127.0.0.1:${PORT}`;

/** Makes the `request` of `set_push`, and the `privateKey` that decrypts its messages. */
export function newSubscription() {
  const keys = createECDH("prime256v1");
  const request = {
    endpoint: `${PUSH_ORIGIN}/phone`,
    p256dh: keys.generateKeys("base64url"),
    auth: randomBytes(16).toString("base64url"),
  };
  return { request, privateKey: keys.getPrivateKey("base64url") };
}

/** Starts the service. Returns the list to which it appends the `body` of each push, with the sender's `vapid` key. */
export async function receivePushes(t, subscription) {
  const privateKey = createECDH("prime256v1");
  privateKey.setPrivateKey(subscription.privateKey, "base64url");
  const secrets = { version: "aes128gcm", privateKey, authSecret: subscription.request.auth };
  const received = [];
  const server = createServer(async (request, response) => {
    const { body } = JSON.parse(decrypt(await buffer(request), secrets));
    received.push({ body, vapid: request.headers.authorization.split("k=").at(-1) });
    response.writeHead(201).end();
  });
  await once(server.listen(PORT, "127.0.0.1"), "listening");
  defer(t, () => server.close().closeAllConnections());
  return received;
}
