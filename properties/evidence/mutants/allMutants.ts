/**
 * Mutation testing of the search: known bugs are put back into the code, and the search must find
 * each one. A mutant that survives shows a gap in the schedules or the invariants.
 *
 * A mutant (mutant.ts) injects its bug in one of three ways: by changing source text
 * (sourceReplacement.ts), by providing another guard or action to the server's machine, or by
 * replacing a method on a prototype. Text changes are applied by a module loader
 * (nodeMutantLoad.ts), so they need a process of their own.
 *
 * A mutant is killed by random search (mutantSearch.ts), by a schedule written for it
 * (mutantSchedules.ts) or, failing both, by the unit test that it names. `npm run test:mutants`
 * runs all mutants. `npm test` only checks that each still applies to the code
 * (allMutants.test.ts).
 */

import { backupMutants } from './backups.js';
import { callbackMutants } from './callbacks.js';
import { causeMutants } from './causes.js';
import { clientMutants } from './clients.js';
import { codecMutants } from './codec.js';
import { dataTypeMutants } from './dataTypes.js';
import { defaultsMutants } from './defaults.js';
import { deployMutants } from './deploys.js';
import { designMutants } from './designs.js';
import { feedMutants } from './feeds.js';
import { jobMutants } from './jobs.js';
import { keyValueMutants } from './keyValue.js';
import { membershipMutants } from './membership.js';
import type { Mutant } from './mutant.js';
import { readMutants } from './reads.js';
import { rejectionMutants } from './rejectedMessages.js';
import { replicatedMutants } from './replicated.js';
import { replicationMutants } from './replication.js';
import { shardMutants } from './shards.js';
import { snapshotMutants } from './snapshots.js';
import { storageMutants } from './storage.js';
import { transactionMutants } from './transactions.js';
import { transferMutants } from './transfer.js';
import { voteMutants } from './votes.js';

/** The mutants by topic, in the order in which the report lists them. */
export const mutantTopics: Readonly<Record<string, readonly Mutant[]>> = {
  'Elections and votes': voteMutants,
  'Replication and commitment': replicationMutants,
  'Reads and leases': readMutants,
  Membership: membershipMutants,
  'Snapshots, restart, compaction': snapshotMutants,
  'Leadership transfer': transferMutants,
  'Clients and state machine': clientMutants,
  'Callbacks that call the server': callbackMutants,
  'Shard moves': shardMutants,
  'Members, snapshots, leases and moves in fuzzers': designMutants,
  'Cross-group transactions': transactionMutants,
  'Router, hosting and Redis front end': keyValueMutants,
  'Collections, scripts and blocking pops': dataTypeMutants,
  'Replicated actors': replicatedMutants,
  'Deploys and work in flight': deployMutants,
  'Rejected messages and events': rejectionMutants,
  'Defaults of calls': defaultsMutants,
  'Feeds of changes': feedMutants,
  'Needless disruptions': causeMutants,
  MapReduce: jobMutants,
  Backups: backupMutants,
  'Log store': storageMutants,
  'Wire format': codecMutants,
};

export const allMutants: readonly Mutant[] = Object.values(mutantTopics).flat();
