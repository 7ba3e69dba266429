// What the page says of a node and its answers. The headline: headline.js.

import { LEVELS, answers, isWaiting, nodeOf } from './frame.js';

const BEHIND_US = 300_000;
const nameOf = (level, boundUs) => level === 'bounded' ? `bounded read (at most ${boundUs / 1e6} s old)` : `${level} read`;

/** Times are rounded so that the words stay true, and do not change ten times a second. */
const atMost = (us) => `${[.1, .2, .5, 1].find((s) => us <= s * 1e6) ?? Math.ceil(us / 1e6)} s`;
const atLeast = (us) => `${us < 1e6 ? Math.floor(us / 1e5) / 10 : Math.floor(us / 1e6)} s`;
const exactly = (us) => us < 1e5 ? `${Math.ceil(us / 1e3)} ms` : `${(us / 1e6).toFixed(1)} s`;

/** Beside the node in the picture. */
export function caption({ node, state, role, term, leader, disk, clock, age_us: age }) {
  if (state !== 'up') return `node ${node} is ${state}`;
  if (!role && disk !== 'full') return `node ${node} is starting`;
  if (clock === 'fast') return `node ${node}: clock too fast`;
  if (disk !== 'ok') return `node ${node}: disk ${disk}`;
  if (age > 1e6 && role !== 'leader') return `node ${node}: data up to ${atMost(age)} old`;
  return `node ${node} ${role === 'leader' ? `leads, term ${term}` : leader ? 'follows' : 'has no leader'}`;
}

export function does({ node, state, role, term, leader }) {
  const name = `Node ${node}`;
  if (state !== 'up') return `${name} is ${state}.`;
  if (!role) return `${name} is starting.`;
  return role === 'leader' ? `${name} is the leader in term ${term}.` : leader ? `${name} follows node ${leader} in term ${term}.` : `${name} has no leader.`;
}

/** The read levels that a node serves. */
export function serving(frame, id) {
  const levels = LEVELS.filter((level) => answers(frame, nodeOf(frame, id), level));
  return `Node ${id} serves ${new Intl.ListFormat('en-GB').format(levels) || 'no'} reads.`;
}

/** An answer to the visitor's question: the value or a rejection, and why. `seen`: the newest number on the page. */
export function answer(frame, node, read, seen) {
  if (node.state !== 'up') return ['no reply', `Node ${node.node} is ${node.state}.`];
  if (!read) return ['no reply', 'The node is starting.'];
  if (read.type !== 'ok') return ['rejected', rejection(read, seen > node.value ? seen : null)];
  if (isWaiting(frame, read)) return ['…', read.level === 'strong' ? 'Waiting for a majority.' : 'Waiting for the node.'];
  return [read.result ?? 'no value', promise(read)];
}

function promise({ level, certificate: { age_us: age }, measured_us: measured }) {
  if (level === 'strong') return 'Confirmed by a majority as the latest.';
  if (level === 'session') return 'Includes everything you have seen.';
  const proved = age === undefined ? 'Staleness unknown.' : `Certified: at most ${atMost(age)} old.`;
  return measured > BEHIND_US ? `${proved} Measured: at least ${atLeast(measured)}.` : proved;
}

function rejection({ level, error: { code, age_us: age } }, seen = null) {
  if (code === 'NO_LEADER') return 'A strong read needs a leader.';
  if (['NO_QUORUM', 'DEADLINE', 'LEADER_CHANGED'].includes(code)) return 'No majority confirmed it in time.';
  if (code === 'STALE') return age ? `Its data may be up to ${atMost(age)} old.` : 'It cannot certify the age of its data yet.';
  if (code !== 'NOT_CAUGHT_UP') return `The node returned ${code}.`;
  if (level !== 'session') return 'The node is still catching up.';
  return seen === null ? 'The node is behind your session.' : `The node is behind: you have already seen ${seen}.`;
}

const WRITE_ERRORS = { NOT_LEADER: 'is not the leader', NO_LEADER: 'has no leader', DISK_FULL: 'reports a full disk' };

/** The outcome of a write. */
export function wrote({ f, type, node, key, value, result, error, redirected_by: follower }) {
  const route = follower ? ` Node ${follower} redirected the write to node ${node}, its leader.` : '';
  if (type === 'ok') return `Committed: ${f === 'add' ? `the counter reached ${result}` : `${key} = ${value}`}.${route}`;
  if (type === 'info') return `Outcome unknown: the write was not acknowledged, but may still commit.${route}`;
  return `Not executed: node ${node} ${error ? WRITE_ERRORS[error.code] ?? `returned ${error.code}` : 'does not answer'}.${route}`;
}

/** What a read of one's own key brought; nothing, if there was no answer. */
export function told(node, read) {
  if (!read) return `Node ${node} does not answer.`;
  return read.type === 'ok' ? `Node ${node} has ${read.result ?? 'no value'}. ${promise(read)}` : `Node ${node} rejected the read. ${rejection(read)}`;
}

/** The two operations that prove it. */
export function brokenPromise({ checker, sentence, ops: [read, other] }) {
  if (read.f !== 'read' || !other) return ['A guarantee was violated.', sentence];
  const known = other.f === 'read' ? `node ${other.node} had returned ${other.result}` : `${other.result} was written`;
  const claim = read.certificate.age_us === undefined ? '' : ` The node certified the value as at most ${exactly(read.certificate.age_us)} old.`;
  const what = checker === 'certificates' ? 'The read met its level, but its certificate was wrong.' : `This ${nameOf(read.level, read.max_age_us)} violated its guarantee.`;
  return [`Node ${read.node} answered ${read.result ?? 'with no value'}, but ${known} ${exactly(read.invoked - other.returned)} before.`,
    `${what}${claim} See operations #${read.op} and #${other.op} in the saved report.`];
}

export const excerpt = (begin) => (
  `This replay starts at ${Math.floor(begin / 1e6)} s of the session. Earlier faults and violations are only in the report.`);

/** `had`: the last bug, which explains what was false. */
export function verdict({ checked, false: wrong, unjudged }, bug, had) {
  const totals = `${checked.toLocaleString('en')} operations checked, ${wrong ? wrong.toLocaleString('en') : 'no'} violation${wrong === 1 ? '' : 's'}`;
  const all = unjudged ? `${totals}, but others could not be checked: ${unjudged}` : totals;
  if (bug) return `${all}. Injected bug: ${bug}`;
  return wrong && had ? `${all}. Earlier injected bug: ${had}` : all;
}
