// Entry point of the engine's worker. Each tab arrives with a port: in `connect` if the worker is shared, and otherwise
// in a message.
import { receiveBlob } from "./files.js";
import init, { start_worker } from "./web.js";

// Not awaited here, because events that arrive before their listener exists are lost.
const ready = init();

self.onconnect = self.onmessage = async ({ ports: [port] }) => {
  await ready;
  port.addEventListener("message", receiveBlob);
  start_worker(port);
};
