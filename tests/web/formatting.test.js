// What readers see of a message (docs/user/messages.md#format-text).

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { PHONE, composer, logIn, look, messages, openConversation, startBrowser, startCluster, waitFor } from "./harness.js";
import { panel } from "./support/tour.js";

const CASES = readFileSync(new URL("../../wire/markup/src/format/cases.jsonl", import.meta.url), "utf8");

/** Left edge on the screen of the first occurrence of each character in an element. */
function leftEdges(element, characters) {
  return [...characters].map((character) => {
    const [nodes, range] = [document.createTreeWalker(element, NodeFilter.SHOW_TEXT), new Range()];
    while (nodes.nextNode() && !nodes.currentNode.data.includes(character));
    range.setStart(nodes.currentNode, nodes.currentNode.data.indexOf(character));
    range.setEnd(nodes.currentNode, range.startOffset + 1);
    return Math.round([...range.getClientRects()].find(({ width }) => width > 0).left);
  });
}

test("readers see what was typed", async (t) => {
  const cluster = await startCluster(t);
  const [ann, bob] = [await cluster.user("ann"), await cluster.user("bob")];
  const conversation = await bob.createRoom("lab", [ann]);
  const page = await (await startBrowser(t)).open(cluster.url);
  await logIn(page, "ann");
  await openConversation(page, "lab");
  let previous;
  const nextText = async () => {
    const text = messages(page).locator(".text").last();
    await waitFor("the next message", async () => (await text.textContent()) !== previous);
    previous = await text.textContent();
    return text;
  };
  const receive = (text) => bob.write("send", { conversation, text, mentions: [ann.id] }).then(nextText);

  await t.test("only marks are removed", async () => {
    const tags = { bold: "b", italic: "i", struck: "s", code: "code", links: "a" };
    for (const { typed, shown, ...styles } of CASES.trim().split("\n").map((line) => JSON.parse(line))) {
      const text = await receive(typed);
      assert.equal((await text.innerText()).replace("Copy\n", ""), shown);
      for (const [style, tag] of Object.entries(tags)) {
        assert.deepEqual(await text.locator(tag).allTextContents(), styles[style] ?? [], `${style} in ${typed}`);
      }
    }
    assert.equal(await page.getByRole("link", { name: "www.example.org" }).getAttribute("href"), "https://www.example.org");
  });

  await t.test("the first line keeps its indentation when it is sent", async () => {
    await composer(page).fill("\n  port: 80\n  tls: on\n");
    await composer(page).press("Enter");
    assert.equal(await (await nextText()).textContent(), "  port: 80\n  tls: on");
  });

  await t.test("each paragraph has its own direction, and code and mentions are isolated", async () => {
    for (const [typed, fromLeft] of [
      ["مرحبا\n```\nls -la /tmp;\n```", "lp;"],
      ["مرحبا\nls -la /tmp;", "lp;"],
      ["مرحبا `ls -la /tmp;` @ann!", "!@nlp;م"],
      ["hello\n@ann مرحبا!", "!م@n"],
      ["مرحبا\n> yes?\n\n- no!", "y?"],
    ]) {
      const edges = await (await receive(typed)).evaluate(leftEdges, fromLeft);
      assert.deepEqual(edges, [...edges].sort((a, b) => a - b), typed);
    }
  });

  await t.test("a list has a hanging indent, and the columns of a table are aligned", async () => {
    const text = await receive(`1. A ${"B".repeat(200)}\n\n| n | C |\n|-|-|\n| 10000 | D |`);
    const [a, b, c, d] = await text.evaluate(leftEdges, "ABCD");
    assert.deepEqual([a, c], [b, d]);
  });

  await t.test("no text takes many times longer to show than ordinary lines", async () => {
    const devtools = await page.context().newCDPSession(page);
    // CPU time, unlike elapsed time, does not depend on the load of the machine.
    await devtools.send("Performance.enable", { timeDomain: "threadTicks" });
    const used = async () => (await devtools.send("Performance.getMetrics")).metrics.find(({ name }) => name === "TaskDuration").value;
    const cost = async (typed) => {
      const before = await used();
      const text = await receive(typed);
      assert.ok((await text.textContent()).length < 2000, "a shortened message has only its beginning in the page");
      await messages(page).last().getByRole("button", { name: "Show more" }).click();
      await waitFor("the whole text", async () => (previous = await text.textContent()).endsWith("."));
      const seconds = (await used()) - before;
      await page.getByRole("log").press("End");
      return seconds;
    };
    const ordinary = await cost("a b\n".repeat(16_000) + ".");
    for (const typed of ["- ".repeat(16_000) + "a\n".repeat(16_000), "\u0301\u0316".repeat(16_000), "ب".repeat(32_000)]) {
      const ratio = (await cost(`${typed}.`)) / ordinary;
      t.diagnostic(`${ratio.toFixed(1)} times`);
      assert.ok(ratio < 4, `${ratio} times as long for ${typed.slice(0, 4)}`);
    }
    await waitFor("long messages to leave the page", async () => (await messages(page).count()) <= 4);
  });

  await t.test("search finds what the bubble shows, typed on any keyboard", async () => {
    await receive("the **cold** room has the کتاب");
    await page.keyboard.press("Control+f");
    const search = await panel(page, "Search here");
    await search.getByLabel("Words to find").fill("“cold room” كتاب");
    await search.getByText("the cold room has the کتاب").waitFor();
  });
});

