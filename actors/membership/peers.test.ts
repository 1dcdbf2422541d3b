import { expect, it } from 'vitest';
import {
  type Configuration,
  configuration,
  encodeConfiguration,
} from '../../machines/state/configuration.js';
import type { ServerContext } from '../../machines/state/context.js';
import { Log } from '../../machines/state/log.js';
import {
  changeTo,
  jointConfiguration,
  settledConfiguration,
} from '../../machines/state/membershipChange.js';
import { entry, members, snapshotAt } from '../../testSupport/charts/script.js';
import { peersOf } from './peers.js';

/** Returns the context of a restarted server with these configurations and commit index 0. */
function restartedWith(configurations: readonly Configuration[]): ServerContext {
  const entries = configurations.map((config, i) =>
    entry(i + 1, 1, encodeConfiguration(config), 'configuration'),
  );
  const latest = { ...configurations.at(-1)!, index: entries.length };
  const recovered = {
    log: Log.empty().append(entries),
    snapshot: snapshotAt(0, 0),
    commitIndex: 0,
  };
  return { ...recovered, configuration: latest } as ServerContext;
}

/** Returns every configuration of two changes: S4 replaces S1, then S5 replaces S2. */
function twoChanges(): readonly Configuration[] {
  const withAddresses = (config: Configuration) => ({
    ...config,
    members: config.members.map((member) => ({ ...member, address: `at ${member.id}` })),
  });
  const initial = withAddresses(configuration(1, members(['S1', 'S2', 'S3'])));
  const replaced = (config: Configuration, wanted: string[]) => {
    const learning = withAddresses(changeTo(config, wanted, members(wanted)));
    return [
      learning,
      jointConfiguration(learning),
      settledConfiguration(jointConfiguration(learning)),
    ];
  };
  const first = replaced(initial, ['S2', 'S3', 'S4']);
  return [initial, ...first, ...replaced(first.at(-1)!, ['S3', 'S4', 'S5'])];
}

it('a restarted server does not dial peers whose removal must have been committed', () => {
  const steps = twoChanges();
  const peerIds = (count: number) =>
    Object.keys(peersOf(restartedWith(steps.slice(0, count))).servers).toSorted();
  expect(peerIds(steps.length)).toEqual(['S2', 'S3', 'S4', 'S5']);
  expect(peerIds(steps.length - 1)).toEqual(['S2', 'S3', 'S4', 'S5']);
  expect(peerIds(4)).toEqual(['S1', 'S2', 'S3', 'S4']);
  expect(peersOf(restartedWith(steps)).retired).toEqual(['S1']);
});

it('finds the committed configuration in the first entry of the log', () => {
  const context = restartedWith(twoChanges().slice(2, 4));
  expect(peersOf(context).servers).toHaveProperty('S1', 'at S1');
});
