// Texts for numbers, times and names. Pure functions.

const Units = [["day", 86_400], ["h", 3_600], ["min", 60], ["s", 1]];

/** A span of milliseconds, rounded for reading: 34 s, 4 min, 1 h 5 min, 3 days. */
export function spanText(milliseconds) {
  const seconds = Math.max(0, Math.round(milliseconds / 1_000));
  const [unit, size] = Units.find(([, least]) => seconds >= least) ?? ["s", 1];
  const whole = Math.floor(seconds / size);
  if (unit === "day") {
    return whole === 1 ? "1 day" : `${whole} days`;
  }
  const minutes = Math.floor((seconds - whole * size) / 60);
  return unit === "h" && minutes > 0 ? `${whole} h ${minutes} min` : `${whole} ${unit}`;
}

/** The time of day, with the date if it is not today's. */
export function clockText(time, now) {
  const at = new Date(time), clock = at.toLocaleTimeString([], { hourCycle: "h23" });
  return at.toDateString() === new Date(now).toDateString() ? clock : `${at.toLocaleDateString()} ${clock}`;
}

export const count = (number, one, many = `${one}s`) => `${number === 0 ? "no" : number} ${number === 1 ? one : many}`;

/** s1, s2 and s3 */
export const listText = (names, last = "and") =>
  names.length < 2 ? names.join("") : `${names.slice(0, -1).join(", ")} ${last} ${names.at(-1)}`;

const NamesMax = 8;

/** The same, but a long list ends with "and 20 more". */
export const shortListText = names =>
  listText(names.length > NamesMax ? [...names.slice(0, NamesMax - 1), `${names.length - NamesMax + 1} more`] : names);

/** s2 comes before s10. */
export const compareNames = new Intl.Collator("en", { numeric: true }).compare;

/** The shortest and the longest of some spans of milliseconds: 4 s, 4 to 6 s, 50 s to 2 min. */
export function spansText(spans) {
  const least = spanText(Math.min(...spans)), most = spanText(Math.max(...spans));
  return least === most ? most : `${least} to ${most}`.replace(/^(\d+) (\w+)( to \d+ \2)$/, "$1$3");
}

/** A number with two or more significant digits: 0.25, 1.5, 12, 1,200. */
export const numberText = number =>
  number.toLocaleString("en", number < 10 ? { maximumSignificantDigits: 2 } : { maximumFractionDigits: 0 });

/** The items in lists with equal keys, in the order of their first items. */
export function groupsOf(items, keyOf) {
  const groups = new Map();
  items.forEach(item => groups.set(keyOf(item), [...groups.get(keyOf(item)) ?? [], item]));
  return [...groups.values()];
}

/** A text from autopilot without the region, which all names share. */
export const plainText = (text, region) => text.replaceAll(`.${region}`, "");

/** Says what the token may not do, and which permissions it lacks for that. */
export const lacksText = (action, ...permissions) =>
  `This token may not ${action}: that needs the permission${permissions.length > 1 ? "s" : ""} ${listText(permissions)}.`;

/** Says why the page's server carries out no action; empty if it does. */
export const obstacleText = ({ Obstacle }) => Obstacle && `${Obstacle}, so use the page of another server to change the cluster.`;

/** The same for a change that needs a leader. */
export const whyNoChange = now => obstacleText(now) || (now.Leader ? "" : "Nothing can be changed while there is no leader.");

const Nanoseconds = { ns: 1, us: 1e3, µs: 1e3, μs: 1e3, ms: 1e6, s: 1e9, m: 60e9, h: 3_600e9 };

/** The exact length of a valid duration as Go writes it; null if it has a fraction of a nanosecond. */
export function nanosecondsOf(text) {
  const parts = [...text.matchAll(/(?=[\d.])(\d*)\.?(\d*)([^\d.]+)/g)].map(([, whole, fraction, unit]) =>
    [BigInt(whole + fraction) * BigInt(Nanoseconds[unit]), 10n ** BigInt(fraction.length)]);
  return parts.some(([scaled, scale]) => scaled % scale !== 0n) ? null
    : parts.reduce((sum, [scaled, scale]) => sum + scaled / scale, 0n);
}

/** The length of a valid duration as Go writes it. */
export const millisecondsOf = text => Number(nanosecondsOf(text)) / 1e6;

/** What is wrong with a duration as Go writes it; empty if nothing is. */
export function whyNoDuration(text, mayBeZero) {
  if (text === "") {
    return "Enter a duration such as 200ms, 10s or 1m30s";
  }
  const isDuration = /^\+?((\d+\.?\d*|\.\d+)(ns|us|µs|μs|ms|s|m|h))+$/.test(text) || text === "0";
  if (!isDuration) {
    return `"${text}" is not a duration such as 200ms, 10s or 1m30s`;
  }
  const length = nanosecondsOf(text);
  if (length === null) {
    return `"${text}" is not a whole number of nanoseconds`;
  }
  if (length >= 2n ** 63n) {
    return `"${text}" is longer than 292 years`;
  }
  return mayBeZero || length > 0n ? "" : `"${text}" must be more than 0`;
}

/** What is wrong with a whole number; empty if nothing is. */
export function whyNoNumber(text) {
  if (text === "") {
    return "Enter a whole number, 0 or more";
  }
  const isNumber = /^\d{1,20}$/.test(text) && BigInt(text) < 2n ** 64n;
  return isNumber ? "" : `"${text}" is not a whole number, 0 or more`;
}

/** What is wrong with an address; empty if nothing is. */
export function whyNoAddress(text) {
  if (text === "") {
    return "Enter an address and port such as 10.0.0.4:4647";
  }
  const port = Number(/^(?:\[[\da-f:.]+\]|[^\s:/[\]]+):(\d{1,5})$/i.exec(text)?.[1] ?? 0);
  return port > 0 && port < 65_536 ? "" : `"${text}" is not an address and port such as 10.0.0.4:4647`;
}

/** What is wrong with the path of a new variable; empty if nothing is. */
export function whyNoPath(text) {
  if (text === "") {
    return "Enter a path such as app/db";
  }
  if (!/^[\w~/-]{1,128}$/.test(text)) {
    return `"${text}" is not a path of up to 128 letters, digits and characters from -_~/`;
  }
  return /^\/|\/\//.test(text) ? `"${text}" must not start with a slash or have two in a row` : "";
}
