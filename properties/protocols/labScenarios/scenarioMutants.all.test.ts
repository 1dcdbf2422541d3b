/**
 * Shows that each check of the scenario table can fail, by playing rows with a bug or a bad setup.
 */

import { describe, expect, it } from 'vitest';
import { Applier } from '../../../actors/applying/applier.js';
import type { BytesStateMachine } from '../../../actors/applying/bytesStateMachine.js';
import { SessionTable } from '../../../actors/applying/sessions.js';
import { WalBatches } from '../../../actors/store/wal/walBatches.js';
import * as following from '../../../machines/rules/following.js';
import * as leading from '../../../machines/rules/leading.js';
import * as reading from '../../../machines/rules/reads.js';
import type { EventOf, RuleResult, ServerContext } from '../../../machines/state/context.js';
import type { Entry } from '../../../machines/state/entry.js';
import { rule } from '../../../machines/xstate/rule.js';
import { type KvCommand, kvMachine } from '../../evidence/labs/lab/kvMachine.js';
import type { LabCluster } from '../../evidence/labs/lab/labCluster.js';
import { playScenario } from '../../evidence/labs/lab/runScenario.js';
import { scenarios } from '../../evidence/labs/raft/scenarios.js';
import { type Mutant, provide, withMutant } from '../../evidence/mutants/mutant.js';
import type { Scenario } from './lab/scenario.js';

interface ScenarioMutant extends Pick<Mutant, 'machine' | 'part'> {
  readonly rows: readonly string[];
  readonly bug: string;
  readonly change?: Partial<Scenario<LabCluster>>;
  readonly failure: RegExp;
}

const scenarioMutants: readonly ScenarioMutant[] = [
  {
    rows: ['R1'],
    bug: 'no heartbeats',
    machine: provide({ actions: { sendHeartbeats: rule(sendNoHeartbeats) } }),
    failure: /the term was/u,
  },
  {
    rows: ['R4', 'R8', 'R18'],
    bug: 'followers that never learn the commit index',
    machine: provide({ actions: { acceptEntries: rule(acceptUncommitted) } }),
    failure: /did not agree/u,
  },
  {
    rows: ['R2', 'R3'],
    bug: 'candidates that win without a majority',
    machine: provide({ guards: { hasMajority: () => true } }),
    failure: /expected no leader|two leaders share a term|Election Safety/u,
  },
  {
    rows: ['R5'],
    bug: 'more followers than the byte budget allows',
    change: { servers: 5 },
    failure: /took \d+ bytes/u,
  },
  {
    rows: ['R6', 'R7', 'R9'],
    bug: 'a leader that commits without a quorum',
    machine: provide({ actions: { recordOwnMatch: rule(commitAlone) } }),
    failure: /have applied something at/u,
  },
  {
    rows: ['R11', 'R12', 'R20'],
    bug: 'a leader that commits without a quorum, so that logs diverge',
    machine: provide({ actions: { recordOwnMatch: rule(commitAlone) } }),
    failure: /Applied In Order|Leader Completeness|Log Matching|State Machine Safety/u,
  },
  {
    rows: ['R12'],
    bug: 'a leader that never decrements nextIndex',
    machine: provide({ actions: { backTrack: rule(() => ({ patch: {}, effects: [] })) } }),
    failure: /did not agree/u,
  },
  {
    rows: ['R13'],
    bug: 'a hundred heartbeats a second',
    change: { settings: { heartbeatMs: 10 } },
    failure: /took \d+ (RPCs|messages)/u,
  },
  {
    rows: ['R14', 'R15', 'R16', 'R17', 'K6'],
    bug: 'a store that keeps no commands',
    part: {
      target: WalBatches.prototype,
      method: 'addEntry',
      wrap: (addEntry) =>
        function (this: WalBatches, entry: Entry) {
          if (entry.kind === 'command') this.addKnownStore('nobody', 'nothing');
          else addEntry.call(this, entry);
        },
    },
    failure: /Applied In Order|did not agree|is at 4|Recovery|Leader Completeness/u,
  },
  {
    rows: ['R22', 'R24', 'R26'],
    bug: 'no snapshots',
    change: { snapshotEvery: 1_000_000 },
    failure: /the Raft state of server \d has \d+ bytes/u,
  },
  {
    rows: ['R23', 'R25', 'K21'],
    bug: 'followers that ignore snapshot chunks',
    machine: provide({ actions: { takeChunk: rule(() => ({ patch: {}, effects: [] })) } }),
    failure: /did not agree|did not finish/u,
  },
  {
    rows: ['R27', 'R28'],
    bug: 'the last entry of a snapshot applied twice',
    part: {
      target: Applier.prototype,
      method: 'adoptSnapshot',
      wrap: (become) =>
        function (this: Applier, head) {
          const index = Math.max(0, head.base.index - 1);
          return become.call(this, { ...head, base: { ...head.base, index } });
        },
    },
    failure: /Applied In Order/u,
  },
  {
    rows: ['K1'],
    bug: 'a store that drops some appends',
    change: { stateMachine: () => lossyStore() },
    failure: /client 0 read|is lost/u,
  },
  {
    rows: ['K1'],
    bug: 'unexpected snapshots',
    change: { settings: { snapshotAfterEntries: 10 } },
    failure: /\d+ snapshots were taken/u,
  },
  {
    rows: ['K8', 'K19'],
    bug: 'sessions that cache no results',
    part: { target: SessionTable.prototype, method: 'cacheResult', wrap: () => () => {} },
    failure: /is duplicated|more than was appended|read/u,
  },
  {
    rows: ['K20'],
    bug: 'a leader that never steps down and does not confirm reads',
    machine: provide({
      guards: { hasLostQuorum: () => false },
      actions: { startReadRound: rule(reading.confirmByLease) },
    }),
    failure: /the minority responded/u,
  },
  {
    rows: ['K12'],
    bug: 'a log without a limit',
    change: { settings: {} },
    failure: /the Raft state of server \d has \d+ bytes/u,
  },
  {
    rows: ['K18'],
    bug: 'a slow network',
    change: { unreliable: true },
    failure: /did not finish within 33333/u,
  },
  {
    rows: ['K22'],
    bug: 'a snapshot with padding',
    change: { stateMachine: () => paddedStore() },
    failure: /a snapshot has \d+ bytes/u,
  },
];

