// Reads the PO files, so that a test can name things in English and find them in the language of its browser.

import { readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";

import { TARGET } from "./process.js";

const CATALOGUES = join(import.meta.dirname, "../../../client-fltk/po");

/** The tags of the languages that come with the client. */
export const BUNDLED = readdirSync(CATALOGUES)
  .filter((name) => name.endsWith(".po"))
  .map((name) => name.slice(0, -".po".length).replace("_", "-"));

const PLACEHOLDER = /\{\w+\}/;
const ISOLATES = "[\u2066-\u2069]*";

/** The entries of the language that each browser context shows. A context without any is in English. */
const shown = new WeakMap();

/** The path of a language's PO file. `cargo xtask web --test` generates those of "en-XA" and "ar-XB". */
export function poPath(tag) {
  return BUNDLED.includes(tag) ? join(CATALOGUES, `${tag.replace("-", "_")}.po`) : join(TARGET, "po", `${tag}.po`);
}

/** The entries of a language. The first is its header. */
export function readCatalogue(tag) {
  const source = readFileSync(poPath(tag), "utf8").replaceAll('"\n"', "");
  return source.split("\n\n").map((block) => {
    const values = (keyword) => [...block.matchAll(new RegExp(`^${keyword} (".*")$`, "gm"))].map(([, text]) => JSON.parse(text));
    return { context: values("msgctxt")[0] ?? "", english: values("msgid(?:_plural)?"), forms: values("msgstr\\S*") };
  });
}

/** The translation of one text, with its placeholders. */
export function translation(tag, english, context = "") {
  const entry = readCatalogue(tag).find((it) => it.context === context && it.english[0] === english);
  if (!entry?.forms[0]) throw new Error(`${tag} has no translation of "${english}"`);
  return entry.forms[0];
}

/** Tells `named` and `containing` that the pages of a browser are in this language from now on. */
export function expectLanguage(browser, tag) {
  shown.set(browser.context, readCatalogue(tag).filter(({ forms }) => forms[0]));
}

/** Makes a browser start in a language, as if the user had chosen it earlier. */
export async function useLanguage(browser, tag) {
  const file = BUNDLED.includes(tag) ? undefined : readFileSync(poPath(tag), "utf8");
  const choose = ({ tag, file }) => {
    if (!location.protocol.startsWith("http") || localStorage.getItem("language")) return;
    localStorage.setItem("language", file ? "file" : tag);
    if (file) localStorage.setItem("translation-file", file);
  };
  await browser.context.addInitScript(choose, { tag, file });
  expectLanguage(browser, tag);
}

const entriesOf = (scope) => shown.get((scope.page?.() ?? scope).context());

const escape = (text) => text.replace(/[.*+?^${}()|[\]\\/]/g, "\\$&").replace(/\s/g, "\\s").replace(/['"]/g, ".");

/** The source of a regular expression for a template. `fill` returns the source for a placeholder. */
function pattern(template, fill) {
  const pieces = template.split(/(\{\w+\})/);
  return pieces.map((piece) => (PLACEHOLDER.test(piece) ? fill(piece.slice(1, -1)) : escape(piece))).join("");
}

/** The sources of regular expressions for what an entry makes of `english`, if that is an instance of it. */
function instances(entry, english) {
  return entry.english.flatMap((template) => {
    const match = english.match(new RegExp(`^${pattern(template, () => "(.+)")}$`));
    const placeholders = [...template.matchAll(/\{(\w+)\}/g)].map(([, name]) => name);
    // A right-to-left language has invisible characters around each value.
    const fill = (name) => `${ISOLATES}${escape(match[placeholders.indexOf(name) + 1] ?? "1")}${ISOLATES}`;
    return match ? entry.forms.map((form) => pattern(form, fill)) : [];
  });
}

/**
 * What to look for in place of a whole English text, in a page or a locator. A name such as "Sam Okafor" finds itself.
 *
 * With `exact: false`, it also finds a text that goes on, such as a tab with a badge.
 */
export function named(scope, english, { exact = true } = {}) {
  const entries = entriesOf(scope);
  if (!entries) return english;
  const couldMatch = (entry) => entry.english.some((it) => it === english || (PLACEHOLDER.test(it) && english.startsWith(it.split("{")[0])));
  const sources = [escape(english), ...entries.filter(couldMatch).flatMap((entry) => instances(entry, english))];
  return new RegExp(`^(?:${sources.join("|")})${exact ? "$" : "(?:\\s|$)"}`);
}

/** What to look for in place of any English text that contains `fragment`. */
export function containing(scope, fragment) {
  const entries = entriesOf(scope);
  if (!entries) return fragment;
  const matching = entries.filter(({ english }) => english.some((it) => it.includes(fragment)));
  const sources = matching.flatMap(({ forms }) => forms.map((form) => pattern(form, () => ".+")));
  return new RegExp([escape(fragment), ...sources].join("|"));
}
