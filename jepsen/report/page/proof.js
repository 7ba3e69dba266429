// A violation: the operations that prove it, the arrows between them, and the sentence.

function showProof(app, number) {
  const violation = app.meta.violations[number];
  if (!violation) return;
  const found = violation.ops.map((op) => app.store.position.get(op)).filter((i) => i !== undefined);
  found.sort((a, b) => app.store.invoked[a] - app.store.invoked[b]);
  app.proof = { number, rows: found };
  app.pinned = app.store.position.get(violation.ops[0]) ?? ABSENT_ROW;
  const missing = violation.ops.filter((op) => !app.store.position.has(op));
  const close = el('button', { type: 'button', text: 'Close' });
  close.addEventListener('click', () => hideProof(app));
  const gone = missing.length ? ` (Not in the history: ${missing.slice(0, 5).map((op) => '#' + op).join(', ')}.)` : '';
  byId('proof').replaceChildren(el('p', {}, ...linked((violation.sentence || violation.checker) + gone)), close);
  byId('proof').hidden = false;
  zoomToProof(app, violation);
  showAttempts(violation.attempts);
  markViolation(number);
  app.changed();
}

const SURROUNDINGS = 1e6; // us on each side of a violation without operations

function zoomToProof(app, violation) {
  const { rows } = app.proof, { store, view } = app;
  if (!rows.length) {
    const at = violation.at ?? store.end;
    view.show(at - SURROUNDINGS, at + SURROUNDINGS);
    showMoment(app, at);
    return;
  }
  const from = Math.min(...rows.map((i) => store.invoked[i]));
  const until = Math.max(...rows.map((i) => Math.min(store.ends[i], store.invoked[i] + 10e6)));
  const margin = Math.max((until - from) * .18, 1500);
  view.show(from - margin, until + margin);
}

function hideProof(app) {
  app.proof = null;
  byId('proof').hidden = true;
  showAttempts([]);
  markViolation(-1);
  app.changed();
}

function markViolation(number) {
  for (const button of document.querySelectorAll('[data-violation]')) {
    const pressed = +button.dataset.violation === number;
    button.setAttribute('aria-pressed', String(pressed));
    if (pressed && button.closest('details')) button.closest('details').open = true;
  }
}

function drawProof(app, context) {
  const { theme, view } = app, track = app.tracks.lanes, { rows } = app.proof;
  if (!track) return;
  const arrows = arrowsOf(app), taken = [];
  inPlot(context, view, track.top - 4, track.height + 8, () => {
    context.fillStyle = theme.paper + 'a8';
    context.fillRect(GUTTER, track.top - 4, view.plot(), track.height + 8);
    for (const i of rows) drawShape(app, context, i);
  });
  inPlot(context, view, 0, app.height, () => { for (const arrow of arrows) taken.push(...drawArrow(app, context, arrow)); });
  for (const i of rows) taken.push(outline(app, context, i));
  for (const i of rows.slice(0, 30)) {
    const box = boxOf(app, i);
    drawChip(app, context, `#${app.store.ops.op[i]} ${shortWords(app, i)}`, box.x + box.width / 2, box.y + box.height / 2, theme.ink, taken);
  }
  for (const { words, middle } of arrows) if (words) drawChip(app, context, words, ...middle, theme.bad, taken);
}

const FEW = 4; // operations of which one wants to know how far apart they are

// What must come before what: by time, or as a cycle says, whose last arrow goes back to the first.
function arrowsOf(app) {
  const { rows, number } = app.proof, { store } = app, { cycle, ops } = app.meta.violations[number];
  const order = cycle.length ? ops.slice(0, cycle.length).map((op) => store.position.get(op)).filter((i) => i !== undefined) : rows;
  const pairs = order.slice(1).map((i, at) => [order[at], i]);
  if (cycle.length && order.length > 1) pairs.push([order[order.length - 1], order[0]]);
  return pairs.map(([from, to], at) => {
    const gap = store.invoked[to] - store.ends[from];
    return { from, to, words: cycle[at] ?? (gap > 0 && rows.length <= FEW ? `${span(gap)} later` : '') };
  });
}

