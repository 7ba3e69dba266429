// How old the reads were, with a row for each level: the measured age in the level's colour, the promised age paler, and a strip
// below for reads without an answer. A read that made no comparable promise is a ring.

const AGE_ROW = 68, AGE_STRIP = 6; // px
const YOUNGEST = 1000; // us: the floor

// Levels with a row: not those of a few reads at the end of a test.
function levelsRead(store) {
  const counts = LEVELS.map(() => 0);
  for (const kind of store.kind) if (kind < LEVELS.length) counts[kind]++;
  return LEVELS.map((_, kind) => kind).filter((kind) => counts[kind] > Math.max(...counts) * .02);
}

function agesOf(app) {
  return app.ages ??= findAges(app);
}

// share: where an age lies on the log axis, 0..1. measured, promised: heights of each read's two points in the track, or NaN.
function findAges(app) {
  const { store } = app, measured = store.column('measured');
  // The age and lag in the certificate of a strong-local read describe the other keys.
  const ofOwnKeys = (name) => store.column(name).map((value, i) => store.kind[i] === LOCAL_KIND && measured[i] >= 0 ? 0 : value);
  const promised = ofOwnKeys('c_age_us');
  let oldest = 0;
  for (let i = 0; i < store.rows; i++) if (store.kind[i] < LEVELS.length) oldest = Math.max(oldest, measured[i], promised[i]);
  const decades = Math.max(3, Math.log10(Math.max(oldest, 1) / YOUNGEST) * 1.04);
  const serve = app.meta.tables.on_unmet.indexOf('serve'), unmet = store.column('on_unmet');
  const lag = ofOwnKeys('c_lag');
  const free = Uint8Array.from({ length: store.rows }, (_, i) => serve >= 0 && unmet[i] === serve || lag[i] > 0 || promised[i] < 0 && store.kind[i] > 1 ? 1 : 0);
  const share = (us) => Math.min(1, Math.max(0, Math.log10(Math.max(us, 1) / YOUNGEST) / decades));
  const heights = (ages) => Float32Array.from({ length: store.rows }, (_, i) => ages[i] >= 0 && app.ageLevels.includes(store.kind[i]) ? heightAt(app, store.kind[i], share(ages[i])) : NaN);
  return { free, share, measured: heights(measured), promised: heights(promised) };
}

// From the top of the track.
const heightAt = (app, kind, share) => app.ageLevels.indexOf(kind) * AGE_ROW + 2 + (1 - share) * (AGE_ROW - AGE_STRIP - 17);
const heightOfAge = (app, kind, us) => heightAt(app, kind, agesOf(app).share(us));

// The same of an operation: its measured age, or the strip if it got no answer; NaN: it is not a read.
function pointOfAge(app, i) {
  const kind = app.store.kind[i];
  if (!app.ageLevels.includes(kind)) return NaN;
  if (app.types[i] !== OK) return (app.ageLevels.indexOf(kind) + 1) * AGE_ROW - AGE_STRIP;
  return agesOf(app).measured[i];
}

function drawAges(app, context) {
  const { view, theme } = app, { top } = app.tracks.ages;
  app.ageLevels.forEach((kind) => {
    label(context, LEVELS[kind], GUTTER - 10, top + heightOfAge(app, kind, 30_000), { align: 'right', room: GUTTER - 8 }, app);
    const bounds = app.meta.bounds[LEVELS[kind]] ?? [];
    for (const us of [1_000_000, YOUNGEST]) {
      const y = Math.round(top + heightOfAge(app, kind, us));
      context.fillStyle = theme.line;
      context.fillRect(GUTTER, y, view.plot(), 1);
      if (!bounds.some((bound) => Math.abs(top + heightOfAge(app, kind, bound) - y) < 12)) label(context, us === YOUNGEST ? '≤ 1 ms' : span(us), view.width, y, { size: 11, colour: theme.soft, align: 'right' }, app);
    }
  });
  paintAges(app, context);
  for (const [level, bounds] of Object.entries(app.meta.bounds)) drawBounds(app, context, LEVELS.indexOf(level), bounds);
}

function drawBounds(app, context, kind, bounds) {
  const { view, theme } = app;
  if (!app.ageLevels.includes(kind)) return;
  for (const us of bounds) {
    const y = Math.round(app.tracks.ages.top + heightOfAge(app, kind, us)) + .5;
    context.strokeStyle = theme.ink;
    context.lineWidth = 1;
    context.setLineDash([5, 4]);
    context.beginPath();
    context.moveTo(GUTTER, y);
    context.lineTo(GUTTER + view.plot(), y);
    context.stroke();
    context.setLineDash([]);
    if (bounds.length === 1) label(context, span(us), view.width, y, { size: 11, colour: theme.ink, align: 'right' }, app);
  }
}

function paintAges(app, context) {
  const { view, store, theme } = app, { top, height } = app.tracks.ages, ratio = pixelRatio(), { free, measured, promised } = agesOf(app);
  const width = Math.round(view.plot() * ratio), rows = Math.round(height * ratio), image = imageFor(app, 'ages', width, rows);
  const from = lowerBound(store.invoked, view.t0), to = lowerBound(store.invoked, view.t1), scale = width / (view.t1 - view.t0);
  const size = Math.round((to - from < 1500 ? 3.5 : to - from < 12_000 ? 2.5 : 2) * ratio), colours = theme.kinds.map((colour) => pixel(colour)), pale = theme.kinds.map((colour) => pixel(mix(colour, theme.paper, .65)));
  const point = (i, y, tall, colour) => {
    const x = Math.floor((store.invoked[i] - view.t0) * scale), y0 = Math.round(y * ratio);
    for (let dy = 0; dy < tall && y0 + dy < rows; dy++) for (let dx = 0; dx < size && x + dx < width; dx++) image.words[(y0 + dy) * width + x + dx] = colour;
  };
  for (let i = from; i < to; i++) if (store.mask[i] && promised[i] >= 0 && !free[i]) point(i, promised[i] - 1, size, pale[store.kind[i]]);
  for (let i = from; i < to; i++) if (store.mask[i] && measured[i] >= 0 && !free[i]) point(i, measured[i] - 1, size, colours[store.kind[i]]);
  const strip = Math.round((AGE_STRIP - 1) * ratio), odd = [0, pixel(theme.fail), pixel(theme.info), pixel(theme.declined)];
  for (let i = from; i < to; i++) if (store.mask[i] && app.types[i] !== OK && app.ageLevels.includes(store.kind[i])) point(i, pointOfAge(app, i) - 1, strip, odd[app.types[i]]);
  putImage(context, image, GUTTER, top, view.plot(), height);
  context.lineWidth = 1;
  const ringed = new Set(); // one ring per place is enough
  for (let i = from; i < to; i++) {
    if (!free[i] || !store.mask[i] || !(measured[i] >= 0)) continue;
    const x = view.x(store.invoked[i]), place = Math.round(x / 6) * 1000 + Math.round(measured[i] / 6);
    if (ringed.has(place)) continue;
    ringed.add(place);
    context.strokeStyle = theme.kinds[store.kind[i]];
    context.beginPath();
    context.arc(x, top + measured[i], 2.5, 0, 7);
    context.stroke();
  }
}
