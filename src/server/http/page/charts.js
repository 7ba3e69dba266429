// The charts of throughput and latency, and their controls.
import {drawChart} from "./chart.js";
import {button, byId, el, patch} from "./dom.js";
import {duration, nodeList, rate} from "./format.js";
import {mean, p99, perSecond, stageMean} from "./history.js";

export const STAGE_COLOURS = {stall: "yellow", gateway: "warn", memory: "bad", serve: "grey", global: "brown",
  queue: "olive", sync: "orange", quorum: "blue", confirm: "purple", apply: "teal", read: "pink", reply: "grey"};
const NODE_COLOURS = ["blue", "orange", "teal", "purple", "pink", "olive", "grey"];
const STEP_MS = {1: 2000, 5: 5000, 10: 10000};  // by the minutes shown
const SAMPLE_DELAY_MS = 1200;  // after this long, every member has a sample in an interval

const readLevel = (level, colour) => ({name: `${level} reads`, colour, summaryOf: (sample) => sample.read_levels?.[level]});
const REQUEST_TYPES = [
  {name: "writes", colour: "orange", summaryOf: (sample) => sample.writes},
  readLevel("strong", "blue"), readLevel("bounded", "teal"), readLevel("session", "purple"), readLevel("eventual", "pink"),
  readLevel("as-of", "olive"), readLevel("strong-local", "brown"),
];

export function timeRange(now, minutes) {
  const step = STEP_MS[minutes], count = minutes * 60000 / step;
  return {start: (Math.floor((now - SAMPLE_DELAY_MS) / step) + 1 - count) * step, step, count};
}

function defineCharts(intervals, members, statistic) {
  const series = (name, colour, valueOf) => ({name, colour, values: intervals.map(valueOf)});
  const latency = statistic === "p99" ? p99 : mean, label = statistic === "p99" ? "highest p99" : "mean";
  const byStage = (id, title) => ({
    id, title, unit: "mean", format: duration, stacked: true, subject: id,
    series: Object.entries(STAGE_COLOURS).filter(([stage]) => stage !== "serve").map(([stage, colour]) =>
      series(stage, colour, (interval) => stageMean(interval, (sample) => sample[id], stage))),
  });
  return [
    {id: "throughput", title: "Throughput by read level", unit: "requests per second", format: rate, stacked: true, additive: true, subject: "requests",
      series: REQUEST_TYPES.map(({name, colour, summaryOf}) => series(name, colour, (interval) => perSecond(interval, (sample) => summaryOf(sample)?.count)))},
    {id: "latency", title: "Latency by read level", unit: `${label}, logarithmic scale`, format: duration, logarithmic: true, subject: "requests",
      series: REQUEST_TYPES.map(({name, colour, summaryOf}) => series(name, colour, (interval) => latency(interval, summaryOf)))},
    byStage("writes", "Write latency by stage"),
    byStage("reads", "Read latency by stage"),
    // A timeout is also counted in `refused`.
    {id: "errors", title: "Errors", unit: "attempts per second, including redirects", format: rate, additive: true, subject: "errors",
      series: [series("all errors", "warn", (interval) => perSecond(interval, (sample) => sample.refused)),
        series("timeouts", "bad", (interval) => perSecond(interval, (sample) => sample.late))]},
    {id: "fsync", title: "Log fsync latency by node", unit: label, format: duration, subject: "fsyncs",
      series: members.map(({id}, i) => series(`node ${id}`, NODE_COLOURS[i % NODE_COLOURS.length],
        ({parts}) => latency({parts: parts.filter((part) => part.id === id)}, (sample) => sample.syncs)))},
  ];
}

function showControls(members, view) {
  const group = (label, action, choices) => el("div", {role: "group", "aria-label": label},
    choices.map(([value, text]) => button(action, value, {"aria-pressed": view[action] === String(value)}, text)));
  patch(byId("controls"),
    group("Nodes", "node", [["all", "All nodes"], ...members.map(({id}) => [id, `Node ${id}`])]),
    group("Latency statistic", "statistic", [["mean", "Mean"], ["p99", "p99"]]),
    group("Period", "minutes", Object.keys(STEP_MS).map((minutes) => [minutes, `${minutes} min`])));
}

export function showCharts({members, at_ms: now}, history, view) {
  showControls(members, view);
  const range = timeRange(now, view.minutes);
  const intervals = history.intervals(view.node === "all" ? null : Number(view.node), range.start, range.step, range.count);
  const time = {...range, missing: intervals.map(({missing}) => missing)};
  const incomplete = [...new Set(time.missing.flat())].sort((a, b) => a - b);
  patch(byId("gaps"), incomplete.length > 0 &&
    `The shaded periods lack statistics of ${nodeList(incomplete)}. A node has none from before its last start, or while it does not respond.`);
  const charts = defineCharts(intervals, members, view.statistic);
  const width = () => byId("throughput")?.clientWidth || 600;
  const draw = (pixels) => {
    patch(byId("charts"), charts.map((chart) => drawChart(chart, time, view.cursor, pixels)));
    return pixels;
  };
  if (draw(width()) !== width()) draw(width());  // the first drawing creates the layout
}
