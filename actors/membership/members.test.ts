import { expect, it } from 'vitest';
import { changeTo, joint, settled } from '../../machines/change.js';
import {
  type Configuration,
  configuration,
  encodeConfiguration,
} from '../../machines/configuration.js';
import type { ServerContext } from '../../machines/context.js';
import { Log } from '../../machines/log.js';
import { entry, members, snapshotAt } from '../../properties/support/script.js';
import { peersOf } from './reach.js';

/** Returns the context of a restarted server with these configurations and commit index 0. */
function restartedWith(configurations: readonly Configuration[]): ServerContext {
  const entries = configurations.map((c, i) =>
    entry(i + 1, 1, encodeConfiguration(c), 'configuration'),
  );
  const latest = { ...configurations.at(-1)!, index: entries.length };
  const known = { log: Log.empty().append(entries), snapshot: snapshotAt(0, 0), commitIndex: 0 };
  return { ...known, configuration: latest } as ServerContext;
}

/** Returns every configuration of two changes: S4 replaces S1, then S5 replaces S2. */
function twoChanges(): readonly Configuration[] {
  const at = (c: Configuration) => ({
    ...c,
    members: c.members.map((member) => ({ ...member, address: `at ${member.id}` })),
  });
  const founded = at(configuration(1, members(['S1', 'S2', 'S3'])));
  const replaced = (c: Configuration, wanted: string[]) => {
    const learning = at(changeTo(c, wanted, members(wanted)));
    return [learning, joint(learning), settled(joint(learning))];
  };
  const first = replaced(founded, ['S2', 'S3', 'S4']);
  return [founded, ...first, ...replaced(first.at(-1)!, ['S3', 'S4', 'S5'])];
}

it('a restarted server does not dial peers whose removal must have been committed', () => {
  const steps = twoChanges();
  const sought = (count: number) =>
    Object.keys(peersOf(restartedWith(steps.slice(0, count))).servers).toSorted();
  expect(sought(steps.length)).toEqual(['S2', 'S3', 'S4', 'S5']);
  expect(sought(steps.length - 1)).toEqual(['S2', 'S3', 'S4', 'S5']);
  expect(sought(4)).toEqual(['S1', 'S2', 'S3', 'S4']);
  expect(peersOf(restartedWith(steps)).retired).toEqual(['S1']);
});
