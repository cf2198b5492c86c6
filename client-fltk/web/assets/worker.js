// Entry point of the engine's worker. Each tab passes in a message port: in the `connect` event if the worker is
// shared, and in a message otherwise.
import init, { start_worker } from "./web.js";

// Do not await the module here, because events that arrive before their listener is set would be lost.
const ready = init();

self.onconnect = self.onmessage = async ({ ports: [port] }) => {
  await ready;
  start_worker(port);
};
