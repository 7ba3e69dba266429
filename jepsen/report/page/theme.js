// Colours come from the style sheet. Whatever the operations are coloured by, each colour has one meaning, which the legend gives.

function makeTheme(mode) {
  const style = getComputedStyle(document.documentElement);
  const colour = (name) => style.getPropertyValue('--' + name).trim();
  const many = (name, count, from = 0) => Array.from({ length: count }, (_, i) => colour(name + (i + from)));
  const theme = { onFault: colour('on-fault') };
  for (const name of ['paper', 'card', 'ink', 'soft', 'line', 'faint', 'bad', 'fail', 'info', 'declined', 'fault']) theme[name] = colour(name);
  const levels = [...LEVELS, 'write', 'other'].map(colour);
  theme.palettes = {
    level: levels,
    measured: [...many('age', 7), colour('unmeasured')],
    node: [...many('node', 8, 1), colour('unmeasured')],
    outcome: ['ok', 'fail', 'info', 'declined'].map(colour),
  };
  // The charts sum operations by read level, whose colours have other meanings in the other modes.
  theme.kinds = mode === 'level' ? levels : levels.map(() => colour(mode === 'outcome' ? 'ok' : 'write'));
  theme.font = (size, weight = 400) => `${weight} ${size}px system-ui, -apple-system, "Segoe UI", "Liberation Sans", sans-serif`;
  return theme;
}

function rgb(hex) {
  return [1, 3, 5].map((at) => parseInt(hex.slice(at, at + 2), 16));
}

// A colour between two; share: how much of the second.
function mix(first, second, share) {
  const b = rgb(second);
  return '#' + rgb(first).map((value, i) => Math.round(value * (1 - share) + b[i] * share).toString(16).padStart(2, '0')).join('');
}

// As one word of a canvas's pixels (little endian: alpha, blue, green, red).
function pixel(hex, alpha = 255) {
  const [r, g, b] = rgb(hex);
  return (alpha << 24 | b << 16 | g << 8 | r) >>> 0;
}

function classNames(app) {
  const ages = AGE_STEPS.map(span);
  return {
    level: [...LEVELS, 'write', 'read, no level'],
    measured: ['not stale', ...ages.slice(1).map((age) => `under ${age}`), `${ages[ages.length - 1]} and more`, 'not a measured read'],
    node: [...Array.from({ length: 8 }, (_, i) => `node ${i + 1}${app.meta.nodes > i + 8 ? `, ${i + 9}, …` : ''}`), 'no node'],
    outcome: ['ok'],
  }[app.mode];
}

function showLegend(app) {
  const entry = (name, style, colour) => {
    const swatch = el('span', { class: `swatch ${style}` });
    if (colour) swatch.style.background = colour;
    return el('span', {}, swatch, name);
  };
  const palette = app.theme.palettes[app.mode];
  const classes = classNames(app).map((name, i) => entry(name, '', palette[i])).filter((_, i) => app.mode === 'measured' || app.classes.includes(i));
  byId('legend').replaceChildren(...classes,
    ...(app.mode === 'node' || app.mode === 'measured' ? [entry('successful, in the charts', 'write')] : []),
    entry('rejected (not a violation)', 'fail'), entry('unknown outcome', 'info'),
    ...(app.types.includes(DECLINED) ? [entry('declined by a precondition', 'declined')] : []),
    entry('fault, cut link or stopped node', 'fault'), entry('violation', 'violation'));
}
