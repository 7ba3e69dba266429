// The console's entry point. It polls /cluster on the node that served the page, and handles input. Reading order:
//
//   summary.js, members.js, charts.js, requests.js   the sections of the page
//   source.js                                        fetches the overview
//   history.js                                       the samples behind the charts
//   chart.js, dom.js, format.js                      drawing and formatting
import {intervalAt} from "./chart.js";
import {showCharts, timeRange} from "./charts.js";
import {byId, patch} from "./dom.js";
import {clock} from "./format.js";
import {History} from "./history.js";
import {showMembers} from "./members.js";
import {showRequests} from "./requests.js";
import {fetchOverview} from "./source.js";
import {healthOf, showSummary} from "./summary.js";

const POLL_MS = 2000;
const TOGGLES = new Set(["member", "request", "rows"]);

// The user's choices. A button sets the field that its action names.
const view = {node: "all", statistic: "p99", minutes: "5", member: null, request: null, rows: null, cursor: null, paused: false};
const history = new History();
let overview = null;
let failure = "";
let overdue = false;  // the next overview is late

function showHealth() {
  const [tone, text] = failure ? ["bad", failure] : healthOf(overview, overdue);
  byId("health").className = tone;
  patch(byId("health"), text);
  document.body.classList.toggle("stale", Boolean(failure));
  if (!overview) return;
  const {role, leader} = overview.members.find(({id}) => id === overview.node) ?? {};
  const position = role === "leader" ? role : leader ? `follower of node ${leader}` : "no leader known";
  document.title = `${tone === "bad" ? "⚠ " : ""}node ${overview.node}, ${position} · Quorate`;
  patch(byId("source"), `As seen from node ${overview.node} at ${clock(overview.at_ms)}`, view.paused && ", paused", failure && ", out of date");
}

function render() {
  if (overview || failure) showHealth();
  if (!overview) return;
  const focused = document.activeElement?.id;
  if (!overview.members.some(({id}) => String(id) === view.node)) view.node = "all";
  document.querySelector("main").hidden = false;
  byId("charts-section").hidden = byId("requests-section").hidden = !overview.requests;
  showSummary(overview, history);
  showMembers(overview, history, view);
  if (overview.requests) {
    showCharts(overview, history, view);
    showRequests(overview, view);
  }
  if (focused) byId(focused)?.focus({preventScroll: true});  // its row may have moved
}

function showOverdue(reason) {
  if (view.paused) return;
  overdue = true;
  failure = reason ?? failure;
  render();
}

// A paused or hidden page sends no requests.
async function poll(needsHistory) {
  try {
    if (view.paused || document.hidden) return;
    const result = await fetchOverview(needsHistory ? "cluster/history" : "cluster", showOverdue);
    if (view.paused) return;
    overdue = false;
    failure = typeof result === "string" ? result : "";
    if (!failure) {
      overview = result;
      needsHistory = !history.add(overview);
    }
    render();
  } finally {
    setTimeout(poll, POLL_MS, needsHistory);
  }
}

// Moves the cursor of all charts. `choose` maps the number of intervals to an index, or to null for the present.
function moveCursor(choose) {
  const {count} = timeRange(overview.at_ms, view.minutes), index = choose(count);
  const cursor = index == null ? null : Math.min(Math.max(index, 0), count - 1);
  if (cursor === view.cursor) return;
  view.cursor = cursor;
  showCharts(overview, history, view);
}

document.addEventListener("click", ({target}) => {
  const {action, value} = target.closest("button")?.dataset ?? {};
  if (!action) return;
  if (action === "pause") byId("pause").setAttribute("aria-pressed", view.paused = !view.paused);
  else view[action] = TOGGLES.has(action) && view[action] === value ? null : value;
  view.cursor = null;
  render();
});
for (const type of ["pointermove", "pointerdown"]) {
  byId("charts").addEventListener(type, ({target, clientX}) => {
    const box = target.closest(".chart")?.getBoundingClientRect();
    moveCursor((count) => box && intervalAt(clientX - box.left, box.width, count));
  });
}
byId("charts").addEventListener("pointerleave", ({pointerType}) => pointerType === "mouse" && moveCursor(() => null));
byId("charts").addEventListener("focusout", () => moveCursor(() => null));
byId("charts").addEventListener("keydown", (event) => {
  const step = {ArrowLeft: -1, ArrowRight: 1, Home: -Infinity, End: Infinity}[event.key];
  if (event.key === "Escape") moveCursor(() => null);
  if (!step) return;
  event.preventDefault();
  moveCursor((count) => (view.cursor ?? count - 1) + step);
});
byId("filter").addEventListener("input", render);
addEventListener("resize", render);
poll(true);
