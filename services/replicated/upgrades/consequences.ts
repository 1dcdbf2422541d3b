/** Describes what adapting does to one instance, by comparing it with its adapted draft. */
import type { StateValue } from 'xstate';
import { isInline } from '../../../machines/xstateInternals.js';
import { parseState } from '../packing/packedState.js';
import type { DraftBase } from '../stepResult.js';

/** Work is named by its `src`, by the id of inline logic, or as `timer` and its event. */
export interface Consequences {
  readonly before: StateValue;
  readonly after: StateValue;
  readonly started: readonly string[];
  readonly cancelled: readonly string[];
  /** The timers that adapting has made due. */
  readonly firing: readonly string[];
}

export function consequencesOf(stored: DraftBase, adapted: DraftBase, nowMs: number): Consequences {
  const [old, next] = [pendingWorkOf(stored, nowMs), pendingWorkOf(adapted, nowMs)];
  const onlyIn = (a: Map<string, string>, b: Map<string, string>): string[] =>
    [...a].flatMap(([key, name]) => (b.has(key) ? [] : name));
  const [started, cancelled] = [onlyIn(next.all, old.all), onlyIn(old.all, next.all)];
  const firing = onlyIn(next.due, old.due);
  return { before: old.value, after: next.value, started, cancelled, firing };
}

function pendingWorkOf(instance: DraftBase, nowMs: number) {
  const { value, status, actors = [] } = parseState(instance.text);
  const { timers, activities } = instance.failure ?? instance;
  const [all, due] = [new Map<string, string>(), new Map<string, string>()];
  for (const { number, id, source } of activities)
    all.set(`${number}`, isInline(source) ? id : source);
  for (const { number, id, src, hasEnded } of status === 'done' ? [] : actors)
    if (!hasEnded && !activities.some(({ actor }) => actor === number))
      all.set(`child ${number}`, isInline(src) ? id : src);
  for (const { number, event, dueMs } of timers.filter((it) => it.event !== undefined)) {
    all.set(`${number}`, `timer ${Object(event).type.replace(/^xstate\./u, '')}`);
    if (dueMs <= nowMs) due.set(`${number}`, all.get(`${number}`)!);
  }
  return { value: value as StateValue, all, due };
}