describe('a row of the scenario table fails with', () => {
  for (const { rows, bug, failure, change = {}, machine, part } of scenarioMutants) {
    for (const row of rows) {
      it(`${bug} (${row})`, () => {
        const scenario = { ...scenarios.find((candidate) => candidate.row === row)!, ...change };
        const result = withMutant({ part }, () => playScenario(scenario, 1, [], machine));
        expect(result.failure).toMatch(failure);
      });
    }
  }
});

function sendNoHeartbeats(context: ServerContext, event: EventOf<'timer.heartbeat'>): RuleResult {
  const { patch, effects } = leading.sendHeartbeats(context, event);
  return { patch, effects: effects.filter(({ type }) => type !== 'send') };
}

function acceptUncommitted(
  context: ServerContext,
  event: EventOf<'AppendEntriesRequest'>,
): RuleResult {
  return following.acceptEntries(context, { ...event, leaderCommit: 0 });
}

function commitAlone(context: ServerContext, event: EventOf<'persisted'>): RuleResult {
  const { patch, effects } = leading.recordOwnMatch(context, event);
  const commitIndex = Math.max(patch.commitIndex ?? 0, context.commitIndex, event.lastIndex);
  const hasAdvanced = commitIndex > context.commitIndex;
  if (!hasAdvanced) return { patch, effects };
  const others = effects.filter(({ type }) => type !== 'apply');
  return { patch: { ...patch, commitIndex }, effects: [{ type: 'apply', commitIndex }, ...others] };
}

function lossyStore() {
  const store = kvMachine();
  let count = 0;
  const apply: typeof store.apply = (command: KvCommand, entry) =>
    command.type === 'append' && ++count % 50 === 0 ? null : store.apply(command, entry);
  return { ...store, apply };
}

function paddedStore() {
  const store = kvMachine();
  const snapshot: BytesStateMachine['snapshot'] = function* () {
    yield* store.snapshot();
    yield new Uint8Array(600).fill(32);
  };
  return { ...store, snapshot };
}
