// The charts of throughput and latency, and their controls.
import {drawChart} from "./chart.js";
import {button, byId, el, patch} from "./dom.js";
import {capitalize, duration, nodeList, rate} from "./format.js";
import {mean, p99, perSecond, stageMean} from "./history.js";

export const STAGE_COLOURS = {gateway: "warn", memory: "bad", serve: "grey", global: "brown",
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
    id, title, unit: "mean", format: duration, stacked: true, empty: `No ${id} in this period`,
    series: Object.entries(STAGE_COLOURS).filter(([stage]) => stage !== "serve").map(([stage, colour]) =>
      series(stage, colour, (parts) => stageMean(parts, (sample) => sample[id], stage))),
  });
  return [
    {id: "throughput", title: "Throughput by read level", unit: "requests per second", format: rate, stacked: true, empty: "No requests in this period",
      series: REQUEST_TYPES.map(({name, colour, summaryOf}) => series(name, colour, (parts) => perSecond(parts, (sample) => summaryOf(sample)?.count)))},
    {id: "latency", title: "Latency by read level", unit: `${label}, logarithmic scale`, format: duration, logarithmic: true, empty: "No requests in this period",
      series: REQUEST_TYPES.map(({name, colour, summaryOf}) => series(name, colour, (parts) => latency(parts, summaryOf)))},
    byStage("writes", "Write latency by stage"),
    byStage("reads", "Read latency by stage"),
    // A timeout is also counted in `refused`.
    {id: "errors", title: "Errors", unit: "attempts per second, including redirects", format: rate, empty: "No errors in this period",
      series: [series("all errors", "warn", (parts) => perSecond(parts, (sample) => sample.refused)),
        series("timeouts", "bad", (parts) => perSecond(parts, (sample) => sample.late))]},
    {id: "fsync", title: "Log fsync latency by node", unit: label, format: duration, empty: "No fsyncs in this period",
      series: members.map(({id}, i) => series(`node ${id}`, NODE_COLOURS[i % NODE_COLOURS.length],
        (parts) => latency(parts.filter((part) => part.id === id), (sample) => sample.syncs)))},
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
  const selected = members.filter(({id}) => view.node === "all" || view.node === String(id));
  const missing = selected.filter((member) => !member.seconds).map(({id}) => id);
  patch(byId("gaps"), missing.length > 0 && `${capitalize(nodeList(missing))} returned no statistics, so the charts may be incomplete.`);
  const time = timeRange(now, view.minutes);
  const charts = defineCharts(history.intervals(selected.map(({id}) => id), time.start, time.step, time.count), members, view.statistic);
  const width = () => byId("throughput")?.clientWidth || 600;
  const draw = (pixels) => {
    patch(byId("charts"), charts.map((chart) => drawChart(chart, time, view.cursor, pixels)));
    return pixels;
  };
  if (draw(width()) !== width()) draw(width());  // the first drawing creates the layout
}
