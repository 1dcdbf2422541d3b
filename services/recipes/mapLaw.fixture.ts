/** The laws of map and counter, over what was applied: they are what a plain one would be. */
import type { Law } from '../../sim/law.js';
import { type Check, lawOf } from './happenings.fixture.js';
import type { MapContext, MapEvent } from './map.js';

/** That of the map of this name. */
export function mapLaw(machine: string): Law {
  return lawOf({
    machine,
    name: 'Versions Protect',
    sentence: 'An entry that names a version is changed only if that is the one it has.',
    sometimes: { 'somebody was faster': 0, 'an entry of the version that was meant was set': 0 },
    check: (sometimes): Check<MapEvent, MapContext> => {
      return ({ event, before, after }) => {
        const { key, version } = event;
        const present = before?.entries.get(key)?.version ?? 0;
        const isMeant = version === undefined || version === present;
        if (after === undefined) {
          sometimes['somebody was faster']++;
          return isMeant ? `${key} has version ${present}, and was not changed` : undefined;
        }
        if (!isMeant) return `${key} is set, which had version ${present}, not ${version}`;
        const entry = after.entries.get(key);
        if (event.type === 'delete') return entry === undefined ? undefined : `${key} is there`;
        if (version !== undefined) sometimes['an entry of the version that was meant was set']++;
        const isNew = entry !== undefined && entry.version > (before?.version ?? 0);
        return isNew && entry.value === event.value
          ? undefined
          : `${key} is not what it was set to`;
      };
    },
  });
}

/** That of the counter of this name. */
export function counterLaw(machine: string): Law {
  return lawOf({
    machine,
    name: 'Every Addition Counts',
    sentence: 'A counter is the sum of what was added to it.',
    sometimes: { 'something was added': 0 },
    check: (sometimes): Check<{ readonly by: number }, { readonly value: number }> => {
      return ({ event, before, after }) => {
        sometimes['something was added']++;
        const sum = (before?.value ?? 0) + event.by;
        return after?.value === sum ? undefined : `it is ${after?.value}, not ${sum}`;
      };
    },
  });
}
