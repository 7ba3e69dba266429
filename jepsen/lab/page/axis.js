// The timeline: rows for the faults, for the leader, and for each node and read level, with a bar while the node serves that level.

import { LEVELS, answers, newestLeader } from './frame.js';
import { Scope } from './scope.js';

const LEFT = 96, LANE = 17, MARK = 7; // pixels: the row labels' width, a fault's or leader's height, and a violation's radius
const LEADER = 2 * LANE, NODES = LEADER + LANE + 3; // the top of the leader's row, and of the first node's rows
const ROW = 10, BAR = 6, NODE = LEVELS.length * ROW + 5, SCALE = 14; // heights
const REACH = 16;                     // pixels from a mark at which it is still meant
const NOW = 48;                       // pixels at the end that belong to "now"
const TICKS = [1, 2, 5, 10, 20, 60];  // seconds from one to the next
const canvas = document.getElementById('axis'), pen = canvas.getContext('2d'), scope = new Scope();
let marks = [];                       // of broken promises, as they were drawn: {x, y, violation}

const opened = new WeakMap(); // of each frame, by node and level: found out once, for the axis may show thousands

function isOpen(frame, i, row) {
  if (!opened.has(frame)) opened.set(frame, frame.nodes.map((node) => LEVELS.map((level) => answers(frame, node, level))));
  return opened.get(frame)[i][row];
}

/** [from, to] of each stretch of frames for which it holds. */
function* stretches(frames, holds) {
  let from = null;
  for (const frame of frames) {
    if (holds(frame)) from ??= frame.at;
    else if (from !== null) { yield [from, frame.at]; from = null; }
  }
  if (from !== null) yield [from, frames.at(-1).at];
}

const toX = (at) => LEFT + (canvas.clientWidth - LEFT) * Math.min(1, Math.max(0, (at - scope.from) / scope.span));

export const timeAt = (x) => scope.from + (x - LEFT) / (canvas.clientWidth - LEFT) * scope.span;

/** The broken promise that is marked there, if one is. */
export function markAt(x, y) {
  const far = (mark) => Math.hypot(mark.x - x, mark.y - y);
  const nearest = marks.reduce((best, mark) => !best || far(mark) < far(best) ? mark : best, null);
  return nearest && far(nearest) < REACH ? nearest.violation : null;
}

export const widen = (at) => scope.widen(at);
export const isWide = () => scope.whole;

const bar = ([from, to], y, thick, fill) => { pen.fillStyle = fill; pen.fillRect(toX(from), y, toX(to) - toX(from), thick); };

function write(text, x, y, colour, align = 'left') {
  pen.fillStyle = colour;
  pen.textAlign = align;
  pen.fillText(text, x, y);
}

/** A disk with a cross: not by its colour alone. */
function mark([x, y], colour, paper) {
  pen.fillStyle = colour;
  pen.beginPath();
  pen.arc(x, y, MARK, 0, 7);
  pen.fill();
  pen.strokeStyle = paper;
  pen.lineWidth = 2;
  pen.beginPath();
  for (const way of [-1, 1]) {
    pen.moveTo(x - 3, y - 3 * way);
    pen.lineTo(x + 3, y + 3 * way);
  }
  pen.stroke();
}

/** From what was known to who did not know it. */
function join(from, to, colour) {
  pen.strokeStyle = colour;
  pen.lineWidth = 2;
  pen.beginPath();
  pen.moveTo(...from);
  pen.bezierCurveTo((from[0] + to[0]) / 2, from[1], (from[0] + to[0]) / 2, to[1], ...to);
  pen.stroke();
}

/** On a ground of its own, beside a mark: `side` is -1 for the left, 1 for the right. */
function tell(text, [x, y], side, colour) {
  const wide = pen.measureText(text).width + 8, beside = x + side * (MARK + 3) - (side < 0 ? wide : 0);
  const left = Math.min(Math.max(beside, LEFT), canvas.clientWidth - wide), top = y - (left === beside ? 9 : 26); // above, if it does not fit
  pen.fillStyle = colour('paper');
  pen.fillRect(left, top, wide, 18);
  write(text, left + 4, top + 13, colour('false'));
}

function clear() {
  const { clientWidth: width, clientHeight: height } = canvas, scale = devicePixelRatio;
  canvas.width = width * scale;
  canvas.height = height * scale;
  pen.scale(scale, scale);
}

/** As much of it as there is room for; nothing, if that would say nothing. */
function shorten(text, room) {
  const fits = Math.floor(text.length * room / pen.measureText(text).width);
  return fits >= text.length ? text : fits < 6 ? '' : `${text.slice(0, fits - 1)}…`;
}

/** In two lanes: in the first one that is free, with room for the name before if possible. A name may be longer than its bar, up to
 * the next one. Those that are out of sight have their place too, or others would change theirs as time goes on. */
