/** Where mutants are hunted: what runs are drawn from, and how one is played. */
import type { server as serverMachine } from '../../machines/server.js';
import type { Run } from '../../sim/run.js';
import type { Case } from '../search/campaign.js';
import { play } from '../search/play.js';
import { type Schedules, schedules } from '../search/schedules.js';
import { playShards, type ShardsCase } from '../shards/playShards.js';
import { shardSchedules } from '../shards/shardSchedules.js';
import { playTransactions, type TransactionsCase } from '../transactions/playTransactions.js';
import { transactionSchedules } from '../transactions/transactionSchedules.js';

export interface HuntingGround {
  readonly schedules: Schedules;
  /** Plays one case to its end, or to the first broken law, with this machine for the servers. */
  play(one: Case, machine?: typeof serverMachine): Run;
}

/** The ordinary search: one cluster. */
export const oneCluster: HuntingGround = {
  schedules: schedules(),
  play: (one, machine) => play(one, { machine }),
};

/** Groups between which shards move. */
export const movingShards: HuntingGround = {
  // Their commands are no numbers, which matters to nobody who only plays and shrinks them.
  schedules: shardSchedules() as Schedules<unknown> as Schedules,
  play: (one, machine) => playShards(one as ShardsCase, { machine }),
};

/** Groups over which transactions go, and between which shards move. */
export const transactions: HuntingGround = {
  schedules: transactionSchedules() as Schedules<unknown> as Schedules,
  play: (one) => playTransactions(one as TransactionsCase),
};
