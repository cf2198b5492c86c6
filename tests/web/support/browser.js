// Real browsers, driven by Playwright. An uncaught error or a CSP violation fails the test.

import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";

import { chromium, firefox } from "playwright-core";

import { startProxy } from "./network.js";
import { environment, installed, run } from "./process.js";
import { WAIT_TIMEOUT_MS, defer, temporaryDirectory } from "./scope.js";

/** Playwright's options for a phone with a touch screen. */
export const PHONE = { viewport: { width: 390, height: 844 }, deviceScaleFactor: 2, isMobile: true, hasTouch: true };

const DESKTOP = { viewport: { width: 1280, height: 800 }, colorScheme: "dark", locale: "en-GB", timezoneId: "UTC" };

/** Playwright adds the flags that keep Chromium from contacting its vendor. */
const CHROMIUM_ARGS = ["--disable-gpu", "--disable-quic"];

/**
 * Starts Chromium with a new profile, which is one device.
 *
 * - `roots`: PEM files of CAs to trust.
 * - `proxy`: whether its traffic passes through `browser.proxy`, which can delay and cut it. See `startProxy`.
 * - `args`: further flags.
 * - `preferences`: the profile's settings, as in Chromium's file `Preferences`.
 * - Anything else is an option of Playwright's `launchPersistentContext`, such as `colorScheme` or `...PHONE`.
 */
export async function startBrowser(t, { roots = [], proxy = false, args = [], preferences, ...options } = {}) {
  const home = await temporaryDirectory(t);
  if (preferences) {
    await mkdir(join(home, "profile/Default"), { recursive: true });
    await writeFile(join(home, "profile/Default/Preferences"), JSON.stringify(preferences));
  }
  const socks = proxy ? await startProxy(t) : undefined;
  const proxyArgs = socks ? [`--proxy-server=socks5://127.0.0.1:${socks.port}`, "--proxy-bypass-list=<-loopback>"] : [];
  const browser = new Browser(t, chromium, home, {
    executablePath: installed("chromium", "SAMIRA_TEST_CHROMIUM"),
    args: [...CHROMIUM_ARGS, ...proxyArgs, ...args],
    ...options,
  });
  browser.proxy = socks;
  for (const root of roots) await browser.trust(root);
  await browser.start();
  return browser;
}

/** Starts an unpatched Firefox, which Playwright drives over WebDriver BiDi. It has no `freeze`, `thaw` or `kill`. */
export async function startFirefox(t, { roots = [], ...options } = {}) {
  const executablePath = installed("firefox-esr", "SAMIRA_TEST_FIREFOX");
  const home = await temporaryDirectory(t);
  const browser = new Browser(t, firefox, home, { channel: "moz-firefox", executablePath, ...options });
  for (const root of roots) await browser.trust(root);
  await browser.start();
  return browser;
}

/**
 * Runs in each page and service worker, and keeps the list of notifications from being read while one is being shown.
 * Chromium would drop that one from the list, so a test that polls for it would wait forever.
 */
function serializeNotifications() {
  const prototype = globalThis.ServiceWorkerRegistration?.prototype;
  if (!prototype) return;
  for (const method of ["showNotification", "getNotifications"]) {
    const real = prototype[method];
    prototype[method] = function (...args) {
      return navigator.locks.request("notifications", () => real.apply(this, args));
    };
  }
}

class Browser {
  /** Playwright's context of the running browser. */
  context;
  /** Uncaught errors and CSP violations of pages and shared workers. A test that expects some empties the list. */
  errors = [];
  #launch;
  #certificates;
  #pid;
  #isFrozen = false;

  constructor(t, type, home, options) {
    const settings = { ...DESKTOP, env: environment({ HOME: home }), ...options };
    this.#certificates = join(home, type === firefox ? "profile" : ".pki/nssdb");
    this.#launch = () => type.launchPersistentContext(join(home, "profile"), settings);
    defer(t, async () => {
      await this.close();
      if (this.errors.length > 0) throw new Error(`errors in the browser:\n${this.errors.join("\n")}`);
    });
  }

