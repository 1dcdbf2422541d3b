/** The invariants of the map and counter recipes: they behave like their sequential models. */
import type { MapContext, MapEvent } from '../recipes/map.js';
import { type EventCheck, type RecipeLaw, recipeLaw } from './recipeLaw.fixture.js';

/** Returns the invariant for the map machine with this name. */
export function mapLaw(machine: string): RecipeLaw {
  return recipeLaw({
    machine,
    name: 'Versions Protect',
    sentence: 'A write that names a version is applied only if the entry has that version.',
    sometimes: { 'a write conflicted': 0, 'a conditional write succeeded': 0 },
    check: (sometimes): EventCheck<MapEvent, MapContext> => {
      return ({ event, before, after }) => {
        const { key, version } = event;
        const currentVersion = before?.entries.get(key)?.version ?? 0;
        const isVersionExpected = version === undefined || version === currentVersion;
        if (after === undefined) {
          sometimes['a write conflicted']++;
          return isVersionExpected
            ? `${key} has version ${currentVersion}, and was not changed`
            : undefined;
        }
        if (!isVersionExpected)
          return `${key} is set, which had version ${currentVersion}, not ${version}`;
        const entry = after.entries.get(key);
        if (event.type === 'delete')
          return entry === undefined ? undefined : `${key} was not deleted`;
        if (version !== undefined) sometimes['a conditional write succeeded']++;
        const isNew = entry !== undefined && entry.version > (before?.version ?? 0);
        return isNew && entry.value === event.value
          ? undefined
          : `${key} is not what it was set to`;
      };
    },
  });
}

/** Returns the invariant for the counter machine with this name. */
export function counterLaw(machine: string): RecipeLaw {
  return recipeLaw({
    machine,
    name: 'Every Addition Counts',
    sentence: 'A counter is the sum of what was added to it.',
    sometimes: { 'an addition was applied': 0 },
    check: (sometimes): EventCheck<{ readonly by: number }, { readonly value: number }> => {
      return ({ event, before, after }) => {
        sometimes['an addition was applied']++;
        const sum = (before?.value ?? 0) + event.by;
        return after?.value === sum ? undefined : `it is ${after?.value}, not ${sum}`;
      };
    },
  });
}
