// Takes a screenshot of every page, on a phone and on a desktop, dark and light.
//
//     node tests/web/screenshots.js [DIRECTORY]
//
// The directory is target/screenshots by default. `phone-dark-*-room.png` and `desktop-dark-*-members.png` are the
// pictures in the README.

import { join } from "node:path";

import { PHONE, WEB_FILES, scoped, startBrowser, startCluster } from "./harness.js";
import { seed, tour } from "./support/tour.js";

const directory = process.argv[2] ?? join(WEB_FILES, "../screenshots");

for (const [device, options] of Object.entries({ phone: PHONE, desktop: {} })) {
  await scoped(async (t) => {
    const cluster = await startCluster(t, { nodes: 3 });
    const link = await seed(cluster);
    const page = await (await startBrowser(t, { ...options, permissions: ["notifications"] })).open("about:blank");
    let count = 0;
    await tour(cluster, link, page, async (name) => {
      const number = String(++count).padStart(2, "0");
      await page.mouse.move(0, 0);
      for (const theme of ["light", "dark"]) {
        await page.evaluate((theme) => (document.documentElement.dataset.theme = theme), theme);
        await page.screenshot({ path: join(directory, `${device}-${theme}-${number}-${name}.png`), animations: "disabled" });
      }
    });
  });
}
