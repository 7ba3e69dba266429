// Keeps each member's per-second samples between updates, and aggregates them.
import {sum} from "./format.js";

const KEPT_SAMPLES = 600;
const RECENT_SAMPLES = 15;  // as many as /cluster returns
const MAX_SKEW_MS = 3000;
const MAX_JITTER_MS = 500;  // a longer time that no sample covers is a gap

// A sample covers the second before it, and the time by which it was late.
const lengthOf = (sample) => 1000 + (sample.late_ms ?? 0);
const samplesOf = ({parts}) => parts.flatMap((part) => part.samples);

// The periods without samples, as [begin, end] on the member's clock. A node loses its samples when it restarts.
function gapsOf({samples, silent}) {
  const gaps = samples.map((sample, i) => [samples[i - 1]?.at_ms ?? -Infinity, sample.at_ms - lengthOf(sample)]);
  if (silent) gaps.push([samples.at(-1)?.at_ms ?? -Infinity, Infinity]);
  return gaps.filter(([begin, end]) => end - begin > MAX_JITTER_MS);
}

export class History {
  #members = new Map();  // by id: {samples, shift, silent}

  // Returns false if earlier samples are missing, which /cluster/history can supply.
  add(overview) {
    let complete = true;
    const members = new Map();
    for (const {id, seconds} of overview.members) {
      const known = this.#members.get(id) ?? {samples: [], shift: 0};
      members.set(id, known);
      known.silent = !seconds;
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

  // Returns `count` intervals of `step` ms from `start`, for one member, or for all if `node` is null. Each is {parts, missing}.
  // `parts` has {id, samples, seconds} for each member with samples in it, and `missing` the nodes that lack some or all.
  intervals(node, start, step, count) {
    const intervals = Array.from({length: count}, () => ({parts: [], missing: []}));
    for (const [id, member] of this.#members) {
      if (node != null && id !== node) continue;
      const from = start - member.shift, gaps = gapsOf(member);
      const own = Map.groupBy(member.samples, (sample) => Math.floor((sample.at_ms - from) / step));
      intervals.forEach(({parts, missing}, i) => {
        const samples = own.get(i);
        if (samples) parts.push({id, samples, seconds: sum(samples, lengthOf) / 1000});
        if (!samples || gaps.some(([begin, end]) => begin < from + (i + 1) * step && end > from + i * step)) missing.push(id);
      });
    }
    if (node == null) intervals.forEach((interval) => interval.missing.push(...this.#removedLeaders(interval)));
    return intervals;
  }

  // The last ten seconds, as one interval.
  recent(node, now) {
    return this.intervals(node, now - 10000, 10000 + MAX_SKEW_MS, 1)[0];
  }

  // A removed member takes its statistics with it. The others' samples reveal that if it was the leader.
  #removedLeaders(interval) {
    return new Set(samplesOf(interval).map(({leader}) => leader).filter((leader) => leader && !this.#members.has(leader)));
  }
}

// These functions reduce one interval to a number, or to null if it has no data.

// With missing samples, a rate is a lower bound, and a rate of zero says nothing.
export function perSecond({parts, missing}, countOf) {
  return sum(parts, (part) => sum(part.samples, countOf) / part.seconds) || (missing.length ? null : 0);
}

const summaries = (interval, summaryOf) => samplesOf(interval).map(summaryOf).filter((summary) => summary?.count);

export function mean(interval, summaryOf, valueOf = (summary) => summary.mean_us) {
  const all = summaries(interval, summaryOf);
  return all.length ? sum(all, (summary) => summary.count * (valueOf(summary) ?? 0)) / sum(all, (summary) => summary.count) : null;
}

// A gateway reports its waits as totals, because another node may count the requests.
export function stageMean(interval, summaryOf, stage) {
  const count = sum(summaries(interval, summaryOf), (summary) => summary.count);
  const waited = sum(samplesOf(interval), (sample) => summaryOf(sample)?.waits_us?.[stage] ?? 0);
  return count ? mean(interval, summaryOf, (summary) => summary.stages_us?.[stage]) + waited / count : null;
}

// Percentiles cannot be averaged, so this is the highest of any node and second.
export function p99(interval, summaryOf) {
  const all = summaries(interval, summaryOf);
  return all.length ? Math.max(...all.map((summary) => summary.p99_us)) : null;
}
