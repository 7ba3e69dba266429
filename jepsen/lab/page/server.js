// The way to the server and back.

import { tell } from './lines.js';

const token = document.querySelector('meta[name=token]').content;

export const live = true;
const KINDS = ['frame', 'fault', 'judged', 'violation', 'own'];
const STOPPED = 'The lab has stopped, and its session is gone. Reports that you saved earlier remain on disk.';

/** Calls on.frame and so on with each event: first at one go with those of the last five minutes, so that nobody sees them pass by.
 * Calls on.lost when the server is gone. */
export async function listen(on) {
  const past = await fetch(`past?token=${token}`);
  if (!past.ok) return location.reload(); // this is another lab's page
  const events = new EventSource(`events?token=${token}&after=${tell(await past.text(), on)}`);
  for (const kind of KINDS) events.addEventListener(kind, ({ data }) => on[kind](JSON.parse(data)));
  events.onerror = () => {
    if (events.readyState === EventSource.CLOSED) location.reload();
    else on.lost();
  };
  return undefined;
}

/** Returns what the server answers; throws its reason if it refuses. */
export async function order(command, fields = {}) {
  const reply = await fetch(command, { method: 'POST', headers: { 'X-Token': token }, body: JSON.stringify(fields) })
    .catch(() => { throw new Error(STOPPED); });
  const said = await reply.json();
  if (!reply.ok) throw new Error(said.error);
  return said;
}
