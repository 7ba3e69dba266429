// The table of slow, timed-out and rejected requests, with one row for each request id.
import {STAGE_COLOURS} from "./charts.js";
import {bar, button, byId, el, patch, tableRows} from "./dom.js";
import {clock, count, duration, plural, sum} from "./format.js";

const FIRST_ROWS = 10;

// Identifies a row across updates. A request may have no id.
const keyOf = (group) => group.request_id || `${group.nodes[0]}@${group.at_ms}`;
const stagesOf = (record) => Object.entries(record.stages_us ?? {}).filter(([stage]) => Object.hasOwn(STAGE_COLOURS, stage));
const name = (text) => text ? el("code", {class: "name"}, text) : null;
const shellWord = (text) => /^\w[\w.-]*$/.test(text) ? text : `-- '${text.replaceAll("'", "'\\''")}'`;

function stageBar(record) {
  const stages = stagesOf(record), total = sum(stages, ([, us]) => us) || 1;
  return bar(stages.map(([stage, us]) => [STAGE_COLOURS[stage], us / total]));
}

function causes(group) {
  const {behind} = group.slowest.behind ? group.slowest : group.records.findLast((record) => record.behind) ?? {};
  return [Object.keys(group.causes).map((cause) => Object.hasOwn(STAGE_COLOURS, cause)
    ? el("div", {class: `key ${STAGE_COLOURS[cause]}`}, cause === "stall" ? "node stall" : `slow ${cause}`) : el("div", {class: "toned warn"}, cause)),
  behind && el("small", {class: "name"}, `behind ${behind}`)];
}

function time(ms, now) {
  return now - ms < 12 * 3600e3 ? clock(ms) : `${new Date(ms).toLocaleDateString("sv")} ${clock(ms)}`;
}

function columnsOf(requests, now, view) {
  return [
    {name: "Request", style: "wide", cell: (group) =>
      button("request", keyOf(group), {"aria-expanded": view.request === keyOf(group)}, name(group.request_id || "(no id)"))},
    {name: "Last attempt", cell: (group) => time(group.at_ms, now)},
    {name: "Operation", cell: ({slowest}) => slowest.operation + (["commit", "none"].includes(slowest.consistency) ? "" : `, ${slowest.consistency}`)},
    {name: "Key", style: "wide", help: "The first 32 bytes", cell: ({slowest}) => name(slowest.key)},
    requests.some(({slowest}) => slowest.user) && {name: "User", cell: ({slowest}) => name(slowest.user)},
    {name: "Client", cell: ({slowest}) => name(slowest.client)},
    {name: "Nodes", cell: (group) => group.nodes.join(", ")},
    {name: "Attempts", style: "number", help: "Slow or failed attempts. A later one may have succeeded", cell: (group) => count(group.attempts)},
    {name: "Cause", style: "wide", cell: causes},
    {name: "Slowest attempt", cell: ({slowest}) => [duration(slowest.took_us), stageBar(slowest)]},
  ].filter(Boolean);
}

function details(group) {
  return [group.records.map((record) => [
    el("p", {}, el("b", {}, `Node ${record.node}`), `, ${plural(record.attempts ?? 1, "attempt")} `,
      record.first_at_ms ? `from ${clock(record.first_at_ms)} to ` : "at ", `${clock(record.at_ms)}, ${duration(record.took_us)}`,
      record.behind && [", behind ", el("span", {class: "name"}, record.behind)],
      record.error && [". ", el("span", {class: "toned warn"}, record.error.code), " ", el("span", {class: "name"}, record.error.message)]),
    el("p", {class: "legend"}, stagesOf(record).map(([stage, us]) => el("span", {class: `key ${STAGE_COLOURS[stage]}`}, `${stage} ${duration(us)}`)))]),
  group.request_id && el("p", {class: "dim"}, "Full trace: ", el("code", {}, `quorate trace ${shellWord(group.request_id)}`))];
}

// The text that the page shows for `content`, in lower case. Like the browser, it collapses white space.
function textOf(content) {
  return [...el("div", {}, content).childNodes].map((node) => node.textContent).join(" ").replace(/\s+/g, " ").trim().toLowerCase();
}

export function showRequests({requests, at_ms: now}, view) {
  const columns = columnsOf(requests, now, view), filter = textOf(byId("filter").value);
  const matches = requests.filter((group) => textOf(columns.map(({cell}) => cell(group))).includes(filter));
  const shown = matches.filter((group, i) => view.rows === "all" || i < FIRST_ROWS || view.request === keyOf(group));
  const none = requests.length ? "No request matches the filter." : "The responding members have recorded none.";
  patch(byId("requests"), shown.length ? tableRows(columns, shown, (group) => view.request === keyOf(group) ? details(group) : null)
    : el("tr", {}, el("td", {class: "dim", colspan: 1}, none)));
  patch(byId("more-requests"), matches.length > FIRST_ROWS &&
    button("rows", "all", {"aria-expanded": view.rows === "all"}, `All ${matches.length} recent requests`));
}
