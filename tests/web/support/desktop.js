// The real desktop client on a virtual display.

import { kill, run, start } from "./process.js";
import { CURRENT } from "./release.js";
import { waitFor } from "./scope.js";

/** Opens a window with these command-line options. */
export async function startWindow(t, options, release = CURRENT) {
  // Without -noreset the server restarts whenever xdotool was its only client, and drops a client that is connecting.
  const screen = start(t, "Xvfb", ["-displayfd", "1", "-nolisten", "tcp", "-noreset", "-screen", "0", "1280x800x24"]);
  const display = await waitFor("Xvfb to choose a display", () => screen.stdoutText.trim());
  const env = { DISPLAY: `:${display}`, DBUS_SESSION_BUS_ADDRESS: "disabled:" };
  const client = start(t, release.program("client-fltk"), options, { env });
  const xdotool = async (...args) => (await run("xdotool", args, { env })).trim();
  const found = await waitFor("a window", () => xdotool("search", "--onlyvisible", "--pid", client.pid).catch(() => ""));
  const [window] = found.split("\n");
  await xdotool("windowfocus", "--sync", window);
  return {
    press: (keys) => xdotool("key", keys),
    say: (text) => xdotool("type", `${text}\r`),
    waitForTitle: (title) => waitFor(`the title "${title}"`, async () => (await xdotool("getwindowname", window)) === title),
    quit: () => kill(client, "SIGTERM"),
  };
}
