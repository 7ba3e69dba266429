// What the chosen node answers at each level, and what one can do to it and through it.

import { show as showCertificate } from './certificate.js';
import { add, put } from './dom.js';
import { answers, newest, readOf } from './frame.js';
import { answer, does, told, wrote } from './words.js';

const AMOUNT = 100;
const $ = (id) => document.getElementById(id), rows = [...document.querySelectorAll('#panel li')];

const machine = (part, bad, ...names) => ({ [part]: state }) => (
  state === bad ? [names[1], 'machine', { part, state: 'ok' }] : [names[0], 'machine', { part, state: bad }]);
const links = (kind, action, ...names) => ({ link_fault: fault }) => (
  fault === kind ? [names[1], 'node', { do: 'reconnect' }] : [names[0], 'node', { do: action }]);

// What each button says of a node as it is in a frame, and the command and fields that it sends.
const ORDERS = [
  ({ state }) => state === 'paused' ? ['Resume', 'node', { do: 'resume' }] : ['Pause', 'node', { do: 'pause' }],
  ({ state }) => state === 'down' ? ['Restart', 'node', { do: 'start' }] : ['Kill', 'node', { do: 'kill' }],
  links('cut', 'isolate', 'Cut off', 'Reconnect'),
  links('slow', 'slow', 'Slow links', 'Reset links'),
  links('narrow', 'narrow', 'Narrow links', 'Widen links'),
  machine('disk', 'slow', 'Slow disk', 'Reset disk'),
  machine('disk', 'full', 'Fill disk', 'Free disk'),
  machine('clock', 'fast', 'Speed up clock', 'Reset clock'),
];

/** `order(command, fields, onError)`. Returns what draws the panel for a node of a frame. */
export function build(order) {
  let shown = null; // the node, and whether it is of the past
  const outcomes = new Map(); // by node: {text, done} of its latest request
  const drawOutcome = () => put($('said'), shown.past ? '' : outcomes.get(shown.node.node)?.text ?? '');

  /** Asks the chosen node, and says what came of it in that node's panel. */
  async function ask(command, fields, say) {
    const { node } = shown.node, outcome = { text: 'Sending …' };
    outcomes.set(node, outcome);
    drawOutcome();
    const reply = await order(command, { node, ...fields }, (message) => { outcome.text = `Error: ${message}`; });
    if (reply) outcome.text = say(reply.operation, node);
    outcome.done = true;
    drawOutcome();
    if (node === shown.node.node) $('said').scrollIntoView({ block: 'nearest' });
  }
  const buttons = ORDERS.map((say) => {
    const button = add($('orders'), 'button', '');
    button.addEventListener('click', () => {
      const [, command, fields] = say(shown.node);
      order(command, { node: shown.node.node, ...fields });
    });
    return button;
  });
  $('add').addEventListener('click', () => ask('add', { add: AMOUNT, redirect: true }, wrote));
  $('write').addEventListener('submit', (event) => {
    event.preventDefault();
    ask('write', { key: $('key').value, value: $('value').value, redirect: true }, wrote);
  });
  $('read').addEventListener('click', () => ask('read', { key: $('key').value, level: $('level').value }, (read, node) => told(node, read)));

  $('bound').addEventListener('change', () => order('bound', { max_age_us: Number($('bound').value) }));

  return (frame, node, broken, past) => {
    const seen = newest(frame);
    for (const id of ['orders', 'write']) $(id).inert = past;
    const changed = shown?.node.node === node.node && shown.node.state !== node.state;
    if (changed && outcomes.get(node.node)?.done) outcomes.delete(node.node);
    shown = { node, past };
    drawOutcome();
    put($('does'), does(node));
    put($('whom'), `Counter reads on node ${node.node}`);
    buttons.forEach((button, i) => put(button, ORDERS[i](node)[0]));
    buttons[0].disabled = node.state === 'down';
    if ($('bound').value !== String(frame.bound_us)) $('bound').value = frame.bound_us;
    $('bound').disabled = past;
    put($('through'), `Write or read your own key on node ${node.node}`);
    for (const row of rows) {
      const { level } = row.dataset, [said, why] = answer(frame, node, readOf(node, level), seen);
      row.classList.toggle('yes', answers(frame, node, level));
      row.classList.toggle('false', broken?.node === node.node && broken.level === level);
      put(row.querySelector('output'), said);
      put(row.querySelector('.why'), why);
      showCertificate(row.querySelector('dl'), node.state === 'up' && readOf(node, level));
    }
  };
}
