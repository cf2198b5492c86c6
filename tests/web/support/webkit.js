// WebKitGTK on a virtual display, driven by plain WebDriver calls (https://www.w3.org/TR/webdriver2/). Playwright
// cannot drive a WebKit that it has not patched.

import { once } from "node:events";
import { existsSync, readdirSync } from "node:fs";
import { createServer } from "node:net";

import { installed, start } from "./process.js";
import { WAIT_TIMEOUT_MS, defer, temporaryDirectory, waitFor } from "./scope.js";

/** The key under which WebDriver names an element. */
const ELEMENT_KEY = "element-6066-11e4-a52e-4f735466cecf";

/** Errors which only mean that the page is not yet, or no longer, as it was a moment ago. */
const TRANSIENT_ERRORS = ["no such element", "stale element reference", "element not interactable", "element click intercepted"];

/** The Enter key in a text for `type`. */
export const ENTER = "\uE007";

/** Starts a private session, which accepts any certificate and has a simulated microphone. */
export async function startWebKit(t) {
  const home = await temporaryDirectory(t);
  const screen = start(t, "Xvfb", ["-displayfd", "1", "-nolisten", "tcp", "-noreset", "-screen", "0", "1280x800x24"]);
  const display = await waitFor("Xvfb to choose a display", () => screen.stdoutText.trim());
  const env = {
    HOME: home,
    DISPLAY: `:${display}`,
    DBUS_SESSION_BUS_ADDRESS: "disabled:",
    NO_AT_BRIDGE: "1",
    WEBKIT_DISABLE_COMPOSITING_MODE: "1",
  };
  const port = await freePort();
  start(t, installed("WebKitWebDriver", "SAMIRA_TEST_WEBKIT_DRIVER"), [`--port=${port}`], { env });
  const driver = `http://127.0.0.1:${port}`;
  await waitFor("WebKitWebDriver to listen", () => call("GET", `${driver}/status`).catch(() => false));

  // With setpriv, the kernel kills the browser together with its driver.
  const browser = {
    binary: installed("setpriv"),
    args: ["--pdeathsig=KILL", miniBrowser(), "--automation", "--enable-mock-capture-devices=true"],
  };
  const capabilities = { alwaysMatch: { acceptInsecureCerts: true, "webkitgtk:browserOptions": browser } };
  const { sessionId } = await call("POST", `${driver}/session`, { capabilities });
  const session = `${driver}/session/${sessionId}`;
  defer(t, () => call("DELETE", session));
  return new Page(session);
}

/** Path of the browser that comes with the driver. Its directory is named after the machine's architecture. */
function miniBrowser() {
  return readdirSync("/usr/lib").map((directory) => `/usr/lib/${directory}/webkit2gtk-4.1/MiniBrowser`).find(existsSync);
}

/** The driver cannot report a port that the system has chosen. */
async function freePort() {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address();
  await once(server.close(), "close");
  return port;
}

async function call(method, url, parameters) {
  const signal = AbortSignal.timeout(2 * WAIT_TIMEOUT_MS);
  const response = await fetch(url, { method, body: JSON.stringify(parameters), signal });
  const { value } = await response.json();
  if (!response.ok) throw Object.assign(new Error(`${value.error}: ${value.message}`), { code: value.error });
  return value;
}

/** The session's only tab. Elements are named by XPath, which can match their text, and every action waits for its element. */
class Page {
  #session;

  constructor(session) {
    this.#session = session;
  }

  goto(url) {
    return this.#post("url", { url });
  }

  /** Runs a function in the page, and returns its result. */
  evaluate(script, ...args) {
    return this.#post("execute/sync", { script: `return (${script})(...arguments)`, args });
  }

  waitFor(xpath) {
    return this.#withElement(xpath, () => {});
  }

  click(xpath) {
    return this.#withElement(xpath, (element) => this.#post(`element/${element}/click`, {}));
  }

  /** Types into a field. For a file input, `text` is the path of the file to choose. */
  type(xpath, text) {
    return this.#withElement(xpath, (element) => this.#post(`element/${element}/value`, { text }));
  }

  /** Returns a PNG of the page. */
  async screenshot() {
    return Buffer.from(await call("GET", `${this.#session}/screenshot`), "base64");
  }

  #post(command, parameters) {
    return call("POST", `${this.#session}/${command}`, parameters);
  }

  #withElement(xpath, act) {
    return waitFor(xpath, async () => {
      try {
        const found = await this.#post("element", { using: "xpath", value: xpath });
        await act(found[ELEMENT_KEY]);
        return true;
      } catch (error) {
        if (!TRANSIENT_ERRORS.includes(error.code)) throw error;
        return false;
      }
    });
  }
}
