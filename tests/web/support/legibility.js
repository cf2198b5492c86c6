// Finds what a translation gets wrong on a page: English that bypasses the catalogue, and text that does not fit.

import { readFileSync } from "node:fs";
import { join } from "node:path";

const wordsOf = (text) => text.match(/[\p{L}\p{N}]+/gu) ?? [];

/** The source of `seed` has every name and message of the tour's cluster. */
const SEED = readFileSync(join(import.meta.dirname, "tour.js"), "utf8").split("/** Locator of the button")[0];

/** What the tour types and attaches, and names that no language translates. */
const UNTRANSLATED = [
  "What do you think? From the ridge :mou. Sure, it is in the second drawer. IMG.jpg stations.csv",
  "English Deutsch maschinelle traduction automatique",
  "Samira kB MB GB TB ALT Chrome Linux",
].join(" ");

/** Texts that are not prose: the code of an emoji, a command, a path and a link. */
const LITERAL = /^(:\w+:$|sudo |\/var\/|http:)/;

const DATA_WORDS = new Set(wordsOf(`${SEED.replaceAll("\\n", " ")} ${UNTRANSLATED}`));

/** Elements whose text is English on purpose: originals, the names of languages, and Unicode's names of emoji. */
const ENGLISH_ON_PURPOSE = "[lang=en], .language-selector, .emoji-grid button, .completion .detail";

/** The texts and labels of a page in the accented language that have a word in plain ASCII, other than the tour's data. */
export async function plainWords(page) {
  const texts = await page.evaluate((excluded) => {
    const elements = [...document.body.querySelectorAll("*")].filter((it) => it.checkVisibility() && !it.closest(excluded));
    return elements.flatMap((element) => [
      ...["aria-label", "aria-valuetext", "title", "placeholder", "alt"].map((name) => element.getAttribute(name) ?? ""),
      ...[...element.childNodes].filter((node) => node.nodeType === Node.TEXT_NODE).map((node) => node.data),
    ]);
  }, ENGLISH_ON_PURPOSE);
  const isEnglish = (word) => /^[A-Za-z]{2,}$/.test(word) && !DATA_WORDS.has(word);
  const english = texts.filter((text) => !LITERAL.test(text) && wordsOf(text).some(isEnglish));
  return english.map((text) => `"${text}" is in English`);
}

/** The buttons of a page whose label is cut off, and the elements that scroll sideways or reach beyond the window. */
export function layoutFaults(page) {
  return page.evaluate(() => {
    const visible = (selector) => [...document.querySelectorAll(selector)].filter((it) => it.checkVisibility() && !it.closest(".sr-only"));
    const overflows = (element) => element.scrollWidth > element.clientWidth + 1 && element.clientWidth > 0;
    const isOutside = (element) => {
      const { left, right } = element.getBoundingClientRect();
      return left < -1 || right > document.documentElement.clientWidth + 1;
    };
    const describe = (element) => `${element.localName}.${element.className} "${element.textContent.slice(0, 40)}"`;
    const labels = visible(".button, .tabs button, [role=menuitem], [role=menuitem] span, button.row, label, .banner p, .panel h2");
    const containers = visible("html, .app, .scroll, .centred, .header, .footer, dialog");
    return [
      ...labels.filter((it) => overflows(it) || isOutside(it)).map((it) => `${describe(it)} is cut off`),
      ...containers.filter(overflows).map((it) => `${describe(it)} overflows`),
    ];
  });
}
