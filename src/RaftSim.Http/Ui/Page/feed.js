// Reads what the server sends, for as long as the page is open. By fetch: an EventSource cannot send a token.

const TokenKey = "raftsim-token";
const SilenceMax = 8_000;
const ReadMax = 15_000;
const WriteMax = 60_000;
const PauseMin = 500;
const PauseMax = 5_000;
const HiddenPause = 10_000;

export const token = () => sessionStorage.getItem(TokenKey) ?? "";

export function setToken(secret) {
  if (secret) {
    sessionStorage.setItem(TokenKey, secret);
  } else {
    sessionStorage.removeItem(TokenKey);
  }
}

/**
 * Asks the API. Answers with whether it went well, and with the `text`, which is never empty for a failure. `json` is the value
 * of a reply in JSON.
 */
export async function ask(method, path, body, signal = AbortSignal.timeout(method === "GET" ? ReadMax : WriteMax)) {
  const headers = token() ? { "X-Nomad-Token": token() } : {};
  const doubt = method === "GET" ? "" : " The action may have succeeded: check before you retry.";
  try {
    const reply = await fetch(path, { method, headers, body, signal, cache: "no-store" });
    const { ok, status } = reply, type = reply.headers.get("Content-Type") ?? "", text = await reply.text();
    if (ok && (reply.redirected || type.startsWith("text/html"))) {
      // The API sends no pages, but a proxy sends its sign-in page with status 200.
      return { ok: false, status, text: "A proxy responded in place of the server. Reload this page." };
    }
    if (!ok && (text.trim() === "" || type.startsWith("text/html"))) {
      return { ok, status, text: `The server or a proxy responded with status ${status}.${status >= 500 ? doubt : ""}` };
    }
    const json = text && type.startsWith("application/json") ? JSON.parse(text) : undefined;
    return { ok, status, headers: reply.headers, text, json };
  } catch {
    return { ok: false, status: 0, text: `No response from this server.${doubt}` };
  }
}

/** Whether a request has failed because of the server or the cluster, and not because of what it asked for. */
export const isUnavailable = ({ status }) => status === 0 || status >= 500;

/** Waits until the server, and not only its proxy, responds to a request for this page. */
export async function untilServed() {
  while (isUnavailable(await ask("GET", "./"))) {
    await new Promise(resolve => setTimeout(resolve, PauseMin));
  }
}

/**
 * Calls `take` with each message, and `lost` when the connection is lost, with the text of an error and whether the server has
 * failed to check the token; then connects again. Ends when the server refuses, with its text. A page in the background only asks
 * now and then: a browser has six connections to a server for all of its tabs.
 */
export async function follow(take, lost) {
  for (let pause = PauseMin; ;) {
    const isHidden = document.hidden, turned = new AbortController();
    const turn = new Promise(resolve =>
      document.addEventListener("visibilitychange", resolve, { once: true, signal: turned.signal }));
    const { refusal, isLost, reason, isUnchecked } = await read(isHidden, turn, message => {
      pause = PauseMin;
      take(message);
    });
    if (refusal !== undefined) {
      turned.abort();
      return refusal;
    }
    if (document.hidden === isHidden) {
      if (isLost) {
        lost(reason, isUnchecked);
      }
      await Promise.race([turn, new Promise(resolve => setTimeout(resolve, isLost ? pause : HiddenPause))]);
      pause = Math.min(pause * 2, PauseMax);
    }
    turned.abort();
  }
}

// Once, or until the connection ends or the page is hidden.
async function read(isOnce, turn, take) {
  const silence = new AbortController(), wait = () => setTimeout(() => silence.abort(), SilenceMax);
  let timer = wait();
  turn.then(() => silence.abort());
  try {
    const headers = { Accept: isOnce ? "application/json" : "text/event-stream", ...token() ? { "X-Nomad-Token": token() } : {} };
    const reply = await fetch("state", { headers, signal: silence.signal, cache: "no-store" });
    if (reply.status === 401 || reply.status === 403) {
      return { refusal: await reply.text() };
    }
    if (reply.status === 500 || reply.status === 429) {
      return { isLost: true, reason: await reply.text(), isUnchecked: reply.headers.has("X-RaftSim-Token-Unchecked") };
    }
    if (reply.ok && isOnce) {
      take(await reply.json());
      return { isLost: false };
    }
    if (reply.ok) {
      const reader = reply.body.pipeThrough(new TextDecoderStream()).getReader();
      let rest = "";
      for (let part = await reader.read(); !part.done; part = await reader.read()) {
        clearTimeout(timer);
        timer = wait();
        const messages = (rest + part.value).split("\n\n");
        rest = messages.pop();
        messages.forEach(message => take(JSON.parse(message.slice("data: ".length))));
      }
    }
  } catch (error) {
    // A connection that ends is ordinary. Anything else is a mistake in this page, and the console should show it.
    if (!(error instanceof TypeError) && error.name !== "AbortError") {
      throw error;
    }
  } finally {
    clearTimeout(timer);
  }
  return { isLost: true };
}
