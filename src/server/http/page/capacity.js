// Describes the key count and the memory of a member.
import {bytes, count, duration} from "./format.js";

const OLD_COUNT_MS = 5000;

export const keyCount = (keys) => (keys.exact ? "" : "about ") + count(keys.count);
export const keyCountAge = (keys) => keys.age_ms > OLD_COUNT_MS ? `as of ${duration(keys.age_ms * 1000)} ago` : "counted just now";
export const memoryShare = (memory) => memory.bytes / memory.budget_bytes;
export const memoryBudget = (memory) => `${Math.floor(100 * memoryShare(memory))}% of ${bytes(memory.budget_bytes)}`;
