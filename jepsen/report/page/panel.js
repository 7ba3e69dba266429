// The panel at the right: the moment under the pointer, and one operation with its certificate, in words and in full.

const BASIS_WORDS = { read_index: 'confirmed by a quorum', lease: 'certified by the leader’s lease', anchor: 'certified by an anchor', none: 'not certified', commit: 'committed by a majority' };
const LINK_GLYPHS = { ok: '●', cut: '✕', slow: '~', lossy: '⋮', blackhole: '■', narrow: '≍', mtu: '▽', silent: '○' };
const LINK_WORDS = { mtu: 'drops large packets', silent: 'old connections are silent' };
const linkWords = (state) => LINK_WORDS[state] ?? state;

function textOf(app, column, i, table = 'text') {
  const number = app.store.column(column)[i];
  return number < 0 ? null : app.meta.tables[table][number];
}

// "k3 = v812", "k3 → v7", "transfer k1 [..]".
function shortWords(app, i) {
  return partsOf(app, i).trim();
}

function partsOf(app, i) {
  const f = textOf(app, 'f', i, 'f') ?? '?', key = textOf(app, 'key', i, 'key') ?? '', value = textOf(app, 'value', i), result = textOf(app, 'result', i);
  if (f === 'read') return app.types[i] === OK ? `${key} → ${result === 'null' || result === null ? 'nothing' : result}` : `${key} ${textOf(app, 'code', i, 'code') ?? 'no answer'}`;
  if (f === 'write') return `${key} = ${value ?? ''}`;
  return [f, key, value].filter((part) => part !== null && part !== '').join(' ');
}

function headline(app, i) {
  const f = textOf(app, 'f', i, 'f') ?? '?', level = textOf(app, 'level', i, 'level');
  return `#${app.store.ops.op[i]} ${level ? level + ' ' : ''}${f}${textOf(app, 'key', i, 'key') ? ' of ' + textOf(app, 'key', i, 'key') : ''}`;
}

// Sentences; `lie`: the last of them says that the claim was broken.
function operationWords(app, i) {
  const { store } = app, get = (name) => store.column(name)[i], f = textOf(app, 'f', i, 'f'), said = [];
  if (app.types[i] === OK && f === 'read') {
    const result = textOf(app, 'result', i);
    said.push(result === null || result === 'null' ? 'Key not found' : `Found ${result}`);
    if (get('c_index') >= 0) said.push(certificateWords(app, i));
  } else if (app.types[i] === OK) {
    said.push(get('revision') >= 0 ? `Done: entry ${grouped(get('revision'))} of the log${get('c_term') >= 0 ? `, term ${get('c_term')}` : ''}` : 'Done');
  } else said.push(errorWords(app, i));
  const anyway = textOf(app, 'on_unmet', i, 'on_unmet') === 'serve' ? '. The client accepted a reply below its read level' : '';
  const claim = get('c_age_us'), measured = get('measured');
  return { words: said.join(': ') + anyway, lie: claim >= 0 && measured > claim && !(get('c_lag') > 0) ? `Older than it claimed, by ${span(measured - claim)}.` : '' };
}

// "state at index 1,093, term 7; at most 118 ms old, certified by an anchor. Measured: 40 ms"
function certificateWords(app, i) {
  const get = (name) => app.store.column(name)[i], basis = textOf(app, 'c_basis', i, 'c_basis');
  let said = `state at index ${grouped(get('c_index'))}${get('c_term') >= 0 ? `, term ${get('c_term')}` : ''}`;
  if (get('c_age_us') >= 0) said += get('c_age_us') === 0 ? ', current when the read began' : `, at most ${span(get('c_age_us'))} old`;
  if (get('c_lag') > 0) said += `, except for ${grouped(get('c_lag'))} unapplied entries`;
  if (basis) said += `, ${BASIS_WORDS[basis] ?? basis}`;
  if (get('c_keys_current') > 0) said += '. The keys that it read were current';
  if (get('measured') >= 0) said += `. Measured: ${get('measured') === 0 ? 'not stale' : span(get('measured'))}`;
  return said;
}

function errorOf(app, i) {
  const text = textOf(app, 'error', i);
  if (text === null) return {};
  const [class_, detail, have, want, age, because] = JSON.parse(text);
  return { class: class_, detail, have, want, age, because };
}

