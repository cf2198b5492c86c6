// Network faults without privileges: proxies that can drop what passes through them.

import { createSocket } from "node:dgram";
import { once } from "node:events";
import { connect, createServer } from "node:net";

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

/** Forwards between two sockets until one closes. While `isCut()`, data is lost and the client learns of no close. */
function splice(client, server, isCut = () => false) {
  client.on("data", (data) => isCut() || server.write(data)).on("close", () => server.end());
  server.on("data", (data) => isCut() || client.write(data)).on("close", () => isCut() || client.end());
  server.on("error", () => {});
}

/**
 * Starts a SOCKS5 proxy (RFC 1928) for one browser, in which every host is this machine.
 *
 * After `drop()` nothing passes, and new connections hang. After `restore()` new connections work, but the earlier ones
 * stay silent for good, as behind a NAT router that has forgotten them.
 */
export async function startProxy(t) {
  const [NO_AUTHENTICATION, SUCCEEDED] = [Buffer.of(5, 0), Buffer.of(5, 0, 0, 1, 0, 0, 0, 0, 0, 0)];
  const cut = new WeakSet();
  let isDropping = false;
  const { port, sockets } = await listen(t, (client) => {
    if (isDropping) return;
    // Chromium sends the greeting and the request in one segment each. The request ends with the port.
    client.once("data", () => {
      client.write(NO_AUTHENTICATION);
      client.once("data", (request) => {
        const server = connect({ host: LOOPBACK, port: request.readUInt16BE(request.length - 2), noDelay: true });
        server.once("connect", () => client.write(SUCCEEDED));
        splice(client, server, () => cut.has(client));
      });
    });
  });
  return {
    port,
    drop() {
      isDropping = true;
      for (const socket of sockets) cut.add(socket);
    },
    restore() {
      isDropping = false;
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
