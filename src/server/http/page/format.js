// Numbers with their units. An unknown value is shown as a dash.

const digits = (value) => value.toLocaleString("en", value < 100 ? {maximumSignificantDigits: 2} : {maximumFractionDigits: 0});

export const sum = (items, valueOf) => items.reduce((total, item) => total + (valueOf(item) || 0), 0);
export const count = (value) => value == null ? "–" : value.toLocaleString("en");
export const plural = (value, one, many = `${one}s`) => `${count(value)} ${value === 1 ? one : many}`;
export const rate = (value) => value == null ? "–" : `${digits(value)}/s`;
export const atLeast = (format, value, incomplete) => (incomplete && value != null ? "≥ " : "") + format(value);
export const clock = (ms) => new Date(ms).toLocaleTimeString("en-GB");
export const capitalize = (text) => text.charAt(0).toUpperCase() + text.slice(1);
export const nodeList = (ids) => `${ids.length === 1 ? "node" : "nodes"} ${new Intl.ListFormat("en-GB").format(ids.map(String))}`;

const TIME_UNITS = [[86400e6, "d"], [3600e6, "h"], [60e6, "min"], [1e6, "s"], [1e3, "ms"], [0, "µs"]];

export function duration(us) {
  if (us == null) return "–";
  const [size, unit] = TIME_UNITS.find(([least]) => Math.abs(us) >= least * (least > 1e6 ? 2 : 1));
  return `${digits(us / (size || 1))} ${unit}`;
}

export function bytes(value) {
  if (value == null) return "–";
  const power = Math.min(Math.floor(Math.log2(Math.max(value, 1)) / 10), 5);
  return `${digits(value / 1024 ** power)} ${["B", "KiB", "MiB", "GiB", "TiB", "PiB"][power]}`;
}