// Its points, which nothing may cover; `middle`: where its words belong.
function drawArrow(app, context, arrow) {
  const from = boxOf(app, arrow.from), to = boxOf(app, arrow.to), { theme } = app, back = to.x < from.x + from.width;
  const x0 = back ? from.x + from.width / 2 : from.x + from.width, y0 = from.y + from.height / 2, x1 = back ? to.x + to.width / 2 : to.x, y1 = to.y + to.height / 2;
  const lift = Math.abs(y1 - y0) < 4 ? 34 : 0, bend = back ? 0 : Math.max(24, Math.abs(x1 - x0) * .4);
  const far = Math.hypot(x1 - x0, y1 - y0) || 1, [aside, down] = back ? [(y0 - y1) / far * 34, (x1 - x0) / far * 34] : [0, -lift]; // there and back are two ways
  const curve = [[x0, y0], [x0 + bend + aside, y0 + down], [x1 - bend + aside, y1 + down], [x1, y1]];
  const at = (share) => [0, 1].map((axis) => curve.reduce((sum, point, i) => sum + point[axis] * [1, 3, 3, 1][i] * share ** i * (1 - share) ** (3 - i), 0));
  const points = Array.from({ length: 25 }, (_, i) => at(i / 24)), [xa, ya] = at(.94), turn = Math.atan2(y1 - ya, x1 - xa);
  context.strokeStyle = context.fillStyle = theme.bad;
  context.lineWidth = 2;
  context.beginPath();
  points.forEach(([x, y], i) => { if (i) context.lineTo(x, y); else context.moveTo(x, y); });
  context.stroke();
  context.beginPath();
  context.moveTo(x1, y1);
  for (const side of [-.45, .45]) context.lineTo(x1 - 11 * Math.cos(turn + side), y1 - 11 * Math.sin(turn + side));
  context.fill();
  arrow.middle = at(.5);
  return points.map(([x, y]) => ({ x, y, width: 6, height: 6 }));
}

function outline(app, context, i) {
  const box = boxOf(app, i);
  context.strokeStyle = app.theme.ink;
  context.lineWidth = 2;
  context.beginPath();
  context.roundRect(box.x - 2.5, box.y - 2.5, box.width + 5, box.height + 5, 4);
  context.stroke();
  return { x: box.x + box.width / 2, y: box.y + box.height / 2, width: box.width + 5, height: box.height + 5 };
}

// Words on the nearest place where they cover no arrow, no operation and no other words.
function drawChip(app, context, text, x, y, colour, taken) {
  context.font = app.theme.font(12.5, 600);
  const width = Math.min(context.measureText(text).width + 18, app.view.plot()), height = 23;
  const inside = (at) => Math.min(Math.max(at, GUTTER + width / 2 + 2), app.view.width - RIGHT - width / 2 - 2);
  const hits = (place) => taken.filter((other) => Math.abs(other.x - place.x) < (other.width + width) / 2 && Math.abs(other.y - place.y) < (other.height + height) / 2).length;
  const places = [20, 34, 48, 62, 80, 100, 125, 150].flatMap((away) => [0, -1, 1].flatMap((aside) => [-1, 1].map((up) => ({ x: inside(x + aside * (width / 2 + 14)), y: y + up * away, width, height }))))
    .filter((place) => place.y > 12 && place.y < app.height - 12);
  const best = places.find((place) => !hits(place)) ?? places.reduce((least, place) => hits(place) < hits(least) ? place : least, places[0]);
  if (!best) return;
  taken.push(best);
  chip(app, context, text, best.x, best.y, colour);
}

function chip(app, context, text, x, y, colour) {
  context.font = app.theme.font(12.5, 600);
  const shown = fitText(context, text, app.view.plot() - 30), width = context.measureText(shown).width + 16;
  context.fillStyle = colour;
  context.beginPath();
  context.roundRect(x - width / 2, y - 11, width, 22, 11);
  context.fill();
  label(context, shown, x, y + .5, { size: 12.5, weight: 600, colour: app.theme.paper, align: 'center' }, app);
}
