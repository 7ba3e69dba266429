// What is happening, in two sentences. They follow from what is broken, not from what the nodes say: those notice a second later.

import { arrives, isAlone, isNarrow, isSlow, newestLeader, talk, way } from './frame.js';

const BEHIND_US = 300_000;
const PATIENCE_US = 1_500_000; // of who asks for votes, at least: main.py
const list = (nodes) => nodes.map(({ node }) => node).join(' and ');

export function headline(frame) {
  const up = frame.nodes.filter(({ state }) => state === 'up');
  const friends = ({ node }) => up.filter((other) => other.node !== node && talk(frame, other.node, node));
  const able = up.filter((node) => 2 * (1 + friends(node).length) > frame.nodes.length);
  if (!able.length) return ['There is no quorum, so writes have stopped.', 'Electing a leader needs a majority of the nodes.'];
  const leader = newestLeader(able) ?? frame.nodes.find(({ node }) => node === frame.through);
  if (leader && !able.includes(leader)) {
    return [`Node ${leader.node}, the leader, ${trouble(frame, leader)}.`, 'The other nodes elect a new leader within a few seconds.'];
  }
  if (leader?.role !== 'leader') {
    const inTime = (one) => friends(one).filter((other) => trip(frame, one.node, other.node) < PATIENCE_US);
    return able.some((node) => 2 * (1 + inTime(node).length) > frame.nodes.length)
      ? ['The nodes are electing a leader.', 'A candidate needs votes from a majority.']
      : ['The links are too slow to elect a leader.', 'Each election times out before the votes arrive.'];
  }
  const room = [leader, ...friends(leader)].filter(({ disk }) => disk !== 'full');
  if (2 * room.length <= frame.nodes.length) return ['Too many disks are full for writes.', 'A write needs free space on a majority of the nodes. Reads continue.'];
  const others = up.filter((node) => node !== leader);
  return newsOfLeader(frame, leader) ?? newsOfFollowers(frame, leader, others) ?? newsBetween(frame, leader, others)
    ?? [`Node ${leader.node} leads and increments a counter.`, 'Click a link to cut it, drag it to add latency, or click a node to read from it.'];
}

const trip = (frame, a, b) => way(frame, a, b).delay + way(frame, b, a).delay;

function newsOfLeader(frame, { node, disk, clock }) {
  const name = `Node ${node}, the leader,`;
  if (isSlow(frame, node)) return [`${name} has slow links.`, 'A follower that misses its heartbeats starts an election.'];
  if (isNarrow(frame, node)) return [`${name} has narrow links.`, 'Writes and heartbeats queue up once they need more bandwidth than the links have.'];
  if (disk === 'full') return [`${name} has a full disk.`, 'It transfers leadership to a node with free space.'];
  if (disk === 'slow') return [`${name} has a slow disk.`, 'Every write waits for that disk. Leadership moves if another node is much faster.'];
  if (clock === 'fast') return [`${name} has a clock that runs too fast.`, 'Its timeouts expire early, so it may step down.'];
  return null;
}

function trouble(frame, { node, state }) {
  if (state !== 'up') return `is ${state}`;
  return isAlone(frame, node) ? 'is cut off' : 'has lost its majority';
}

function newsOfFollowers(frame, leader, others) {
  const goOn = `Writes continue on node ${leader.node}.`;
  const deaf = others.filter(({ node }) => !arrives(frame, leader.node, node));
  if (deaf.length > 1) return [`Nodes ${list(deaf)} cannot hear the leader.`, `${goOn} Which reads can they still serve?`];
  if (deaf.length) {
    const [{ node, value }] = deaf, stuck = value === null ? '' : ` Its counter stays at ${value}.`;
    return isAlone(frame, node) ? [`Node ${node} is cut off.${stuck}`, `${goOn} Which reads can node ${node} still serve?`]
      : [`Node ${node} cannot hear the leader.${stuck}`, 'Other nodes may reach it, but only the leader replicates writes.'];
  }
  const mute = others.find(({ node }) => !arrives(frame, node, leader.node));
  if (mute) return [`Node ${mute.node} hears the leader, but cannot reply.`, 'It still replicates, but cannot certify that its data is fresh. Try a read.'];
  const slow = others.find(({ node }) => way(frame, leader.node, node).delay > BEHIND_US);
  if (slow) return [`Node ${slow.node} receives delayed data.`, 'Its link is slow. Messages keep arriving, but each one is already old.'];
  const delayed = others.find(({ node }) => [way(frame, leader.node, node), way(frame, node, leader.node)].some(({ state }) => state === 'slow'));
  if (delayed) return [`The link between node ${delayed.node} and the leader is slow.`, 'The longer round trip delays strong reads and raises the certified age of the data.'];
  const narrow = others.find(({ node }) => [way(frame, leader.node, node), way(frame, node, leader.node)].some(({ state }) => state === 'narrow'));
  if (narrow) return [`The link between node ${narrow.node} and the leader is narrow.`, 'Nothing is lost, but messages queue up while the link is full. Try a read.'];
  const off = frame.nodes.filter(({ state }) => state !== 'up');
  if (off.length > 1) return [`Nodes ${list(off)} are offline. Writes continue.`, 'A majority of the nodes is enough.'];
  if (off.length) return [`Node ${off[0].node} is ${off[0].state}. Writes continue.`, 'A majority of the nodes is enough.'];
  const starting = others.find(({ role }) => !role);
  if (starting?.disk === 'full') return [`Node ${starting.node} needs free disk space to start.`, 'Writes continue, because a majority is enough.'];
  if (starting) return [`Node ${starting.node} is starting.`, 'It catches up before it serves reads.'];
  return newsOfMachines(others);
}

/** What does not matter now: followers hardly need each other. */
function newsBetween(frame, leader, others) {
  const pairs = others.flatMap(({ node: a }) => others.filter(({ node: b }) => b !== a).map(({ node: b }) => [a, b]));
  const [a, b] = pairs.find((pair) => way(frame, ...pair).state !== 'ok') ?? [];
  if (!a) return null;
  const lost = way(frame, a, b).state;
  return [way(frame, b, a).state === 'ok' ? `The link from node ${a} to node ${b} is ${lost}.` : `The link between nodes ${a} and ${b} is ${lost}.`,
    `This has no effect while both replicate from node ${leader.node}, the leader.`];
}

function newsOfMachines(others) {
  const ailing = others.find(({ disk, clock }) => disk !== 'ok' || clock !== 'ok');
  if (!ailing) return null;
  const { node, disk, clock } = ailing;
  if (clock === 'fast') return [`Node ${node} has a clock that runs too fast.`, 'It overestimates staleness, so it may reject more reads. Its guarantees still hold.'];
  return [disk === 'full' ? `Node ${node} has a full disk.` : `Node ${node} has a slow disk, and falls behind.`,
    'Writes continue as before, because a majority of the disks is enough.'];
}