const select = (field, start, end) => field.evaluate((it, range) => it.setSelectionRange(...range), [start, end]);

/** Copies HTML as a user would: a page shows it, and the browser writes the clipboard. */
async function copyFromPage(browser, html) {
  const source = await browser.context.newPage();
  await source.setContent(html);
  await source.keyboard.press("Control+a");
  await source.keyboard.press("Control+c");
  await source.close();
}

test("writers format with keys, the bar and the clipboard", async (t) => {
  const cluster = await startCluster(t);
  const ann = await cluster.user("ann");
  const bob = await cluster.user("bob");
  const conversation = await bob.createRoom("lab", [ann]);
  await bob.write("send", { conversation, text: "When does the freezer get its new seal?" });
  const open = async (browser) => {
    const page = await browser.open(cluster.url);
    await logIn(page, "ann");
    await openConversation(page, "lab");
    return page;
  };
  const browser = await startBrowser(t);
  const page = await open(browser);
  const field = composer(page);

  await t.test("keys toggle a style, and undo takes back one step", async () => {
    await field.pressSequentially("é 👍 big dog");
    await select(field, 5, 9);
    await page.keyboard.press("Control+b");
    await page.keyboard.press("Control+Shift+X");
    assert.equal(await field.inputValue(), "é 👍 ~~**big**~~ dog");
    await page.keyboard.press("Control+z");
    assert.equal(await field.inputValue(), "é 👍 **big** dog");
    await page.keyboard.press("Control+z");
    assert.equal(await field.inputValue(), "é 👍 big dog");
  });

  await t.test("keys begin and end a style while typing", async () => {
    await field.fill("");
    for (const [key, word] of [["Control+i", "run"], ["Control+Shift+M", "ls"]]) {
      await page.keyboard.press(key);
      await page.keyboard.type(word);
      await page.keyboard.press(key);
      await page.keyboard.type(" ");
    }
    assert.equal(await field.inputValue(), "*run* `ls` ");
  });

  await t.test("a paste keeps what the plain text lacks", async () => {
    await copyFromPage(
      browser,
      `<h2>Results</h2><p>About 10<sup>3</sup> <em>live</em> cells, see <a href="https://example.org/a">the log</a>.</p>
      <ol start="3"><li>Thaw</li><li>Count</li></ol>
      <table><tr><td>Day</td><td>Cells</td></tr><tr><td>1</td><td>40</td></tr></table>`,
    );
    await field.fill("");
    await field.pressSequentially("FYI ");
    await field.press("Control+v");
    const paragraphs = [
      "FYI **Results**",
      "About 10³ *live* cells, see [the log](https://example.org/a).",
      "3. Thaw\n4. Count",
      "| Day | Cells |\n| --- | --- |\n| 1 | 40 |",
    ];
    assert.equal(await field.inputValue(), paragraphs.join("\n\n"));
    await field.press("Control+z");
    assert.equal(await field.inputValue(), "FYI ");
    await field.press("Control+Shift+V");
    assert.match(await field.inputValue(), /^FYI Results\n+About 103 live cells/);
  });

  for (const [name, device] of [["desktop", page], ["phone", await open(await startBrowser(t, PHONE))]]) {
    await t.test(`the bar appears on a selection, on a ${name}`, async () => {
      const bar = device.getByRole("toolbar", { name: "Formatting" });
      await composer(device).fill("On Friday at noon");
      await bar.waitFor({ state: "hidden" });
      await select(composer(device), 3, 9);
      await bar.getByRole("button", { name: "Bold" }).click();
      assert.equal(await composer(device).inputValue(), "On **Friday** at noon");
      await look(device, `formatting-bar-${name}`);
      await device.keyboard.press("End");
      await bar.waitFor({ state: "hidden" });
    });
  }
});
