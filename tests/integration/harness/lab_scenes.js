// Evaluated in the lab's page by lab_page_test.py. It plays every scene against forged frames, and returns what each one says.

Promise.all([import('./scene.js'), import('./scenes.js')]).then(async ([{ play }, { SCENES }]) => {
  const IDS = [1, 2, 3], MINUTE = 60e6;
  const REPLY = { fenced: 'yours', unfenced: 'yours', stopped_ms: 9, written_ms: 1 }; // no scene expects these results
  const settle = () => new Promise((resolve) => { setTimeout(resolve); });

  /** Node 1 leads, and no node serves any read. `first` changes node 1, and `link` is the state of the link from 2 to 3. */
  function frame(at, bug, { first = {}, link = 'ok' } = {}) {
    const nodes = IDS.map((node) => ({ node, state: 'up', disk: 'ok', clock: 'ok', value: 5, reads: [], role: 'follower' }));
    Object.assign(nodes[0], { role: 'leader' }, first);
    const links = IDS.flatMap((a) => IDS.filter((b) => b !== a).map((b) => [a, b, a === 2 && b === 3 ? link : 'ok', 0]));
    return { at, bug, through: first.state ? 2 : 1, nodes, links };
  }

  /** Plays a scene until its commands have been answered. */
  async function start(scene, fails = false) {
    const run = { restarted: false };
    let acting = false;
    const order = async (command, fields, onError) => acting && fails ? onError('no reply') : REPLY;
    const { say } = play(scene, { order, choose() {}, end() {}, again() { run.restarted = true; } });
    const show = (at, changes) => say(frame(at, scene.bug ?? 'some-bug', changes), 0);
    run.press = (at) => show(at)[2][0][1]();
    run.read = (at, changes) => {
      const [title, text, [[button]]] = show(at, changes);
      return `${title} ${text} [${button}]`;
    };
    await settle();
    run.press(0); // the guess
    acting = true;
    run.press(0);
    await settle();
    run.read(0);
    return run;
  }

  async function stories(scene) {
    const story = {}, plain = await start(scene), paused = await start(scene);
    story.unexpected = plain.read(MINUTE);
    plain.press(MINUTE);
    story.healed = plain.read(MINUTE);
    story.paused = paused.read(1, { first: { state: 'paused' } });
    paused.read(2);
    story.restarted = paused.restarted;
    story.killed = (await start(scene)).read(1, { first: { state: 'down' } });
    story.narrowed = (await start(scene)).read(1, { link: 'narrow' });
    story.failed = (await start(scene, true)).read(1);
    return [scene.title, story];
  }
  return Object.fromEntries(await Promise.all(SCENES.map(stories)));
});
