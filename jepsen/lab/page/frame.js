// What the page asks of a frame: the state of everything at one moment, as the server sends it ten times a second.

export const LEVELS = ['strong', 'bounded', 'session', 'eventual'];
const FRESH_US = 400_000; // who has said nothing for longer is still asking others

export const newest = ({ nodes }) => Math.max(...nodes.map(({ value }) => value));
/** The node that claims leadership in the highest term. A deposed leader can still claim it in an earlier one. */
export const newestLeader = (nodes) => nodes.filter(({ role }) => role === 'leader').sort((one, other) => other.term - one.term)[0];
export const nodeOf = (frame, id) => frame.nodes[id - 1];

/** What `from` sends to `to`: ok, cut, slow or narrow, and how much later it arrives. */
export function way(frame, from, to) {
  const [, , state, delay] = frame.links.find((link) => link[0] === from && link[1] === to);
  return { state, delay };
}

export const arrives = (frame, from, to) => way(frame, from, to).state !== 'cut';
export const talk = (frame, a, b) => arrives(frame, a, b) && arrives(frame, b, a);
const allWays = (frame, id, state) => frame.links.every(([a, b, now]) => a !== id && b !== id || now === state);
export const isAlone = (frame, id) => allWays(frame, id, 'cut');
export const isSlow = (frame, id) => allWays(frame, id, 'slow');
export const isNarrow = (frame, id) => allWays(frame, id, 'narrow');

/** Whether anything is broken on purpose. */
export const isHurt = ({ links, nodes }) => (
  links.some(([, , state]) => state !== 'ok') || nodes.some(({ state, disk, clock }) => state !== 'up' || disk !== 'ok' || clock !== 'ok'));

/** The frame with the read that caused a violation. A frame samples only the latest read of each level, so it can miss that read, and
 * hold an earlier or later one with another result. */
export function withViolation(frame, { ops: [read, missed] }) {
  if (read.f !== 'read') return frame;
  const measured = { ...read, measured_us: missed?.returned ? read.invoked - missed.returned : 0 };
  const nodes = frame.nodes.map((node) => node.node !== read.node ? node : {
    ...node, state: 'up', value: read.result, reads: [...node.reads.filter(({ level }) => level !== read.level), measured],
  });
  return { ...frame, nodes, at: Math.min(frame.at, read.returned), bound_us: read.max_age_us ?? frame.bound_us };
}

export const readOf = (node, level) => node.reads.find((read) => read.level === level);
export const isWaiting = (frame, read) => frame.at - read.returned > FRESH_US;

/** Whether the node answers that level now. */
export function answers(frame, node, level) {
  const read = readOf(node, level);
  return read?.type === 'ok' && !isWaiting(frame, read);
}
