// The reports that `raftsim what-if --html` writes: of a check-up, and of a question about Nomad.

import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { before, test } from "node:test";
import { pathToFileURL } from "node:url";
import { checkAccess, checkWidth, folder, Looks, raftsim, withPage } from "./support.mjs";

const urlOf = file => pathToFileURL(join(folder, file)).href;
const Zone = "<img/src=x>", Long = "a-server-with-a-very-long-name-that-has-to-wrap.eu-central-1.compute.example";

before(async () => {
  await writeFile(join(folder, "cluster.txt"), `product nomad\nservers a b ${Long}\nzone ${Zone} a b\nzone west ${Long}\n`);
  const checked = await raftsim("what-if", "cluster.txt", "--check-up", "--seeds", "1..3", "--html", "check-up.html");
  assert.equal(checked.code, 1, checked.output);
  const asked = await raftsim("what-if", "cluster.txt", "--kill", "2", "--seeds", "1..3", "--html", "question.html");
  assert.equal(asked.code, 0, asked.output);
});

for (const [name, look] of Object.entries(Looks)) {
  for (const [file, verdict] of [["check-up.html", /^The cluster fails 1 of 8/], ["question.html", /^Lost/]]) {
    test(`${file} is shown without errors, requests or accessibility problems: ${name}`, () =>
      withPage(urlOf(file), look, async page => {
        assert.match(await page.locator(".verdict").first().textContent(), verdict);
        await checkAccess(page);
        await checkWidth(page);
      }));
  }
}

test("A row leads to its story, and a name stays text", () => withPage(urlOf("check-up.html"), Looks.light, async page => {
  await page.getByRole("link", { name: `Zone ${Zone} is lost` }).click();
  assert.match(await page.locator(":target").textContent(), /a and b are killed/);
  assert.equal(await page.locator("img").count(), 0);
}));

test("The picture has a lane for each server, and shows when writes stop", () =>
  withPage(urlOf("question.html"), Looks.light, async page => {
    assert.deepEqual(await page.locator(".lanes b[title]").allTextContents(), ["writes", "health", "a", "b", Long]);
    assert.match(await page.locator(".lanes .stop").first().getAttribute("title"), /^10s to 3m0s: stopped/);
    assert.equal(await page.locator(".lanes div .off").count(), 2);
  }));
