// The requests for variables. Each throws an Error with one line of text if the server cannot answer it.

import { ask, isUnavailable } from "./feed.js";

let root = "";

/** Sets where the API of variables is, relative to the page. */
export const setRoot = path => root = path;

// A server redirects a path with an empty part to another path.
const urlOf = path => `${root}var/${path.replace(/(?<=^|\/)\//g, "%2F")}`;

async function send(method, url, { body, signal, expected, needs }) {
  const reply = await ask(method, url, body, signal);
  if (!reply.ok && reply.status !== expected) {
    const text = reply.text.replace(/^RPC Error:: \d+,/, "").trim().split("\n")[0];
    const message = reply.status === 403 && needs ? `${text}: this needs the permission ${needs} for the path.` : text;
    throw Object.assign(new Error(message), { isTransient: isUnavailable(reply) });
  }
  return reply;
}

/** One page of variables without their items, and the token of the next page; null if there is none. */
export async function list(prefix, token, size, { isStale, signal }) {
  const query = new URLSearchParams({ prefix, per_page: size, next_token: token, ...isStale ? { stale: "" } : {} });
  const reply = await send("GET", `${root}vars?${query}`, { signal });
  return { variables: JSON.parse(reply.text), next: reply.headers.get("X-Nomad-NextToken") };
}

/** What the token may do with a path, and whether it may create any variable. */
export const rightsOf = async (path, { signal }) =>
  JSON.parse((await send("GET", `rights?${new URLSearchParams({ path })}`, { signal })).text);

/** The variable; null if there is none. Its items are fetched only if the token may read them, and `known` is outdated. */
export async function read(path, known, mayRead, options) {
  const [listed] = (await list(path, "", 1, options)).variables;
  if (listed?.Path !== path || !mayRead) {
    return listed?.Path === path ? listed : null;
  }
  if (known?.Items && known.ModifyIndex === listed.ModifyIndex && known.ModifyTime === listed.ModifyTime) {
    return { ...listed, Items: known.Items };
  }
  const reply = await send("GET", urlOf(path) + (options.isStale ? "?stale" : ""), { signal: options.signal, expected: 404 });
  return reply.ok ? { Items: {}, ...JSON.parse(reply.text) } : null;
}

/**
 * Writes the items, or deletes the variable if there are none, but only if its ModifyIndex is `index`. Returns the `refusal` if
 * that was not done: "locked" or "changed". `variable` is its new state; it is missing if a lock has kept it as it was.
 */
export async function change(path, index, items) {
  const reply = await send(items ? "PUT" : "DELETE", `${urlOf(path)}?cas=${index}`,
    { body: items ? JSON.stringify({ Items: items }) : undefined, expected: 409,
      needs: items ? "variables:write" : "variables:destroy" });
  const shown = reply.text ? JSON.parse(reply.text) : null;
  if (reply.ok) {
    return { variable: shown };
  }

  // As in Nomad, the reply for a locked variable is the same as for one that does not exist.
  const variable = shown.ModifyIndex > 0 ? shown : await read(path, null, false, {});
  return variable?.ModifyIndex === index ? { refusal: "locked" } : { refusal: "changed", variable };
}
