// The top of the page: health, notices, key figures, findings, global prefixes and incidents.
import {keyCount, keyCountAge, memoryBudget, memoryShare} from "./capacity.js";
import {badge, byId, el, patch, withCode} from "./dom.js";
import {atLeast, bytes, capitalize, clock, duration, nodeList, plural, rate} from "./format.js";
import {mean, perSecond} from "./history.js";
import {isRunningElsewhere, isVoter, stateOf} from "./members.js";

const ids = (members) => members.map(({id}) => id);
const majorityOf = (voters) => Math.floor(voters.length / 2) + 1;

const HOW_TO_SIGN_IN = "Findings, charts and slow requests are hidden, because this node cannot confirm that you are an administrator. " +
  "To sign in, convert an administrator's client certificate with `openssl pkcs12 -export -in USER.crt -inkey USER.key -out USER.p12`, " +
  "import that file into the browser, and restart the browser. The console does not accept passwords.";

// Returns [tone, text]. The page never reports health that it could not check.
export function healthOf({members, findings, incidents}, overdue) {
  if (findings?.length) {
    const names = new Set(findings.map(({finding, nodes}) => finding + (nodes.length ? ` (${nodeList(nodes)})` : "")));
    return ["bad", `${plural(findings.length, "problem")} found: ${[...names].join(", ")}`];
  }
  const troubled = members.filter((member) => stateOf(member).tone !== "good");
  if (troubled.length) return ["warn", troubled.map((member) => `Node ${member.id}: ${stateOf(member).text.toLowerCase()}`).join(". ")];
  if (overdue) return ["warn", "The update is overdue, so the state of the cluster is unknown. This node or another member is slow to answer"];
  if (!findings) return ["unknown", "All members are ready. A diagnosis needs administrator permission"];
  const unchecked = members.filter((member) => !member.seconds);
  if (unchecked.length) return ["unknown", `No problems found, but ${nodeList(ids(unchecked))} returned no statistics`];
  return ["", "No problems found" + (incidents.length ? ` now. ${plural(incidents.length, "incident")} ended in the last ten minutes` : "")];
}

function notices({node, members, visibility}) {
  const voters = members.filter(isVoter), running = members.filter((member) => isRunningElsewhere(member, members));
  const reached = voters.filter((member) => member.reachable || running.includes(member));
  return [
    voters.length > 0 && reached.length < majorityOf(voters) && ["warn", `Node ${node} reaches only ${reached.length} of ${voters.length} voters. ` +
      "If it is cut off, the others may still be serving requests. Open the console of another node to compare."],
    running.length > 0 && ["warn", `Node ${node} cannot reach the client port of ${nodeList(ids(running))}, whose peer connections work. ` +
      "Findings about that port may apply to this node only. Check the firewall, `--advertise-client-addr` and `--http-api-route`."],
    members.some((member) => member.open_to_all) &&
      ["warn", `Other machines can read and change all data without TLS through ${nodeList(ids(members.filter((member) => member.open_to_all)))}.`],
    visibility === "status" && ["unknown", HOW_TO_SIGN_IN],
  ].filter(Boolean).map(([tone, text]) => el("p", {class: `notice ${tone}`}, withCode(text)));
}

const tile = (name, value, note, tone) => el("div", {class: "card"}, el("dt", {}, name), el("dd", {class: tone}, value, el("small", {}, note)));

function leaderTile(members) {
  const [newest] = members.filter((member) => member.leader).sort((a, b) => b.term - a.term);
  if (!newest) return tile("Leader", "None known", "writes need a leader", "bad");
  const leader = members.find(({id}) => id === newest.leader);
  const confirmed = leader?.role === "leader" && leader.ready;
  return tile("Leader", `Node ${newest.leader}`, `term ${newest.term}` + (confirmed ? "" : ", not confirmed"), confirmed ? null : "warn");
}

function toleranceTile(members) {
  const voters = members.filter(isVoter), needed = majorityOf(voters);
  const working = voters.filter((member) => (member.ready && !member.disk_full) || isRunningElsewhere(member, members)).length;
  const note = `${working} of ${plural(voters.length, "voter")} ready, ${needed} needed`;
  if (working < needed) return tile("Fault tolerance", "No quorum", note, "bad");
  return tile("Fault tolerance", plural(working - needed, "node"), note, working < voters.length ? "warn" : null);
}

