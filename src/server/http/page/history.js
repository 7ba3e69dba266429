// Keeps each member's per-second samples between updates, and aggregates them.
import {sum} from "./format.js";

const KEPT_SAMPLES = 600;
const RECENT_SAMPLES = 15;  // as many as /cluster returns
const MAX_SKEW_MS = 3000;

export class History {
  #members = new Map();  // by id: {samples, shift}

  // Returns false if earlier samples are missing, which /cluster/history can supply.
  add(overview) {
    let complete = true;
    const members = new Map();
    for (const {id, seconds} of overview.members) {
      const known = this.#members.get(id) ?? {samples: [], shift: 0};
      members.set(id, known);
      if (!seconds) continue;
      const overlap = known.samples.findIndex((sample) => sample.at_ms >= seconds[0].at_ms);
      if (overlap < 0 && seconds.length === RECENT_SAMPLES) complete = false;
      known.samples = [...known.samples.slice(0, overlap < 0 ? undefined : overlap), ...seconds].slice(-KEPT_SAMPLES);
      // A member's clock may differ from that of the serving node.
      const shift = overview.at_ms - seconds.at(-1).at_ms;
      if (Math.abs(shift - known.shift) > MAX_SKEW_MS) known.shift = shift;
    }
    this.#members = members;
    return complete;
  }

  // Returns `count` intervals of `step` ms from `start`. Each is a list of {id, samples, seconds} for the members with samples in it.
  intervals(ids, start, step, count) {
    const intervals = Array.from({length: count}, () => []);
    for (const id of ids) {
      const {samples, shift} = this.#members.get(id);
      samples.forEach((sample, i) => {
        const parts = intervals[Math.floor((sample.at_ms + shift - start) / step)];
        if (!parts) return;
        if (parts.at(-1)?.id !== id) parts.push({id, samples: [], seconds: 0});
        parts.at(-1).samples.push(sample);
        parts.at(-1).seconds += Math.max(1, i ? Math.round((sample.at_ms - samples[i - 1].at_ms) / 1000) : 1);
      });
    }
    return intervals;
  }

  // The last ten seconds, as one interval.
  recent(ids, now) {
    return this.intervals(ids, now - 10000, 10000 + MAX_SKEW_MS, 1)[0];
  }
}

// These functions reduce one interval to a number, or to null if it has no data.

export const perSecond = (parts, countOf) => parts.length ? sum(parts, (part) => sum(part.samples, countOf) / part.seconds) : null;

const summaries = (parts, summaryOf) => parts.flatMap((part) => part.samples.map(summaryOf)).filter((summary) => summary?.count);

export function mean(parts, summaryOf, valueOf = (summary) => summary.mean_us) {
  const all = summaries(parts, summaryOf);
  return all.length ? sum(all, (summary) => summary.count * (valueOf(summary) ?? 0)) / sum(all, (summary) => summary.count) : null;
}

// A gateway reports its waits as totals, because another node may count the requests.
export function stageMean(parts, summaryOf, stage) {
  const count = sum(summaries(parts, summaryOf), (summary) => summary.count);
  const waited = sum(parts.flatMap((part) => part.samples), (sample) => summaryOf(sample)?.waits_us?.[stage] ?? 0);
  return count ? mean(parts, summaryOf, (summary) => summary.stages_us?.[stage]) + waited / count : null;
}

// Percentiles cannot be averaged, so this is the highest of any node and second.
export function p99(parts, summaryOf) {
  const all = summaries(parts, summaryOf);
  return all.length ? Math.max(...all.map((summary) => summary.p99_us)) : null;
}
