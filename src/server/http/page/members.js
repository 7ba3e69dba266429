// The table of members.
import {keyCount, keyCountAge, memoryBudget} from "./capacity.js";
import {badge, bar, button, byId, el, patch, tableRows} from "./dom.js";
import {bytes, capitalize, count, duration, plural, rate, sum} from "./format.js";
import {perSecond} from "./history.js";

const RECENT_CONTACT_MS = 750;  // three pings
const OLD_DATA_MS = 2000;

// The field is missing while the node knows no configuration with this member.
export const isVoter = (member) => (member.member ?? "voter") === "voter";

// True if the member's client port does not respond, although other members hear from it.
export function isRunningElsewhere({id, reachable}, members) {
  return !reachable && members.some(({links, peers}) => peers?.some((peer) => peer.id === id && peer.connected) &&
    links?.some((link) => link.id === id && (link.heard_ms ?? Infinity) < RECENT_CONTACT_MS));
}

export function stateOf(member) {
  if (!member.reachable) return {tone: "bad", text: "Unreachable", reason: member.error};
  if (member.disk_stuck) return {tone: "bad", text: "Disk stalled"};
  if (member.disk_full) return {tone: "bad", text: "Disk full", reason: member.disk_full_reason};
  if (member.member === "none") return {tone: "warn", text: "Not a member"};
  if (!member.ready) return {tone: "warn", text: "Not ready", reason: member.not_ready_reason};
  if (member.database_full) return {tone: "warn", text: "Database full"};
  if (member.frozen) return {tone: "warn", text: "Frozen"};
  if (member.age_ms > OLD_DATA_MS) return {tone: "warn", text: "Stale"};
  return {tone: "good", text: "Ready"};
}

function diskCell(member) {
  const used = member.database_bytes + member.log_bytes;
  return [`${bytes(used)} used, ${bytes(member.disk_free_bytes)} free`,
    bar([[member.disk_full ? "bad" : "blue", Math.max(used / (used + member.disk_free_bytes) || 0, .02)]])];
}

function columns(overview, history, view) {
  const ifReachable = (cell) => (member) => member.reachable ? cell(member) : null;
  const hasLeader = overview.members.some(({role}) => role === "leader");  // otherwise the commit index is unknown
  const load = (member) => perSecond(history.recent(member.id, overview.at_ms), (sample) => sample.writes.count + sample.reads.count);
  return [
    {name: "Node", style: "wide", cell: (member) => [
      button("member", member.id, {"aria-expanded": view.member === String(member.id)}, `Node ${member.id}`),
      el("small", {class: "name"}, [member.address, member.id === overview.node && "this node"].filter(Boolean).join(", "))]},
    {name: "State", cell: (member) => badge(stateOf(member).tone, stateOf(member).text)},
    {name: "Role", cell: (member) => [member.role === "leader" ? el("b", {}, "Leader") : capitalize(member.role ?? "unknown"),
      el("small", {}, member.member ?? "voter")]},
    {name: "Zone", cell: (member) => member.zone},
    {name: "Lag", style: "number", help: "Committed log entries that the node has not applied",
      cell: ifReachable((member) => hasLeader ? plural(member.lag, "entry", "entries") : "unknown")},
    {name: "Data age", style: "number", help: "The staleness bound of the node's local data",
      cell: ifReachable((member) => member.age_ms == null ? "unknown"
        : el("span", {class: member.age_ms > OLD_DATA_MS ? "toned warn" : null}, duration(member.age_ms * 1000)))},
    {name: "Disk", style: "wide", help: "The size of the database and log, and the free space", cell: ifReachable(diskCell)},
    {name: "Requests", style: "number", help: "Reads and writes in the last ten seconds", cell: ifReachable((member) => rate(load(member)))},
    {name: "Uptime", style: "number", cell: ifReachable((member) => duration(member.uptime_ms * 1000))},
    {name: "Version", cell: (member) => member.version},
  ];
}

function busiest(samples, field) {
  const counts = new Map();
  for (const {[field]: top} of samples) {
    if (top?.count) counts.set(top.name, (counts.get(top.name) ?? 0) + top.count);
  }
  const [name, most] = [...counts].sort((a, b) => b[1] - a[1])[0] ?? [];
  return most && [el("code", {class: "name"}, name || "(no name)"),
    `, about ${Math.round(100 * most / sum(samples, (sample) => sample[field]?.of))}% of requests`];
}

function describeLink(link) {
  if (link.heard_ms == null) return "no contact yet";
  const silence = link.heard_ms > RECENT_CONTACT_MS ? `last contact ${duration(link.heard_ms * 1000)} ago, ` : "";
  return `${silence}round trip ${duration(link.round_trip_us)}, ${count(link.lost_pings)} of ${count(link.pings)} pings lost, ` +
    `clock offset ${duration(link.clock_us)}`;
}

function details(member, members) {
  const recent = member.seconds?.slice(-10) ?? [], {snapshot} = member;
  const facts = [
    ["Problem", stateOf(member).reason ?? member.error],
    ["Peer address", members.flatMap(({peers}) => peers ?? []).find(({id}) => id === member.id)?.address],
    ...(member.reachable ? [
      ["Raft", `term ${count(member.term)}, commit index ${count(member.commit)}, applied ${count(member.applied)}`],
      ["Storage", `database ${bytes(member.database_bytes)}` + (member.max_database_bytes ? ` of at most ${bytes(member.max_database_bytes)}` : "") +
        `, log ${bytes(member.log_bytes)}`],
      ["Keys", member.keys && `${keyCount(member.keys)}, ${keyCountAge(member.keys)}`],
      ["Memory", member.memory && `${bytes(member.memory.bytes)}, ${memoryBudget(member.memory)}`],
      ["Clients", `${plural(member.connections, "connection")}, ${plural(member.sessions, "session")} in the cluster`],
      ["Leader priority", member.leader_priority && member.leader_priority + (member.priority_suspended_ms ? " (suspended)" : "")],
      ["Snapshot", snapshot && `${bytes(snapshot.received_bytes)} of ${bytes(snapshot.total_bytes)} received from node ${snapshot.from}`],
      ["Busiest client", busiest(recent, "client")],
      ["Busiest key", busiest(recent, "key")],
      ...(member.links ?? []).map((link) => [`Link to node ${link.id}`, describeLink(link)]),
    ] : []),
  ];
  return el("dl", {class: "facts"}, facts.map(([name, value]) => value && el("div", {}, el("dt", {}, name), el("dd", {}, value))));
}

export function showMembers(overview, history, view) {
  patch(byId("members"), tableRows(columns(overview, history, view), overview.members,
    (member) => view.member === String(member.id) ? details(member, overview.members) : null));
}
