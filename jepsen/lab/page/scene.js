// Plays a scene (scenes.js): the visitor guesses, does it, and sees why.

import { LEVELS, answers, isHurt, newest, nodeOf } from './frame.js';
import { headline } from './headline.js';
import { foreignFault } from './scene_faults.js';
import { serving } from './words.js';

const BOUND_US = 1e6; // that the scenes speak of
const PATIENCE = 10;  // seconds, unless the scene has its own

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

/** `on`: choose(node), order(command, fields, onError), again(), end(). `previous` is the promise of the previous scene's cleanup.
 * Returns `say`: the title, text and buttons for a frame and the number of violations so far; `isAsking`: whether no fault has been
 * injected yet; and `leave`, which ends the scene and returns the promise of its cleanup. */
export function play(scene, on, previous) {
  let step = prepare, cast = null, guessed = null, wasHurt = false;
  let faults = [], before = null; // the commands that were sent, and the violations and the counter before them
  let isSent = false, sentAt = null, failure = null, happened = false; // of those commands and their expected result
  let commands = Promise.resolve(previous); // they run in order, so that no fault is injected after the cleanup
  const order = (...command) => { commands = commands.then(() => on.order(...command)); return commands; };
  const say = (words) => words.map((text) => text.replace(/{(\w+)}/g, (_, name) => cast[name]));
  const exit = ['Leave', leave, true], again = ['Start again', on.again];
  const blame = ({ bug }) => bug && bug !== scene.bug ? `The injected bug ${bug} can change this. ` : '';
  let obstacle = null; // the reason why the scene's bug cannot be injected
  if (scene.bug) order('bug', { name: scene.bug }, (reason) => { obstacle = reason; });
  order('bound', { max_age_us: BOUND_US });
  order('heal').then(() => { if (!obstacle) step = ask; });

  function goTo(next, frame, broken) {
    step = next;
    return next(frame, broken);
  }
  function prepare() {
    if (obstacle) return ['This scene cannot start yet.', obstacle, [exit]];
    return ['The scene is starting.', 'It needs a healthy cluster with a leader.', [exit]];
  }
  function ask(frame, broken) {
    const now = castOf(frame, scene);
    if (now?.node !== cast?.node && now) on.choose(now.node);
    cast = now;
    if (isHurt(frame)) return [headline(frame)[0], 'The scene needs a healthy cluster.', [['Heal everything', () => order('heal')], exit]];
    if (!cast) return prepare();
    if (guessed === null) return [...say(scene.ask), [...scene.guesses.map((guess) => [guess, () => { guessed = guess; }]), exit]];
    return [...say([scene.ask[0], `${scene.ask[1]} You guessed “${guessed}”.`]), [[...say([scene.act]), () => act(frame, broken)], exit]];
  }
  function act(frame, broken) {
    step = wait;
    before = { broken, count: newest(frame) };
    faults = scene.orders.flatMap((each) => [...aim(each, cast)]);
    for (const one of faults) order(...one, (reason) => { failure ??= reason; }).then((reply) => Object.assign(cast, reply));
    commands.then(() => { isSent = true; });
  }
  function hasHappened(frame, broken) {
    const { rejects, until } = scene;
    if (!rejects && !until) return broken > before.broken;
    return matches(frame, scene, cast) && (!until || until({ ...cast, now: frame.through, added: newest(frame) - before.count }));
  }
  function wait(frame, broken) {
    if (foreignFault(frame, faults)) return goTo(interrupted, frame);
    if (failure) return ['The scene could not finish.', `A command failed: ${failure}.`, [again, exit]];
    if (isSent) sentAt ??= frame.at;
    const isLate = isSent && frame.at - sentAt >= (scene.patience ?? PATIENCE) * 1e6;
    return isLate || hasHappened(frame, broken) ? goTo(why, frame, broken) : [...say(scene.wait), [exit]];
  }
  /** Another fault makes the result meaningless. */
  function interrupted(frame) {
    const fault = foreignFault(frame, faults);
    if (fault) return [`The scene was interrupted: ${fault}.`, 'It starts again when that fault ends.', [again, exit]];
    on.again();
    return prepare();
  }
  /** The expected result may still arrive after the scene's patience, and may cease to hold. */
  function why(frame, broken) {
    const buttons = [scene.lesson ? ['Heal it', heal] : ['Done', on.end]];
    if (!happened && foreignFault(frame, faults)) return goTo(interrupted, frame);
    happened ||= hasHappened(frame, broken);
    const [title, text] = say(happened ? scene.why : scene.otherwise ?? scene.why);
    if (happened && matches(frame, scene, cast)) {
      return [title, `${guessed === scene.right ? 'You guessed right.' : `The answer is “${scene.right}”.`} ${text}`, buttons];
    }
    return [scene.otherwise ? title : serving(frame, cast.node), `${blame(frame)}The usual answer is “${scene.right}”. ${text}`, buttons];
  }
  function heal() {
    step = healed;
    restore();
  }
  function healed(frame) {
    const behind = frame.nodes.find((node) => !LEVELS.every((level) => answers(frame, node, level))), buttons = [['Done', on.end]];
    if (isHurt(frame)) return [headline(frame)[0], scene.lesson, buttons];
    if (!behind) return ['All nodes serve all four read levels again.', scene.lesson, buttons];
    if (!frame.bug) return ['The nodes are catching up.', scene.lesson, buttons];
    return [`The faults are healed. ${serving(frame, behind.node)}`, blame(frame) + scene.lesson, buttons];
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
