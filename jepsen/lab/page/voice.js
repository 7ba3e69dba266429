// One voice for all: what happens, or what a scene says.

import { put } from './dom.js';

const acts = document.getElementById('acts');

/** Title, text and buttons. Each button has a name, what it does, and whether it stands back; they stay the same ones as long as their
 * names do. `after` each press. */
export function speak([title, text, buttons], after = () => {}) {
  put(document.getElementById('title'), title);
  put(document.getElementById('text'), text);
  if ([...acts.children].map(({ textContent }) => textContent).join() !== buttons.map(([name]) => name).join()) replace(buttons);
  [...acts.children].forEach((button, i) => { button.onclick = () => { buttons[i][1](); after(); }; });
}

/** The focus passes to the first main button. While there is none, the group holds it. */
function replace(buttons) {
  const focused = acts.contains(document.activeElement);
  acts.replaceChildren(...buttons.map(([textContent, , aside]) => (
    Object.assign(document.createElement('button'), { className: aside ? '' : 'main', textContent }))));
  if (focused) (acts.querySelector('.main') ?? acts).focus({ preventScroll: true });
}