  /** Installs the CA in a PEM file in the browser's NSS database, as its settings would. The browser must not be running. */
  async trust(root) {
    const certutil = (...args) => run("certutil", ["-d", `sql:${this.#certificates}`, ...args]);
    if (await mkdir(this.#certificates, { recursive: true })) await certutil("-N", "--empty-password");
    await certutil("-A", "-t", "C,,", "-n", root, "-i", root);
  }

  /** Starts the browser on its profile, also after `close` or `kill`. */
  async start() {
    this.context = await this.#launch();
    this.context.setDefaultTimeout(WAIT_TIMEOUT_MS);
    this.context.on("weberror", (event) => this.#report(event.error().stack || event.error().message));
    this.context.on("console", (line) => debug(line.text()));
    await this.context.addInitScript(() => {
      addEventListener("securitypolicyviolation", ({ violatedDirective, blockedURI, sample }) => {
        throw new Error(`CSP violation of ${violatedDirective}: ${blockedURI} ${sample}`);
      });
    });
    if (this.context.browser().browserType() !== chromium) return;
    await this.#inspect();
    await this.context.addInitScript(serializeNotifications);
    // This fails if the worker has ended already.
    this.context.on("serviceworker", (worker) => worker.evaluate(serializeNotifications).catch(() => {}));
  }

  /** Learns the process id, and listens to shared workers, which Playwright ignores. */
  async #inspect() {
    const devtools = await this.context.browser().newBrowserCDPSession();
    const { processInfo } = await devtools.send("SystemInfo.getProcessInfo");
    this.#pid = processInfo.find(({ type }) => type === "browser").id;
    // These calls fail if the worker has ended already.
    const call = (sessionId, method) =>
      devtools.send("Target.sendMessageToTarget", { sessionId, message: JSON.stringify({ id: 1, method }) }).catch(() => {});
    devtools.on("Target.targetCreated", ({ targetInfo: { targetId } }) =>
      devtools.send("Target.attachToTarget", { targetId }).then(({ sessionId }) => call(sessionId, "Runtime.enable"), () => {}),
    );
    devtools.on("Target.receivedMessageFromTarget", ({ sessionId, message }) => {
      const { method, params } = JSON.parse(message);
      // Chromium pauses a worker that starts again while a debugger is attached.
      if (method === "Inspector.targetReloadedAfterCrash") call(sessionId, "Runtime.runIfWaitingForDebugger");
      if (method === "Runtime.consoleAPICalled") debug(params.args.map((arg) => arg.value ?? arg.description).join(" "));
      if (method === "Runtime.exceptionThrown") {
        const { exception, text } = params.exceptionDetails;
        this.#report(`in the shared worker: ${exception?.description ?? text}`);
      }
    });
    await devtools.send("Target.setDiscoverTargets", { discover: true, filter: [{ type: "shared_worker" }] });
  }

  #report(error) {
    debug(error);
    // Firefox reports a request to another origin that gets no answer, even if the page handles that.
    if (!error.includes("CORS request did not succeed")) this.errors.push(error);
  }

  /** Opens a URL in a new tab, and returns Playwright's page. */
  async open(url) {
    const page = await this.context.newPage();
    await page.goto(url);
    return page;
  }

  /** Quits the browser, and starts it again without tabs. */
  async restart() {
    await this.close();
    await this.start();
  }

  async close() {
    if (this.#isFrozen) this.thaw();
    await this.context?.close();
  }

  /** Kills all its processes with SIGKILL, and waits until Playwright has noticed. */
  async kill() {
    const closed = this.context.waitForEvent("close");
    this.#signal("SIGKILL");
    await closed;
  }

  /** Stops all its processes, workers included, as a phone does with an app in the background. */
  freeze() {
    this.#signal("SIGSTOP");
  }

  thaw() {
    this.#signal("SIGCONT");
  }

  #signal(signal) {
    this.#isFrozen = signal === "SIGSTOP";
    // Playwright makes the browser the leader of a process group.
    process.kill(-this.#pid, signal);
  }
}

function debug(text) {
  if (process.env.SAMIRA_TEST_CONSOLE) console.error(`browser: ${text}`);
}
