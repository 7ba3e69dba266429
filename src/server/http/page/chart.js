// Draws one time series chart with its axes and legend.
import {el} from "./dom.js";
import {atLeast, clock, nodeList, sum} from "./format.js";

const HEIGHT = 170, TOP = 10, BOTTOM = HEIGHT - 22, LEFT = 58, RIGHT = 6;
const MIN_LABEL_WIDTH = 70;

function linearAxis(highest) {
  const rough = (highest || 1) / 4, power = 10 ** Math.floor(Math.log10(rough));
  const step = power * [1, 2, 5, 10].find((factor) => factor * power >= rough);
  const steps = Math.ceil((highest || 1) / step);
  return {ticks: Array.from({length: steps + 1}, (_, i) => i * step), fraction: (value) => value / (steps * step)};
}

function logarithmicAxis(values) {
  const power = (value) => Math.log10(Math.max(value, 1));
  const low = Math.floor(power(Math.min(...values))), high = Math.max(Math.ceil(power(Math.max(...values))), low + 1);
  return {ticks: Array.from({length: high - low + 1}, (_, i) => 10 ** (low + i)), fraction: (value) => (power(value) - low) / (high - low)};
}

function timeAxis({start, step, count}, width) {
  const span = step * count, plot = width - LEFT - RIGHT;
  const every = [10e3, 20e3, 30e3, 60e3, 120e3].find((ms) => ms / span * plot >= MIN_LABEL_WIDTH) ?? 300e3;
  const marks = [];
  for (let at = Math.ceil(start / every) * every; at <= start + span; at += every) {
    const x = LEFT + (at - start) / span * plot, label = every < 60e3 ? clock(at) : clock(at).slice(0, 5);
    marks.push(el("path", {class: "grid", d: `M${x} ${BOTTOM}v5`}));
    if (x < width - 24) marks.push(el("text", {x, y: HEIGHT - 4, "text-anchor": "middle"}, label));
  }
  return marks;
}

function stackedBars(series, x, y) {
  const below = [];
  return series.map(({colour, values}) => el("path", {class: `area ${colour}`, d: values.map((value, i) => {
    if (!value) return "";
    const base = below[i] ?? 0;
    below[i] = base + value;
    return `M${x(i + .06)} ${y(base)}V${y(below[i])}H${x(i + .94)}V${y(base)}z`;
  }).join("")}));
}

// A value without neighbours is drawn as a dash.
function lines(series, x, y) {
  return series.map(({colour, values}) => el("path", {class: `line ${colour}`, d: values.map((value, i) =>
    value == null ? "" : values[i - 1] != null ? `L${x(i + .5)} ${y(value)}` : `M${x(i)} ${y(value)}H${x(values[i + 1] == null ? i + 1 : i + .5)}`).join("")}));
}

function shading({missing}, x) {
  return el("path", {class: "missing", d: missing.map((nodes, i) => nodes.length ? `M${x(i)} ${TOP}H${x(i + 1)}V${BOTTOM}H${x(i)}z` : "").join("")});
}

function legend(chart, series, time, index) {
  const missing = time.missing[index];
  return el("p", {id: `${chart.id}-said`, class: "legend"},
    el("span", {class: "dim"}, `At ${clock(time.start + index * time.step)}`),
    series.map(({name, colour, values}) => el("span", {class: `key ${colour}`}, `${name} `,
      el("b", {}, atLeast(chart.format, values[index], chart.additive && missing.length)))),
    missing.length > 0 && el("span", {class: "toned warn"}, `data missing from ${nodeList(missing)}`));
}

const describeEmpty = ({subject}, {missing}) => `No ${subject} in ${missing.some((nodes) => nodes.length) ? "the available statistics" : "this period"}`;

// The interval under a pointer that is `offset` pixels from the chart's left edge.
export const intervalAt = (offset, width, count) => Math.floor((offset - LEFT) / (width - LEFT - RIGHT) * count);

// `chart` is {id, title, unit, subject, format, stacked, logarithmic, additive, series: [{name, colour, values}]}. The values of an
// additive chart are sums over the nodes. `time` is {start, step, count, missing}, where `missing` has the nodes that lack
// statistics in each interval. `cursor` is the index of the selected interval, or null.
export function drawChart(chart, time, cursor, width) {
  const series = chart.series.filter(({values}) => values.some((value) => value > 0));
  const heights = chart.stacked ? Array.from({length: time.count}, (_, i) => sum(series, ({values}) => values[i]))
    : series.flatMap(({values}) => values.filter((value) => value != null));
  const axis = chart.logarithmic && series.length ? logarithmicAxis(heights) : linearAxis(Math.max(0, ...heights));
  const x = (i) => (LEFT + i / time.count * (width - LEFT - RIGHT)).toFixed(1);
  const y = (value) => (BOTTOM - axis.fraction(value) * (BOTTOM - TOP)).toFixed(1);
  const latest = Math.max(-1, ...series.map(({values}) => values.findLastIndex((value) => value != null)));
  const shown = cursor ?? (latest < 0 ? time.count - 1 : latest);
  return el("figure", {class: "card"},
    el("h3", {}, chart.title, " ", el("span", {}, chart.unit)),
    el("svg", {id: chart.id, class: "chart", tabindex: 0, role: "img", viewBox: `0 0 ${width} ${HEIGHT}`,
      "aria-label": `${chart.title}, ${chart.unit}`, "aria-describedby": `${chart.id}-said`},
    shading(time, x),
    (series.length ? axis.ticks : [0]).map((tick) => [
      el("path", {class: "grid", d: `M${LEFT} ${y(tick)}H${width - RIGHT}`}),
      el("text", {x: LEFT - 6, y: y(tick), dy: 4, "text-anchor": "end"}, tick ? chart.format(tick) : "0")]),
    timeAxis(time, width),
    (chart.stacked ? stackedBars : lines)(series, x, y),
    !series.length && el("text", {x: (LEFT + width) / 2, y: BOTTOM / 2, "text-anchor": "middle"}, describeEmpty(chart, time)),
    cursor != null && el("path", {class: "cursor", d: `M${x(cursor + .5)} ${TOP}V${BOTTOM}`})),
    legend(chart, series, time, shown));
}
