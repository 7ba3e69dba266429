// What the page remembers: the last five minutes, as the server does.

const KEPT = { frames: 3000, others: 500 };

function keep(list, one, most) {
  list.push(one);
  if (list.length > most) list.shift();
}

export class Past {
  frames = [];
  violations = [];
  own = [];          // what the visitor wrote and read
  #faults = new Map();

  add = {
    frame: (frame) => keep(this.frames, frame, KEPT.frames),
    violation: (violation) => keep(this.violations, violation, KEPT.others),
    own: (operation) => keep(this.own, operation, KEPT.others),
    fault: (fault) => { // comes again when it is over
      this.#faults.set(fault.id, { ...fault, detail: fault.detail.replace(/^(?=\d)/, 'link ') }); // "1–2 cut" names a link
      if (this.#faults.size > KEPT.others) this.#faults.delete(this.#faults.keys().next().value);
    },
  };

  get faults() { return [...this.#faults.values()]; }
  get isExcerpt() { return this.frames.length === KEPT.frames; }
  get begin() { return this.frames[0].at; }
  get end() { return this.frames.at(-1).at; }

  /** How many frames had come by that time; the first one counts always. */
  #count(at) {
    let [least, most] = [1, this.frames.length];
    while (least < most) {
      const middle = (least + most + 1) >> 1;
      if (this.frames[middle - 1].at <= at) least = middle;
      else most = middle - 1;
    }
    return least;
  }

  /** The frames from one time to another, and the one before them. */
  between(from, to) { return this.frames.slice(this.#count(from) - 1, this.#count(to)); }

  frameAt(at) { return this.frames[this.#count(at) - 1]; }
}
