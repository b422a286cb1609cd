// The builds that the live page shows.

import { test } from "node:test";
import { checkWidth, Looks, until, withCluster, withPage } from "./support.mjs";

test("The table shows each server's CodeVersion", () => withCluster(3, async servers => {
  for (const look of Object.values(Looks)) {
    await withPage(`${servers[0].url}/ui/`, look, async page => {
      const cells = page.getByRole("cell").getByText("CodeVersion 2", { exact: true }).filter({ visible: true });
      await until(async () => await cells.count() === 3);
      await checkWidth(page);
    });
  }
}));
