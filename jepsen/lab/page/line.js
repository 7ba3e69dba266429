// A line between two nodes. Pressed, it is cut; dragged aside, it is slow, and bends as if it were longer.

import { add, put } from './dom.js';
import { way } from './frame.js';

const END = .29;           // where on a line its ends are clicked
const BEND = .055;         // shares of the picture's smaller side, for a second
const SLOWEST = 4, STEP = .5; // seconds, by hand
const LABEL = 38;          // pixels between a line and what it says
const SLACK = 8;           // pixels that a press may move
const KEYS = { ArrowUp: STEP, ArrowRight: STEP, ArrowDown: -STEP, ArrowLeft: -STEP };

const byHand = (seconds) => Math.min(SLOWEST, Math.max(0, Math.round(seconds * 10) / 10));

function path(parent, className) {
  const element = parent.appendChild(document.createElementNS(parent.namespaceURI, 'path'));
  element.setAttribute('class', className);
  return element;
}

/** `link(from, to, state, both, delay_us)`. Returns what draws it, lays it out, and says where on the picture a share of it is. */
export function build(picture, wires, a, b, link) {
  const group = wires.appendChild(document.createElementNS(wires.namespaceURI, 'g'));
  const hit = path(group, 'hit'), halves = [path(group, 'wire'), path(group, 'wire')]; // each half shows what arrives at its end
  const both = add(picture, 'button', 'middle'), late = add(picture, 'span', 'late');
  const ends = [add(picture, 'button', 'end'), add(picture, 'button', 'end')], arrows = ends.map((end) => add(end, 'i', ''));
  const ways = [[b, a], [a, b]];
  let from = [0, 0], along = [1, 0], aside = [0, 1], length = 1, second = 1; // in pixels, but for the two directions
  let side = 1, slow = 0, pulled = null; // seconds; `pulled`: by a hand, until the server has it
  let broken = [false, false], narrow = false, start = null, moved = false;
  add(both, 'i', '');
  both.title = 'Click to cut this link. Drag it or use the arrow keys to add latency.';

  /** `beside`: so many pixels further out. */
  function at(share, beside = 0) {
    const off = side * (beside + 4 * share * (1 - share) * second * Math.min(SLOWEST, pulled ?? slow));
    return [0, 1].map((i) => from[i] + along[i] * length * share + aside[i] * off);
  }

  /** A piece of the curve: a parabola, which is what `Q` draws. */
  function piece(begin, end) {
    const [p, q, middle] = [at(begin), at(end), at((begin + end) / 2)];
    return `M${p} Q${middle.map((value, i) => 2 * value - (p[i] + q[i]) / 2)} ${q}`;
  }

  function place(element, share, beside) {
    const [x, y] = at(share, beside);
    element.style.setProperty('--x', `${x}px`);
    element.style.setProperty('--y', `${y}px`);
  }

  function shape() {
    hit.setAttribute('d', piece(0, 1));
    halves.forEach((half, i) => half.setAttribute('d', piece(i / 2, (i + 1) / 2)));
    place(both, .5);
    place(late, .5, -LABEL);
    ends.forEach((end, i) => {
      const share = i ? 1 - END : END, [p, q] = [at(share - .01), at(share + .01)];
      place(end, share);
      arrows[i].style.setProperty('--turn', `${Math.atan2(q[1] - p[1], q[0] - p[0]) + (i ? 0 : Math.PI)}rad`);
    });
    label();
  }

  function label() {
    const seconds = pulled ?? slow;
    put(late, [seconds && `${seconds} s delay`, narrow && 'narrow'].filter(Boolean).join(', '));
  }

  async function slowDown(seconds) {
    pulled = seconds;
    shape();
    await link(a, b, ...(seconds ? ['slow', true, seconds * 1e6] : ['ok', true]));
    slow = seconds;
    pulled = null;
  }

  /** So that the line goes through the pointer. */
  function pull(event) {
    const box = picture.getBoundingClientRect(), to = [event.clientX - box.left - from[0], event.clientY - box.top - from[1]];
    const share = Math.min(.75, Math.max(.25, (to[0] * along[0] + to[1] * along[1]) / length));
    const off = (to[0] * aside[0] + to[1] * aside[1]) / (4 * share * (1 - share));
    side = Math.sign(off) || 1;
    pulled = byHand(Math.abs(off) / second);
    shape();
  }

  const toggle = () => link(a, b, broken.some(Boolean) ? 'ok' : 'cut', true);
  for (const handle of [hit, both]) {
    handle.addEventListener('pointerdown', (event) => {
      [start, moved] = [[event.clientX, event.clientY], false];
      handle.setPointerCapture(event.pointerId);
    });
    handle.addEventListener('pointermove', (event) => {
      if (!handle.hasPointerCapture(event.pointerId)) return;
      moved ||= Math.hypot(event.clientX - start[0], event.clientY - start[1]) > SLACK;
      if (moved) pull(event);
    });
    handle.addEventListener('lostpointercapture', () => { if (moved) slowDown(pulled ?? slow); });
    handle.addEventListener('click', (event) => { if (!moved || !event.detail) toggle(); }); // without detail: by a key
  }
  both.addEventListener('keydown', (event) => {
    if (!(event.key in KEYS)) return;
    event.preventDefault();
    slowDown(byHand((pulled ?? slow) + KEYS[event.key]));
  });
  ends.forEach((end, i) => end.addEventListener('click', () => link(...ways[i], broken[i] ? 'ok' : 'cut', false)));

  return {
    a, b, at,
    draw(frame) {
      const now = ways.map(([sender, receiver]) => way(frame, sender, receiver)), delay = Math.max(...now.map((one) => one.delay)) / 1e6;
      broken = now.map(({ state }) => state !== 'ok');
      const cut = now.map(({ state }) => state === 'cut'), whole = cut.every(Boolean);
      halves.forEach((half, i) => half.classList.toggle('cut', cut[i]));
      halves.forEach((half, i) => half.classList.toggle('narrow', now[i].state === 'narrow'));
      narrow = now.some(({ state }) => state === 'narrow');
      label();
      both.classList.toggle('cut', whole);
      both.setAttribute('aria-label', `${broken.some(Boolean) ? 'Heal' : 'Cut'} the link between node ${a} and node ${b}`);
      ends.forEach((end, i) => {
        end.classList.toggle('cut', cut[i] && !whole);
        end.setAttribute('aria-label', `${broken[i] ? 'Allow' : 'Block'} messages from node ${ways[i][0]} to node ${ways[i][1]}`);
      });
      if (pulled !== null || delay === slow) return;
      slow = delay;
      shape();
    },
    /** Between these two spots of the picture; it bends away from the middle of it. */
    lay(one, other, [width, height]) {
      const reach = [other[0] - one[0], other[1] - one[1]];
      [from, length, second] = [one, Math.hypot(...reach), BEND * Math.min(width, height)];
      along = reach.map((value) => value / length);
      const outwards = Math.sign((one[0] + other[0] - width) * -along[1] + (one[1] + other[1] - height) * along[0]) || 1;
      aside = [-along[1] * outwards, along[0] * outwards];
      shape();
    },
  };
}