function drawFaults(faults, end, colour) {
  const lanes = [[], []], until = (fault) => fault.until ?? end;
  const named = (fault) => fault.at + (pen.measureText(fault.detail).width + 10) / (canvas.clientWidth - LEFT) * scope.span;
  const free = (at, ends) => lanes.find((lane) => !lane.length || ends(lane.at(-1)) <= at);
  for (const fault of faults) {
    (free(fault.at, (before) => Math.max(until(before), named(before))) ?? free(fault.at, until) ?? lanes[1]).push(fault);
  }
  lanes.forEach((lane, row) => lane.forEach((fault, i) => {
    if (until(fault) < scope.from || fault.at > scope.to) return;
    const y = row * LANE, from = toX(fault.at), room = (i + 1 < lane.length ? toX(lane[i + 1].at) : canvas.clientWidth) - from;
    pen.fillStyle = colour('line');
    pen.fillRect(from, y, Math.max(1, toX(until(fault)) - from - 1), LANE - 3); // the next one may begin at once
    const left = from - pen.measureText(fault.detail).width - 5; // a new fault's name goes before its bar until it fits
    const taken = i ? toX(Math.max(until(lane[i - 1]), named(lane[i - 1]))) : LEFT, name = shorten(fault.detail, room - 8);
    if (name !== fault.detail && i + 1 === lane.length && left > taken) write(fault.detail, left, y + 11, colour('ink'));
    else write(name, from + 5, y + 11, colour('ink'));
  }));
}

function drawLeaders(frames, colour) {
  const leaders = new Map(frames.map((frame) => [frame, newestLeader(frame.nodes)?.node]));
  for (const { node } of frames[0].nodes) {
    for (const [from, to] of stretches(frames, (frame) => leaders.get(frame) === node)) {
      pen.fillStyle = colour('ink');
      pen.fillRect(toX(from), LEADER, Math.max(1, toX(to) - toX(from) - 1), LANE - 3);
      write(shorten(`node ${node}`, toX(to) - toX(from) - 8), toX(from) + 5, LEADER + 11, colour('paper'));
    }
  }
}

/** The middle of the row of a node's read level. */
const rowY = (node, level) => NODES + (node - 1) * NODE + (Math.max(0, LEVELS.indexOf(level)) + .5) * ROW;

function drawLevels(frames, colour) {
  frames[0].nodes.forEach(({ node }, i) => LEVELS.forEach((level, row) => {
    const top = rowY(node, level) - BAR / 2;
    bar([scope.from, scope.to], top + BAR / 2, 1, colour('line'));
    for (const open of stretches(frames, (frame) => isOpen(frame, i, row))) bar(open, top, BAR, colour(level));
  }));
}

function drawLabels(nodes, colour, font) {
  pen.font = `10px ${font}`;
  for (const { node } of nodes) for (const level of LEVELS) write(level, LEFT - 5, rowY(node, level) + 3, colour('soft'), 'right');
  pen.font = `12px ${font}`;
  write('faults', 0, 11, colour('ink'));
  write('leader', 0, LEADER + 11, colour('ink'));
  for (const { node } of nodes) write(`node ${node}`, 0, rowY(node, LEVELS[0]) + 4, colour('ink'));
}

function drawTicks(colour, height, live) {
  const every = 1e6 * (TICKS.find((seconds) => seconds * 1e6 / scope.span * canvas.clientWidth > 70) ?? TICKS.at(-1));
  const last = scope.to - (live ? NOW / (canvas.clientWidth - LEFT) * scope.span : 0);
  for (let at = Math.ceil(Math.max(0, scope.from) / every) * every; at < last; at += every) {
    const x = toX(at);
    write(`${at / 1e6} s`, x, height - 2, colour('soft'), x > canvas.clientWidth - 24 ? 'right' : 'center');
  }
  if (live) write('now', canvas.clientWidth, height - 2, colour('soft'), 'right');
}

/** The moment that the page shows. */
function drawCursor(at, colour, height) {
  const x = toX(at);
  pen.fillStyle = colour('ink');
  pen.fillRect(x - 1, 0, 2, height - 14);
  pen.beginPath();
  pen.arc(x, height - 16, 5, 0, 7);
  pen.fill();
}

/** `moment`: see moment.js. */
export function draw(past, moment) {
  const { nodes } = past.frames[0], height = NODES + nodes.length * NODE + SCALE;
  canvas.style.height = `${height}px`;
  const style = getComputedStyle(canvas), colour = (name) => style.getPropertyValue(`--${name}`);
  clear();
  scope.settle(past, moment);
  const frames = past.between(scope.from, scope.to);
  drawLabels(nodes, colour, style.fontFamily);
  drawFaults(past.faults, past.end, colour);
  drawLeaders(frames, colour);
  drawLevels(frames, colour);
  drawTicks(colour, height, moment.at === null);
  if (moment.at !== null) drawCursor(moment.at, colour, height);

  const spot = (op, time) => [toX(time), rowY(op.node, op.level)];
  const inside = past.violations.filter(({ ops: [read] }) => read.invoked > scope.from && read.invoked <= scope.to);
  marks = inside.map((violation) => { const [x, y] = spot(violation.ops[0], violation.ops[0].invoked); return { x, y, violation }; });
  for (const { x, y } of marks) mark([x, y], colour('false'), colour('paper'));
  const [read, known] = moment.proof?.ops ?? [];
  if (!known) return;
  const ends = [spot(known, known.returned), spot(read, read.invoked)], says = [`${known.result} ${known.f === 'read' ? 'read' : 'written'}`, `read ${read.result ?? 'no value'}`];
  join(...ends, colour('false'));
  ends.forEach((end, i) => {
    mark(end, colour('false'), colour('paper'));
    tell(says[i], end, i ? 1 : -1, colour);
  });
}
