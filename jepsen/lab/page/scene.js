// Plays a scene (scenes.js): the visitor guesses, does it, and sees why.

import { LEVELS, answers, isHurt, newest, nodeOf } from './frame.js';
import { headline } from './headline.js';

const BOUND_US = 1e6; // that the scenes speak of

/** Who plays, once the nodes are as the scene needs them and one of them leads. */
function castOf(frame, { star, bug = frame.bug }) {
  const leader = frame.through;
  if (frame.bug !== bug || isHurt(frame) || nodeOf(frame, leader)?.role !== 'leader') return null;
  const node = star === 'leader' ? leader : leader % frame.nodes.length + 1;
  return { node, leader, others: frame.nodes.map((one) => one.node).filter((id) => id !== node) };
}

/** An order for each of those that a field stands for. */
function* aim([command, fields], cast) {
  const name = Object.keys(fields).find((one) => fields[one] === 'others');
  const clear = Object.fromEntries(Object.entries(fields).map(([key, value]) => [key, cast[value] ?? value]));
  for (const one of name ? cast.others : [null]) yield [command, name ? { ...clear, [name]: one } : clear];
}

/** Whether the frame shows the scene's node serving and rejecting the levels that the explanation names. */
function matches(frame, { serves = [], rejects = [] }, cast) {
  const isServed = (level) => answers(frame, nodeOf(frame, cast.node), level);
  return serves.every(isServed) && !rejects.some(isServed);
}

/** `on`: choose(node), order(command, fields, onError), end(). `previous` is the promise of the previous scene's cleanup.
 * Returns `say`: the title, text and buttons for a frame and the number of violations so far; `isAsking`: whether no fault has been
 * injected yet; and `leave`, which ends the scene and returns the promise of its cleanup. */
export function play(scene, on, previous) {
  let step = prepare, cast = null, guessed = null, before = null, wasHurt = false;
  let commands = Promise.resolve(previous); // they run in order, so that no fault is injected after the cleanup
  const order = (...command) => { commands = commands.then(() => on.order(...command)); return commands; };
  const say = (words) => words.map((text) => text.replace(/{(\w+)}/g, (_, name) => cast[name]));
  const exit = ['Leave', leave, true];
  let obstacle = null; // the reason why the scene's bug cannot be injected
  if (scene.bug) order('bug', { name: scene.bug }, (reason) => { obstacle = reason; });
  order('bound', { max_age_us: BOUND_US });
  order('heal').then(() => { if (!obstacle) step = ask; });

  function prepare() {
    if (obstacle) return ['This scene cannot start yet.', obstacle, [exit]];
    return ['The scene is starting.', 'It needs a healthy cluster with a leader.', [exit]];
  }
  function ask(frame) {
    const now = castOf(frame, scene);
    if (now?.node !== cast?.node && now) on.choose(now.node);
    cast = now;
    if (isHurt(frame)) return [headline(frame)[0], 'The scene needs a healthy cluster.', [['Heal everything', () => order('heal')], exit]];
    if (!cast) return prepare();
    if (guessed === null) return [...say(scene.ask), [...scene.guesses.map((guess) => [guess, () => { guessed = guess; }]), exit]];
    return [...say([scene.ask[0], `${scene.ask[1]} You guessed “${guessed}”.`]), [[...say([scene.act]), act], exit]];
  }
  function act() {
    step = wait;
    for (const one of scene.orders.flatMap((each) => [...aim(each, cast)])) order(...one).then((reply) => Object.assign(cast, reply));
  }
  function isOver(frame, isBroken, added) {
    const { rejects, until } = scene;
    if (!rejects && !until) return isBroken;
    return matches(frame, scene, cast) && (!until || until({ ...cast, now: frame.through, added }));
  }
  function wait(frame, broken) {
    before ??= { broken, count: newest(frame) };
    if (!isOver(frame, broken > before.broken, newest(frame) - before.count)) return [...say(scene.wait), [exit]];
    step = why;
    return why(frame);
  }
  function why(frame) {
    const buttons = [scene.lesson ? ['Heal it', heal] : ['Done', on.end]];
    if (!matches(frame, scene, cast)) return [...headline(frame), buttons];
    const [title, text] = say(scene.why);
    return [title, `${guessed === scene.right ? 'You guessed right.' : `The answer is “${scene.right}”.`} ${text}`, buttons];
  }
  function heal() {
    step = healed;
    restore();
  }
  function healed(frame) {
    const whole = frame.nodes.every((node) => LEVELS.every((level) => answers(frame, node, level)));
    const title = isHurt(frame) ? headline(frame)[0] : whole ? 'All nodes serve all four read levels again.' : 'The nodes are catching up.';
    return [title, scene.lesson, [['Done', on.end]]];
  }
  function restore() {
    if (scene.bug) order('bug', { name: '' });
    return order('heal');
  }
  function leave() {
    on.end();
    return restore();
  }
  /** A user who heals the scene's fault in the picture or the panel skips to the end. */
  function advance(frame, broken) {
    if (step === wait || step === why) {
      if (scene.lesson && wasHurt && !isHurt(frame)) heal();
      wasHurt ||= isHurt(frame);
    }
    return step(frame, broken);
  }
  return { scene, say: advance, leave, isAsking: () => step === prepare || step === ask };
}
