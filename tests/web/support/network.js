// Network faults without privileges: proxies that can delay or drop what passes through them.

import { createSocket } from "node:dgram";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";

import { defer } from "./scope.js";

const LOOPBACK = "127.0.0.1";

/** Starts a TCP server on a free port, which ends with the test together with its connections. */
async function listen(t, accept) {
  const sockets = new Set();
  const server = createServer({ noDelay: true }, (socket) => {
    sockets.add(socket);
    socket.on("error", () => {}).on("close", () => sockets.delete(socket));
    accept(socket);
  });
  await once(server.listen(0, LOOPBACK), "listening");
  defer(t, () => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return { port: server.address().port, sockets };
}

/** Returns a function that runs each action `delayMs()` after it was given, and never before an earlier one. */
function delayQueue(delayMs) {
  let previous = Promise.resolve();
  return (action) => {
    const due = performance.now() + delayMs();
    previous = previous.then(async () => {
      // A timer may fire a fraction of a millisecond early.
      while (performance.now() < due) await sleep(due - performance.now());
      action();
    });
  };
}

/**
 * Forwards between two sockets until one closes. Data and the close take `delayMs()` in each direction. While `isSilent()`,
 * data is lost and the client learns of no close.
 */
function splice(client, server, { isSilent = () => false, delayMs = () => 0 } = {}) {
  const toServer = delayQueue(delayMs);
  client.on("data", (data) => toServer(() => isSilent() || server.write(data)));
  client.on("close", () => toServer(() => server.end()));
  const toClient = delayQueue(delayMs);
  server.on("data", (data) => toClient(() => isSilent() || client.write(data)));
  server.on("close", () => toClient(() => isSilent() || client.end()));
  server.on("error", () => {});
}

/**
 * Starts a SOCKS5 proxy (RFC 1928) for one browser, in which every host is this machine. All connections of the browser
 * pass through it, whichever addresses the client learns from the nodes.
 *
 * - `setDelay(ms)` sets the one-way delay of both directions, also for open connections. Bytes keep their order.
 * - `cut()` closes all connections and refuses new ones, so the client notices at once.
 * - `drop()` lets nothing pass, and new connections hang, so the client notices only by a timeout.
 * - `restore()` lets new connections work again. Those from before a `drop()` stay silent for good, as behind a NAT router
 *   that has forgotten them.
 * - `webSocketPort()` is the port of the latest WebSocket without TLS, and so identifies the node that the client uses.
 *
 * Bytes that are under way at a `cut()` or a `drop()` are lost.
 */
export async function startProxy(t) {
  const [NO_AUTHENTICATION, SUCCEEDED] = [Buffer.of(5, 0), Buffer.of(5, 0, 0, 1, 0, 0, 0, 0, 0, 0)];
  const silent = new WeakSet();
  let state = "open";
  let delayMs = 0;
  let webSocketPort;
  const { port, sockets } = await listen(t, (client) => {
    if (state === "cut") client.destroy();
    if (state !== "open") return;
    // Chromium sends the greeting and the request in one segment each. The request ends with the port.
    client.once("data", () => {
      client.write(NO_AUTHENTICATION);
      client.once("data", (request) => {
        const serverPort = request.readUInt16BE(request.length - 2);
        const server = connect({ host: LOOPBACK, port: serverPort, noDelay: true });
        client.once("data", (head) => {
          if (head.includes("Upgrade: websocket")) webSocketPort = serverPort;
        });
        server.once("connect", () => client.write(SUCCEEDED));
        splice(client, server, { isSilent: () => silent.has(client), delayMs: () => delayMs });
      });
    });
  });
  return {
    port,
    webSocketPort: () => webSocketPort,
    setDelay(ms) {
      delayMs = ms;
    },
    cut() {
      state = "cut";
      for (const socket of sockets) {
        silent.add(socket);
        socket.destroy();
      }
    },
    drop() {
      state = "dropping";
      for (const socket of sockets) silent.add(socket);
    },
    restore() {
      state = "open";
    },
  };
}

/**
 * Starts a relay for the node to advertise, and returns its port. The node listens on the same port of its `listenHost`.
 * The relay forwards TCP always, and the UDP between nodes unless sender or receiver `isPartitioned`. A node sends from
 * the port on which it listens, which identifies it.
 */
export async function startRelay(t, node, nodes) {
  const { port } = await listen(t, (client) => splice(client, connect(node.port, node.listenHost)));
  // The node tells its peers apart by their source ports, so each gets a socket.
  const [front, backs] = [createSocket("udp4"), new Map()];
  defer(t, () => [front, ...backs.values()].forEach((socket) => socket.close()));
  try {
    await once(front.bind(port, LOOPBACK), "listening");
  } catch (error) {
    if (error.code !== "EADDRINUSE") throw error;
    return startRelay(t, node, nodes);
  }
  front.on("message", (datagram, { address, port: sender }) => {
    const passes = () => !node.isPartitioned && !nodes.some((it) => it.port === sender && it.isPartitioned);
    if (!backs.has(sender)) {
      backs.set(sender, createSocket("udp4").on("message", (reply) => passes() && front.send(reply, sender, address)));
    }
    if (passes()) backs.get(sender).send(datagram, port, node.listenHost);
  });
  return port;
}