function backupTile(reachable) {
  const {backup} = [...reachable].sort((a, b) => b.applied - a.applied)[0] ?? {};
  if (!backup) return null;
  const expected = backup.max_age_seconds ? `expected every ${duration(backup.max_age_seconds * 1e6)}` : "not monitored";
  return tile("Last backup", backup.time ? `${duration(Math.max(backup.age_seconds, 1) * 1e6)} ago` : "None",
    (backup.overdue ? "overdue, " : "") + expected, backup.overdue ? "bad" : null);
}

function keysTile(members) {
  const [newest] = members.map(({keys}) => keys).filter(Boolean).sort((a, b) => a.age_ms - b.age_ms);
  return newest ? tile("Keys", keyCount(newest), keyCountAge(newest)) : tile("Keys", "–", "not counted yet");
}

function memoryTile(members, findings) {
  const [fullest] = members.filter(({memory}) => memory).sort((a, b) => memoryShare(b.memory) - memoryShare(a.memory));
  return fullest && tile("Highest memory", bytes(fullest.memory.bytes), `${memoryBudget(fullest.memory)}, node ${fullest.id}`,
    findings.some(({finding}) => finding === "HIGH MEMORY") ? "warn" : null);
}

function tiles({members, at_ms: now, findings}, history) {
  const reachable = members.filter((member) => member.reachable), recent = history.recent(null, now);
  const load = (name, field) => {
    const latency = mean(recent, (sample) => sample[field]);
    const note = recent.missing.length ? `data missing from ${nodeList(recent.missing)}` : latency != null && `mean latency ${duration(latency)}`;
    return tile(`${name}, last 10 s`, atLeast(rate, perSecond(recent, (sample) => sample[field].count), recent.missing.length), note);
  };
  const zones = new Set(members.map(({zone}) => zone).filter(Boolean));
  return [
    tile("Members", `${reachable.length} of ${members.length}`, "responding" + (zones.size ? `, ${plural(zones.size, "zone")}` : ""),
      reachable.length < members.length ? "bad" : null),
    leaderTile(members),
    toleranceTile(members),
    findings && [load("Writes", "writes"), load("Reads", "reads"), keysTile(members), memoryTile(members, findings)],
    reachable.length > 0 && tile("Database size", bytes(Math.max(...reachable.map((member) => member.database_bytes))),
      `least free space ${bytes(Math.min(...reachable.map((member) => member.disk_free_bytes)))}`),
    backupTile(reachable),
  ];
}

function showEvents(id, events, describe) {
  byId(`${id}-section`).hidden = !events?.length;
  patch(byId(id), events?.map((event) => el("li", {}, describe(event))));
}

const escapeBytes = (bytes) => bytes.replace(/[^ -~]|\\/g, (c) => `\\x${c.charCodeAt(0).toString(16).padStart(2, "0")}`);

function prefixItem({prefix, prefix_base64: encoded}) {
  return el("li", {}, prefix === "" ? "All keys" : el("code", {class: "name"}, prefix ?? escapeBytes(atob(encoded))));
}

// Every viewer sees the wait, which is part of a node's status. The prefixes are as private as keys.
function showGlobalPrefixes({node, members, global, visibility}) {
  const status = members.find(({id}) => id === node)?.global;
  byId("global-section").hidden = !status;
  patch(byId("global-wait"), status && `writes wait ${duration(status.wait_us)}, ${status.open_notices} waiting now`);
  patch(byId("global"), global?.prefixes.map(prefixItem) ??
    el("li", {class: "dim"}, visibility === "status" ? "The prefixes are hidden" : "This node did not return its prefixes"));
}

export function showSummary(overview, history) {
  showGlobalPrefixes(overview);
  patch(byId("notices"), notices(overview));
  patch(byId("summary"), tiles(overview, history));
  showEvents("findings", overview.findings, (finding) => [badge("bad", finding.finding),
    el("div", {}, el("p", {}, capitalize(finding.what)), el("p", {class: "dim"}, el("b", {}, "Advice: "), withCode(finding.do)))]);
  showEvents("incidents", overview.incidents, (incident) => [badge("unknown", incident.incident),
    el("div", {}, el("p", {}, capitalize(incident.what)),
      el("small", {}, `Ended at ${clock(overview.at_ms - incident.ended_ms_ago)}, ${duration(Math.round(incident.ended_ms_ago / 1000) * 1e6 || 1e6)} ago`,
        incident.duration_ms > 0 && `, after ${incident.duration_at_least ? "at least " : ""}${duration(incident.duration_ms * 1000)}`))]);
}
