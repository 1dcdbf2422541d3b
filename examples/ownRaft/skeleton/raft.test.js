/** The tests of the labs. To run one part: `node --test --test-name-pattern=2A raft.test.js`. */
// @ts-check
import { test } from 'node:test';
import { assertRaftAsync } from 'raftchart/properties';
import { Raft } from './raft.js';

part('2A', ['InitialElection', 'ReElection', 'ManyElections']);
part('2B', [
  'BasicAgree',
  'RPCBytes',
  'FollowerFailure',
  'LeaderFailure',
  'FailAgree',
  'FailNoAgree',
  'ConcurrentStarts',
  'Rejoin',
  'Backup',
  'Count',
]);
part('2C', [
  'Persist1',
  'Persist2',
  'Persist3',
  'Figure8',
  'UnreliableAgree',
  'Figure8Unreliable',
  'ReliableChurn',
  'UnreliableChurn',
]);
part('2D', [
  'SnapshotBasic',
  'SnapshotInstall',
  'SnapshotInstallUnreliable',
  'SnapshotInstallCrash',
  'SnapshotInstallUnCrash',
  'SnapshotAllCrash',
  'SnapshotInit',
]);

/**
 * Adds a test for each scenario, and a random search for the bugs that the scenarios miss.
 * @param {'2A' | '2B' | '2C' | '2D'} lab
 * @param {string[]} names
 */
function part(lab, names) {
  /** @param {{ scenarios: string[], runs?: number }} options */
  const check = async (options) => {
    await assertRaftAsync({
      make: (host) => new Raft(host),
      lab,
      reportDirectory: 'reports',
      ...options,
    });
  };
  for (const name of names)
    void test(`${lab} ${name}`, () => check({ scenarios: [name], runs: 0 }));
  void test(`${lab} random faults`, () => check({ scenarios: [] }));
}
