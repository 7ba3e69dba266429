// The page is a function of a frame, of which node is chosen, and of the scene that plays, if one does. The frame is the newest one, or
// that of a moment that one looks back to. A broken promise leads there by itself; the nodes run on.

import { draw as drawAxis } from './axis.js';
import { put } from './dom.js';
import { isHurt } from './frame.js';
import { headline } from './headline.js';
import { Moment } from './moment.js';
import { build as buildPanel } from './panel.js';
import { Past } from './past.js';
import { build as buildPicture } from './picture.js';
import { play } from './scene.js';
import { build as buildScrub } from './scrub.js';
import { build as buildSceneList } from './scene_list.js';
import { listen, live, order as send } from './server.js';
import { speak } from './voice.js';
import { brokenPromise, excerpt, verdict } from './words.js';

const SERIES_US = 5e6; // promises that are broken within it are one story
const SLOWEST_US = 11e6; // that a message travels
const BEFORE_US = 1e6; // the first fault, a replay begins
const NEWS_US = 30e6;  // who opens the page later is not led to a broken promise
const ENDED = ['The lab has stopped.', 'Run its command again to start a new one.', []];
const $ = (id) => document.getElementById(id);
const complain = (message) => put($('complaint'), message);
const past = new Past(), moment = new Moment(past, live);
let chosen = 1, playing = null, picture = null, scrub = null, due = false, lag = Infinity, broken = 0, news = null, passed = 0, ended = false;
let toldAt = -Infinity; // of the last broken promise
let had = ''; // the last bug that the nodes had

/** What a node claimed without being asked is marked, but stops nothing. */
const isAsked = ({ checker }) => checker !== 'certificates';

const drawPanel = buildPanel(change), sceneList = buildSceneList(begin);
document.body.classList.toggle('replay', !live);
listen({
  ...past.add,
  frame(frame) {
    past.add.frame(frame);
    ended = false; // it was only out of reach
    had = frame.bug || had;
    lag = Math.min(lag, performance.now() * 1e3 - frame.at);
    redraw();
  },
  judged(count) { put($('checked'), verdict(count, past.frames.at(-1)?.bug, had)); },
  violation(violation) {
    past.add.violation(violation);
    if (!isAsked(violation) || playing?.isAsking()) return; // a scene's bug may show before the visitor has guessed
    broken += 1;
    if (violation.at - toldAt > SERIES_US) news = violation;
    toldAt = violation.at;
  },
  lost() {
    ended = true;
    if (picture) redraw();
    else speak(ENDED);
  },
});
$('save').addEventListener('click', save);

/** The picture stands where it happened. */
function stop(violation) {
  if (live && moment.at === null && past.end - violation.at < NEWS_US) show(violation);
}

function show(violation) {
  chosen = violation.ops[0].node;
  moment.visit({ at: violation.at, violation });
}

/** What was cannot be changed. */
function change(command, fields, onError = complain) {
  if (moment.at === null) return order(command, fields, onError);
  onError(live ? 'You are viewing the past. Press Esc to return to the present and make changes.' : 'This is a read-only replay.');
  return undefined;
}

/** undefined if it was refused, which `onError` then says. */
async function order(command, fields, onError = complain) {
  complain('');
  try {
    return await send(command, fields);
  } catch (error) {
    onError(error.message);
    return undefined;
  }
}

/** A failure leaves the previous save's directory on display. */
async function save() {
  put($('unsaved'), 'Saving …');
  const reply = await order('save', {}, (message) => put($('unsaved'), `Not saved: ${message}`));
  if (!reply) return;
  put($('unsaved'), '');
  put($('saved'), `Saved in ${reply.directory}: `);
  $('links').hidden = false;
}

function choose(node) {
  chosen = node;
  redraw();
}

function redraw() {
  if (due) return;
  due = true;
  requestAnimationFrame(() => { due = false; draw(); });
}

function build({ nodes }) {
  picture = buildPicture(nodes.length, {
    choose, link: (from, to, state, both, delay) => change('link', { from, to, state, both, delay_us: delay }),
  });
  scrub = buildScrub(past, moment, { show, changed() { complain(''); redraw(); } });
  moment.follow();
  if (!live) scrub.whole();
  if (!live && past.isExcerpt) put($('excerpt'), excerpt(past.begin));
  if (!live && moment.at === null) moment.go((past.faults[0]?.at ?? past.begin) - BEFORE_US);
  requestAnimationFrame(travel);
}

function draw() {
  if (!picture) build(past.frames[0]);
  if (news) stop(news);
  news = null;
  const { frame } = moment;
  document.body.classList.toggle('broken', Boolean(moment.proof));
  document.body.classList.toggle('past', moment.at !== null);
  picture.draw(frame, chosen);
  drawPanel(frame, frame.nodes[chosen - 1], moment.proof?.ops[0], moment.at !== null);
  speak(said(frame), redraw);
  sceneList.draw(playing?.scene);
  drawAxis(past, moment);
  scrub.draw();
  document.body.dataset.ready = 'yes';
}

/** At every chance that the browser gives, which is none while the page is hidden. */
function travel(now) {
  requestAnimationFrame(travel);
  moment.pass((now - passed) * 1e3);
  passed = now;
  if (moment.playing) redraw();
  const at = moment.at ?? now * 1e3 - lag;
  picture.travel(past.between(at - SLOWEST_US, at), at);
}

/** Title, text and buttons. */
function said(frame) {
  const back = live ? ['Back to now', scrub.now] : ['Next event', () => scrub.step(1)];
  if (moment.proof) return [...brokenPromise(moment.proof), [live ? ['Continue', scrub.now] : back]];
  if (moment.at !== null) {
    const [title, text] = headline(frame), how = live ? 'You are viewing the past.' : 'Step from event to event, or drag the timeline.';
    return [title, isHurt(frame) ? text : how, [back]];
  }
  if (ended) return ENDED;
  if (playing) return playing.say(frame, broken);
  if (isHurt(frame)) return [...headline(frame), [['Heal everything', () => order('heal')]]];
  if (!frame.through) return [...headline(frame), []];
  const next = sceneList.next();
  const removeBug = frame.bug ? [['Remove the bug', () => order('bug', { name: '' }), true]] : []; // a closed page can leave a scene's bug
  return [...headline(frame), [[`Start scene: ${next.title}`, () => begin(next)], ...removeBug]];
}

/** Returns to the present, and replaces the scene that is playing. */
function begin(scene) {
  if (!scrub) return;
  scrub.now();
  sceneList.visit(scene);
  playing = play(scene, { choose, order, again: () => begin(scene), end: () => { playing = null; } }, playing?.leave());
}
