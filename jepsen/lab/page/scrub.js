// Looking back: by dragging on the axis, by its keys, and by the buttons beside it.

import { isWide, markAt, timeAt, widen } from './axis.js';
import { put } from './dom.js';
import { happenings } from './happenings.js';

const SLACK = 6; // pixels that a press on a mark may move, or miss the end of the axis
const AGAIN_US = 10e6;
const $ = (id) => document.getElementById(id), axis = $('axis');

const seconds = (at) => `${(at / 1e6).toFixed(1)} s`;

/** `on`: show(violation), and changed() after each change of the moment. Returns what draws the row of buttons, and some of the ways. */
export function build(past, moment, on) {
  const after = (move) => (...which) => { move(...which); on.changed(); };
  let told = { at: null, says: '' }; // what was stepped to

  const step = after((way) => {
    const all = happenings(past), here = moment.shown;
    const next = way > 0 ? all.find(({ at }) => at + 1e5 > here + 1) : all.findLast(({ at }) => at + 1e5 < here - 1);
    moment.stop();
    if (next) {
      if (next.violation) on.show(next.violation);
      else moment.visit(next);
      told = { at: moment.at, says: next.says };
    } else if (way > 0) moment.now();
  });
  const play = after(() => {
    if (moment.playing) return moment.stop();
    if (moment.at === null) moment.go(past.end - AGAIN_US);
    else if (moment.at === past.end) moment.go(past.begin);
    return moment.play();
  });
  const now = after(() => moment.now());
  const move = after((by) => { moment.stop(); moment.step(by); });
  const whole = after(() => widen(moment.shown));
  const keys = {
    ArrowLeft: () => move(-1), ArrowRight: () => move(1), PageUp: () => step(-1), PageDown: () => step(1),
    Home: after(() => moment.go(past.begin)), End: now, ' ': play,
  };

  axis.addEventListener('keydown', (event) => {
    if (!keys[event.key]) return;
    event.preventDefault();
    keys[event.key]();
  });
  drag(past, after((at) => { moment.stop(); moment.go(at); }), after(on.show), now);
  $('before').addEventListener('click', () => step(-1));
  $('after').addEventListener('click', () => step(1));
  $('play').addEventListener('click', play);
  $('span').addEventListener('click', whole);
  addEventListener('keydown', ({ key }) => { if (key === 'Escape') now(); }); // wherever one has pressed last
  addEventListener('hashchange', after(() => moment.follow()));

  function draw() {
    const back = moment.at !== null;
    put($('play'), moment.playing ? 'Stop' : back ? 'Play' : 'Replay 10 s');
    put($('span'), isWide() ? 'Zoom in' : 'Zoom out');
    put($('when'), back ? `${seconds(moment.at)}${told.at === moment.at ? `: ${told.says}` : ''}` : 'Drag the timeline to look back.');
    axis.setAttribute('aria-valuemax', Math.round(past.end / 1e6));
    axis.setAttribute('aria-valuenow', Math.round(moment.shown / 1e6));
    axis.setAttribute('aria-valuetext', back ? seconds(moment.at) : 'now');
  }
  return { draw, step, now, whole };
}

/** A finger that scrolls the page past the axis means neither: so nothing happens before it moves sideways, or is lifted. */
function drag(past, go, open, now) {
  let pressed = null; // where
  const release = (x) => x >= axis.clientWidth - SLACK || timeAt(x) >= past.end ? now() : go(timeAt(x));
  const moves = ({ pointerId, offsetX }) => axis.hasPointerCapture(pointerId) && Math.abs(offsetX - pressed) > SLACK;
  axis.addEventListener('pointerdown', ({ pointerId, offsetX }) => {
    axis.setPointerCapture(pointerId);
    pressed = offsetX;
  });
  axis.addEventListener('pointermove', (event) => {
    axis.style.cursor = markAt(event.offsetX, event.offsetY) ? 'pointer' : '';
    if (!moves(event)) return;
    pressed = Infinity; // from now on each move counts
    go(timeAt(event.offsetX));
  });
  axis.addEventListener('pointerup', ({ pointerId, offsetX }) => {
    if (axis.hasPointerCapture(pointerId) && pressed === Infinity) release(offsetX);
  });
  axis.addEventListener('click', ({ offsetX: x, offsetY: y }) => {
    if (pressed === Infinity) return;
    const violation = markAt(x, y);
    if (violation) open(violation);
    else release(x);
  });
}
