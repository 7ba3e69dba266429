// The state of the links and of the nodes. Roles differ by shape, because every colour already has another meaning.

function linkNamesOf(meta) {
  const names = new Set();
  for (const [, changes] of meta.links) for (const [from, to] of changes) names.add(`${from}>${to}`);
  return [...names].sort((a, b) => parseInt(a) - parseInt(b) || parseInt(a.split('>')[1]) - parseInt(b.split('>')[1])).slice(0, 60);
}

// Per link: stretches that are not ok, [[at, until, state], ..].
function linkStretches(meta, names) {
  const open = new Map(), found = new Map(names.map((name) => [name, []]));
  for (const [at, changes] of meta.links) {
    for (const [from, to, what] of changes) {
      const name = `${from}>${to}`, state = meta.linkStates[what], now = open.get(name);
      if (now && now[2] === state) continue;
      if (now) now[1] = at;
      open.delete(name);
      if (state === 'ok' || !found.has(name)) continue;
      const stretch = [at, meta.end, state];
      found.get(name).push(stretch);
      open.set(name, stretch);
    }
  }
  return found;
}

function drawLinks(app, context) {
  const { view, theme, linkNames } = app, { top, height } = app.tracks.links, tall = app.linkHeight;
  linkNames.forEach((name, i) => {
    const [from, to] = name.split('>'), first = i === 0 || !linkNames[i - 1].startsWith(`${from}>`);
    if (tall >= 9) label(context, `${from} → ${to}`, GUTTER - 10, top + (i + .5) * tall, { size: 10.5, colour: theme.soft, align: 'right' }, app);
    else if (first) label(context, `from ${from}`, GUTTER - 10, top + i * tall + 6, { size: 11, colour: theme.soft, align: 'right' }, app);
  });
  inPlot(context, view, top, height, () => linkNames.forEach((name, i) => {
    const y = top + i * tall;
    context.fillStyle = theme.line;
    context.fillRect(view.x(0), y + tall / 2 - .5, view.x(app.meta.end) - view.x(0), 1);
    for (const [at, until, state] of app.linkStretches.get(name)) {
      context.fillStyle = theme.fault;
      const thin = state !== 'cut' && state !== 'blackhole' ? Math.max(1.5, tall * .35) : Math.min(tall - 1.5, 8);
      context.fillRect(view.x(at), y + (tall - thin) / 2, Math.max(1.5, view.x(until) - view.x(at)), thin);
    }
  }));
}

function drawNodes(app, context) {
  const { view, theme } = app, { top, height } = app.tracks.nodes, tall = 24;
  app.store.samples.forEach((node, n) => {
    const y = top + n * tall;
    label(context, `node ${n + 1}`, GUTTER - 9, y + 10, { align: 'right' }, app);
    inPlot(context, view, top, height, () => {
      for (const stretch of node.stretches) drawStretch(app, context, stretch, y, tall - 4);
    });
  });
}

function drawStretch(app, context, { at, until, role, term }, y, tall) {
  const { view, theme } = app, x = view.x(at), width = Math.max(1, view.x(until) - x);
  if (x + width < GUTTER || x > view.width) return;
  const stopped = STOPPED.includes(role), silent = SILENT.includes(role);
  const candidate = role === 'candidate' || role === 'pre-candidate', boxed = candidate || role === 'leader';
  context.fillStyle = stopped ? theme.fault : theme.ink;
  if (stopped) context.fillRect(x, y, Math.max(width - 1, 1), tall);
  else if (silent) hatch(context, x, y, width, tall, theme.fault, 4);
  else if (role === 'follower' || role === 'learner') context.fillRect(x, y + tall - 2, Math.max(width - 2, 1), 1);
  if (boxed) {
    context.strokeStyle = theme.ink;
    context.lineWidth = candidate ? 1 : 2;
    context.setLineDash(candidate ? [2, 2] : []);
    context.strokeRect(x + 1, y + 1, Math.max(width - 3, 1), tall - 2);
    context.setLineDash([]);
  }
  const from = Math.max(x, GUTTER) + 5, room = Math.min(x + width, view.width - RIGHT) - from - 4, weight = role === 'leader' ? 650 : 400;
  context.font = theme.font(11, weight);
  const shown = [...(term >= 0 ? [`${role} · term ${term}`] : []), role].find((words) => context.measureText(words).width <= room);
  if (!shown) return;
  if (silent) {
    context.fillStyle = theme.paper;
    context.fillRect(from - 2, y + 3, context.measureText(shown).width + 4, tall - 6);
  }
  label(context, shown, from, y + tall / 2, { weight, size: 11, colour: stopped ? theme.onFault : boxed || silent ? theme.ink : theme.soft }, app);
}

const BEHIND_ROW = 24; // px

// A row for each node: how many entries it is behind the newest commit, on a log scale.
function drawBehind(app, context) {
  const { view, theme } = app;
  const most = app.mostBehind ??= Math.max(10, ...app.store.samples.map((n) => n.behind.reduce((a, b) => Math.max(a, b), 0)));
  label(context, grouped(most), view.width, app.tracks.behind.top + 4, { size: 11, colour: theme.soft, align: 'right' }, app);
  app.store.samples.forEach((node, n) => {
    const top = app.tracks.behind.top + n * BEHIND_ROW, heightOf = (value) => top + 2 + (BEHIND_ROW - 6) * (1 - Math.log10(1 + value) / Math.log10(1 + most));
    const first = Math.max(0, lowerBound(node.at, view.t0) - 1), last = Math.min(node.at.length, lowerBound(node.at, view.t1) + 1);
    const every = Math.max(1, Math.floor((last - first) / (view.plot() / 2)));
    label(context, `node ${n + 1}`, GUTTER - 9, top + BEHIND_ROW / 2, { align: 'right' }, app);
    inPlot(context, view, top, BEHIND_ROW, () => {
      context.strokeStyle = theme.ink;
      context.lineWidth = 1;
      context.beginPath();
      let drawing = false;
      for (let i = first; i < last; i += every) {
        let value = -1;
        for (let j = i; j < Math.min(i + every, last); j++) value = Math.max(value, node.behind[j]);
        if (value >= 0) context[drawing ? 'lineTo' : 'moveTo'](view.x(node.at[i]), heightOf(value));
        drawing = value >= 0;
      }
      context.stroke();
    });
  });
}
