// Carries out the `MediaCommand`s of `client_core::call`, and reports its `MediaEvent`s. Both are JSON, and are documented
// in `core/src/call/media.rs`. `src/browser/calls.rs` calls these functions.

import { Connection } from "./connection.js";
import { Sources, showTrack } from "./sources.js";

/** The open connections, by id. */
const connections = new Map();

let report;
let sources;

/** Sets the function that gets the JSON of each event. It must be called before any other function. */
export function startMedia(onEvent) {
  report = (event) => onEvent(JSON.stringify(event));
  sources = newSources();
}

function newSources() {
  return new Sources(report, (source) => connections.forEach((connection) => connection.updateTrack(source)));
}

const COMMANDS = {
  capture: ({ source }) => sources.capture(source),
  release: ({ source }) => sources.release(source),
  mute: ({ is_muted }) => sources.mute(is_muted),
  connect: ({ connection, relay }) => connect(connection, relay),
  offer: ({ connection, round }) => connections.get(connection)?.offer(round),
  apply_offer: ({ connection, round, sdp }) => connections.get(connection)?.applyOffer(round, sdp),
  apply_answer: ({ connection, round, sdp }) => connections.get(connection)?.applyAnswer(round, sdp),
  send: ({ connection, text }) => connections.get(connection)?.send(text),
  close: ({ connection }) => close(connection),
  stop,
};

export function performMedia(json) {
  const command = JSON.parse(json);
  COMMANDS[command.type](command);
}

function connect(id, relay) {
  try {
    connections.set(id, new Connection(relay, sources, (event) => report({ ...event, connection: id })));
  } catch {
    // Most calls need no relay, so a URL that this browser rejects must not prevent them.
    if (relay.urls?.length > 0) connect(id, {});
    else report({ type: "failed", connection: id });
  }
}

function close(id) {
  connections.get(id)?.close();
  connections.delete(id);
}

function stop() {
  for (const id of connections.keys()) close(id);
  sources.close();
  sources = newSources();
}

/** Shows the camera or the screen of the peer on a connection. */
export const showRemote = (video, id, source) => showTrack(video, connections.get(id)?.remoteTrack(source));

export const showOwnCamera = (video) => sources.preview(video);

export const isSpeaking = (id) => connections.get(id)?.isSpeaking() ?? false;

/** Ends the screen wake lock. It is undefined while none is wanted. */
let awake;

/** Keeps the screen on, or ends that. A phone that locks itself would suspend the page, and with it the call. */
export function setAwake(isAwake) {
  awake?.abort();
  awake = isAwake ? new AbortController() : undefined;
  if (!awake) return;
  const { signal } = awake;
  const acquire = async () => {
    if (document.hidden) return;
    const lock = await navigator.wakeLock?.request("screen").catch(() => {});
    if (signal.aborted) lock?.release();
    else signal.addEventListener("abort", () => lock?.release());
  };
  // The browser releases the lock whenever the page is hidden.
  document.addEventListener("visibilitychange", acquire, { signal });
  acquire();
}