function errorWords(app, i) {
  const error = errorOf(app, i), code = textOf(app, 'code', i, 'code');
  if (app.types[i] === DECLINED) return `Declined: a precondition was not met (${code})`;
  const fate = app.types[i] === FAIL ? 'Not executed' : textOf(app, 'f', i, 'f') === 'read' ? 'No reply' : 'Unknown: it may have taken effect, or may do so later';
  return `${fate}${code ? ` (${code})` : ''}${error.detail ? ': ' + error.detail : ''}`;
}

function tipOfOperation(app, i) {
  const { words, lie } = operationWords(app, i);
  return [el('b', { text: headline(app, i) }), `${words}. `, ...(lie ? [el('strong', { text: lie })] : [])];
}

function tipOfViolation(app, x, y) {
  const violation = app.meta.violations[violationAt(app, x, y)];
  return violation && [el('b', { text: violation.checker }), violation.sentence];
}

function tipOfFault(app) {
  const fault = app.hoveredFault;
  return fault && [el('b', { text: fault.fault }), `${fault.detail || 'no details'}, from ${moment(fault.at)} for ${span((fault.until ?? app.meta.end) - fault.at)}`];
}

// content: nodes, or nothing.
function showTip(app, x, y, content) {
  const tip = byId('tip');
  tip.hidden = !content;
  if (!content) return;
  tip.replaceChildren(...content);
  const width = tip.offsetWidth, height = tip.offsetHeight;
  tip.style.transform = `translate(${Math.round(Math.max(0, Math.min(x + 14, app.view.width - width - 4)))}px, ${Math.round(y + 18 + height > app.height ? y - height - 12 : y + 18)}px)`;
}

function showMoment(app, time) {
  app.time = time;
  byId('moment').replaceChildren(`At ${moment(Math.max(0, time), app.view.perPixel() * 2)}`, ...clockOf(app, time));
  const { nodes } = app.meta, state = linksAt(app.meta, time), key = [...state.values()].join() + nodes;
  if (key !== app.matrixKey) { app.matrixKey = key; byId('matrix').replaceChildren(...(state.size ? [matrixOf(nodes, state)] : [])); }
  byId('members').replaceChildren(membersOf(app, time));
}

// As the nodes' logs have it.
function clockOf(app, time) {
  const at = new Date((app.meta.started + Math.max(0, time)) / 1000);
  return app.meta.started && !Number.isNaN(+at) ? [' ', el('small', { text: `${at.toISOString().slice(11, 23)} UTC` })] : [];
}

function matrixOf(nodes, state) {
  const size = Math.min(nodes, 9), all = Array.from({ length: size }, (_, i) => i + 1);
  const head = el('tr', {}, el('th', { text: 'from \\ to', scope: 'col' }), ...all.map((to) => el('th', { text: to, scope: 'col' })));
  const rows = all.map((from) => el('tr', {}, el('th', { text: from, scope: 'row' }), ...all.map((to) => {
    if (from === to) return el('td', { class: 'self', text: '·' });
    const what = state.get(`${from}>${to}`) ?? 'ok';
    return el('td', { class: what, text: LINK_GLYPHS[what], title: `${from} to ${to}: ${linkWords(what)}`, 'aria-label': linkWords(what) });
  })));
  const used = [...new Set(state.values())].map((what) => `${LINK_GLYPHS[what]} ${linkWords(what)}`).join('  ');
  return el('table', {}, el('caption', { text: `Links  ${used}` }), head, ...rows);
}

function membersOf(app, time) {
  const rows = app.store.samples.flatMap((node, n) => {
    const at = sampleAt(node, time), name = el('td', { text: `node ${n + 1}` });
    if (at < 0) return [el('tr', {}, name, el('td', { text: '–' }))];
    const facts = [node.applied[at] >= 0 ? `entry ${grouped(node.applied[at])}` : '', node.behind[at] > 0 ? `${grouped(node.behind[at])} behind` : '', node.age[at] >= 0 ? `at most ${span(node.age[at])} old` : ''];
    const state = `${node.role[at]}${node.term[at] >= 0 ? `, term ${node.term[at]}` : ''}`;
    return [el('tr', {}, name, el('td', { text: state })), el('tr', {}, el('td'), el('td', { class: 'facts', text: facts.filter(Boolean).join(' · ') }))];
  });
  return el('table', { 'aria-label': 'Nodes' }, ...rows);
}

