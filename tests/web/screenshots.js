// Takes a screenshot of every page, on a phone and on a desktop, dark and light.
//
//     node tests/web/screenshots.js [DIRECTORY [LANGUAGE]]
//
// The directory is target/screenshots by default. `phone-dark-*-room.png` and `desktop-dark-*-members.png` are the
// pictures in the README. The language is a tag such as `de`, or `en-XA` or `ar-XB` for a generated one (docs/translating.md).

import { join } from "node:path";

import { PHONE, WEB_FILES, scoped, startBrowser, startCluster } from "./harness.js";
import { useLanguage } from "./support/language.js";
import { seed, tour } from "./support/tour.js";

const directory = process.argv[2] ?? join(WEB_FILES, "../screenshots");
const language = process.argv[3];

const DEVICES = { phone: PHONE, desktop: {} };
/** Sizes of the phone: the narrowest, landscape above an open keyboard, and last its own, in which the tour goes on. */
const SIZES = { narrow: { width: 320, height: 568 }, landscape: { width: 844, height: 190 }, phone: PHONE.viewport };

for (const [device, options] of Object.entries(DEVICES)) {
  await scoped(async (t) => {
    const cluster = await startCluster(t, { nodes: 3 });
    const browser = await startBrowser(t, { ...options, permissions: ["notifications"] });
    if (language) await useLanguage(browser, language);
    const page = await browser.open("about:blank");
    const link = await seed(cluster, page);
    let count = 0;
    await tour(cluster, link, page, async (name) => {
      const number = String(++count).padStart(2, "0");
      await page.mouse.move(0, 0);
      const shoot = (file) => page.screenshot({ path: join(directory, `${file}.png`), animations: "disabled" });
      for (const [size, viewport] of Object.entries(options === PHONE ? SIZES : { [device]: page.viewportSize() })) {
        await page.setViewportSize(viewport);
        for (const theme of size === "landscape" ? ["dark"] : ["light", "dark"]) {
          await page.evaluate((theme) => (document.documentElement.dataset.theme = theme), theme);
          await shoot(`${size}-${theme}-${number}-${name}`);
        }
      }
    });
  });
}