// The calls of the proof of service are not operations of the history.
function showAttempts(attempts) {
  const rows = attempts.flatMap(({ error, count, at, until }) => [
    el('small', { text: count === 1 ? `1 attempt at ${moment(at)}` : `${grouped(count)} attempts from ${moment(at)} to ${moment(until)}` }), el('p', { text: error })]);
  byId('attempts').replaceChildren(...(rows.length ? [el('h3', { text: 'Failed attempts' }), ...rows] : []));
}

// As its row is called. After an unknown outcome a client goes on under a new number.
function clientOf(app, i) {
  const row = app.meta.clients[app.store.column('lane')[i]], own = app.store.column('client')[i];
  if (typeof row === 'string') return row; // of the user's own program
  return `client ${row}${own === row ? '' : `, as ${own}`}`;
}

function showOperation(app, i) {
  const section = byId('operation');
  if (i === ABSENT_ROW) { section.replaceChildren(); return; }
  const { words, lie } = operationWords(app, i), pinned = i === app.pinned;
  section.setAttribute('aria-live', pinned ? 'polite' : 'off'); // not whatever the pointer passes
  const parts = [el('h3', { text: headline(app, i) }), el('small', { text: `${pinned ? 'pinned · ' : ''}${clientOf(app, i)} · ${['ok', 'rejected or failed', 'unknown outcome', 'declined'][app.types[i]]}` }),
    el('p', { class: 'words', text: words + '.' })];
  if (lie) parts.push(el('p', { class: 'words lie', text: lie }));
  parts.push(list(askedFor(app, i)));
  const certificate = certificateRows(app, i), error = errorRows(app, i);
  if (certificate.length) parts.push(el('h4', { text: 'Certificate' }), list(certificate));
  if (error.length) parts.push(el('h4', { text: 'Error' }), list(error));
  section.replaceChildren(...parts);
}

function list(rows) {
  return el('dl', {}, ...rows.flatMap(([name, value]) => [el('dt', { text: name }), el('dd', { text: value })]));
}

const present = (rows) => rows.filter(([, value]) => value !== null && value !== undefined && value !== '' && value !== -1);

function askedFor(app, i) {
  const get = (name) => app.store.column(name)[i], returned = get('returned');
  const time = (value) => value >= 0 ? span(value) : null;
  return present([['began', moment(app.store.invoked[i], 10)], ['took', returned >= 0 ? span(returned - app.store.invoked[i]) : 'no answer'], ['value', textOf(app, 'value', i)], ['result', textOf(app, 'result', i)],
    ['revision', get('revision')], ['age at most', time(get('max_age_us'))], ['lag at most', get('max_lag')], ['index at least', get('min_index')], ['if unmet', textOf(app, 'on_unmet', i, 'on_unmet')],
    ['sent to node', get('node')], ['session', textOf(app, 'session', i)], ['sequence', get('seq')], ['attempts', get('attempts')]]);
}

function certificateRows(app, i) {
  const get = (name) => app.store.column(name)[i], time = (value) => value >= 0 ? span(value) : null, via = get('c_via_leader');
  const rows = present([['node', get('c_node')], ['term', get('c_term')], ['index', get('c_index')], ['entry’s term', get('c_entry_term')], ['incarnation', textOf(app, 'c_incarnation', i)], ['age at most', time(get('c_age_us'))],
    ['lag', get('c_lag')], ['basis', textOf(app, 'c_basis', i, 'c_basis')], ['fresh index', get('c_fresh_index')], ['waited', time(get('c_waited_us'))], ['path', via < 0 ? null : via ? 'via the leader' : 'local']]);
  return rows.length && get('measured') >= 0 ? [...rows, ['measured age', span(get('measured'))]] : rows;
}

function errorRows(app, i) {
  const error = errorOf(app, i), code = textOf(app, 'code', i, 'code');
  return present([['code', code], ['class', error.class], ['detail', error.detail], ['have', error.have], ['want', error.want], ['age', error.age >= 0 && error.age !== null ? span(error.age) : null], ['because', error.because]]);
}
