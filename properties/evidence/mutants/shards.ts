/** Mutants of shard moves: bugs in the source group, the destination group and the coordinator. */

import { operatorLawName } from '../searches/layers/moves/shardOperator.js';
import { clientLawNames } from '../searches/shards/clientCalls.js';
import { rollbackLawName } from '../searches/shards/rollbackPrograms.js';
import type { Mutant } from './mutant.js';
import { layerSpace, shardMoveSpace } from './searchSpace.js';
import { replaceIn } from './sourceReplacement.js';

const moveFile = 'services/platform/sharding/shards/moves/moveMachine.ts';
const tableFile = 'services/platform/sharding/shards/shardTable.ts';
const incomingMovesFile = 'services/platform/sharding/shards/moves/incomingMoves.ts';
const moverFile = 'services/platform/sharding/shards/moves/shardMover.ts';
const routerFile = 'services/platform/sharding/shards/routing/machineRouter.ts';
const rebalancerFile = 'services/platform/sharding/shards/moves/rebalancer.ts';
const shardedFile = 'services/platform/sharding/shards/sharded.ts';

/** The test file that tries all event orders. It catches bugs that random runs rarely hit. */
const exhaustiveTest = 'properties/services/shards/interleavings.all.test.ts';

const oneOwnerLaw = 'One Owner';
const movesFinishLaw = 'Nobody Holds for Ever';
const linearizabilityLaw = 'Linearizability';

const mutants: Readonly<Record<string, Omit<Mutant, 'id'>>> = {
  'taken-back': {
    bug: 'A source that gets no response from the destination serves the shards again.',
    breaks: [oneOwnerLaw],
    text: replaceIn(
      moverFile,
      "const onNoResponse = () => this.#sendEvent({ type: 'lost' });",
      "const onNoResponse = () => this.#sendEvent({ type: 'refused' });",
    ),
  },
  'accepted-move-aborted': {
    bug: 'An upgraded source aborts a move that an older destination has already accepted.',
    breaks: [oneOwnerLaw],
    unitTest: 'services/replicated/log/sharding/shardTransfer.test.ts',
    text: replaceIn(moverFile, ' && !this.#mayBeDecided', ''),
  },
  'prerequisite-checked-once': {
    bug: 'A source that is upgraded between two chunks sends data that its destination misreads.',
    breaks: [oneOwnerLaw],
    unitTest: 'services/replicated/log/sharding/shardTransfer.test.ts',
    text: replaceIn(
      moverFile,
      'this.#isPrerequisiteMet ? undefined',
      'this.#isPrerequisiteMet || chunkIndex > 0 ? undefined',
    ),
  },
  'abort-forgotten': {
    bug: 'A source whose abort of a move has timed out sends the shards after all.',
    breaks: [oneOwnerLaw],
    unitTest: 'services/platform/sharding/shards/moves/rebalancer.test.ts',
    text: replaceIn(
      moverFile,
      '() => this.#proposeEnd(isTaken); this.#cancelTimer',
      '() => this.#startAttempt(); this.#cancelTimer',
    ),
  },
  'served-while-given': {
    bug: 'A source serves shards that are migrating.',
    breaks: [oneOwnerLaw],
    text: replaceIn(
      tableFile,
      'const move = rangeContaining(this.#openMoves, shard);',
      'const move = undefined;',
    ),
  },
  floor: {
    bug: 'A destination discards finished decisions without raising its low watermark.',
    breaks: [oneOwnerLaw],
    unitTest: exhaustiveTest,
    text: replaceIn(incomingMovesFile, 'source.floor = floor;', ''),
  },
  'floor-too-high': {
    bug: 'A source reports all its moves as finished while some are in progress.',
    breaks: [movesFinishLaw],
    text: replaceIn(
      tableFile,
      'return this.#openMoves[0]?.move ?? this.#nextMove;',
      'return this.#nextMove;',
    ),
  },
  snapshots: {
    bug: 'Snapshots omit which shards a group owns.',
    breaks: [oneOwnerLaw, 'Equal State'],
    text: replaceIn(
      'services/platform/sharding/shards/shardedSnapshot.ts',
      'if (table === undefined) return state;',
      'return state;',
    ),
  },
  'attempts-mixed': {
    bug: 'Chunks of two attempts are combined in order of arrival.',
    breaks: [linearizabilityLaw],
    unitTest: exhaustiveTest,
    text: [
      ...replaceIn(
        incomingMovesFile,
        'const isSameAttempt = staged?.attempt === attempt;',
        'const isSameAttempt = staged !== undefined;',
      ),
      ...replaceIn(incomingMovesFile, 'attempt < staged.attempt', 'attempt < 0'),
    ],
  },
  'attempts-alike': {
    bug: 'Two leaders that coordinate one move use the same attempt numbers.',
    breaks: [linearizabilityLaw],
    unitTest: exhaustiveTest,
    text: replaceIn(
      moverFile,
      'leaderContext.term * attemptsPerTerm + this.#attemptCount',
      'this.#attemptCount',
    ),
  },
  'begun-twice': {
    bug: 'Shards that are migrating to one group start to move to another.',
    breaks: [oneOwnerLaw],
    text: replaceIn(
      tableFile,
      'if (conflictingMove !== undefined) return',
      'if (first < 0) return',
    ),
  },
  'taken-while-given': {
    bug: 'A group accepts shards back before its move of them has ended.',
    breaks: [oneOwnerLaw, linearizabilityLaw],
    text: replaceIn(
      tableFile,
      `if (!mayAccept || this.#ownedRanges.some((ownedRange)
          => overlap(ownedRange, command))) return false;`,
      'if (!mayAccept) return false;',
    ),
  },
  'decided-twice': {
    bug: 'A destination does not record its decision.',
    breaks: [linearizabilityLaw],
    text: replaceIn(incomingMovesFile, 'source.decided.set(move, verdict);', ''),
  },
  'refusal-unheard': {
    bug: 'A source treats a rejection by the destination as acceptance.',
    breaks: [oneOwnerLaw],
    text: replaceIn(moveFile, "event.type === 'taken'", "event.type !== 'lost'"),
  },
  'not-dropped': {
    bug: 'A source keeps the data of shards that it has moved away.',
    breaks: [linearizabilityLaw],
    text: replaceIn(tableFile, 'this.#holder.drop(shards);', ''),
  },
  'reads-unguarded': {
    bug: 'A group serves reads of shards that it has moved away.',
    breaks: [oneOwnerLaw],
    text: replaceIn(
      shardedFile,
      'return this.#serveOrRedirect(query, true, () =>',
      'return ((run) => run())(() =>',
    ),
  },
  'refused-and-done': {
    bug: 'A source executes commands that it rejects for migrating shards.',
    breaks: [linearizabilityLaw],
    text: replaceIn(
      shardedFile,
      'return this.#rejectWithRedirect(redirect)',
      'return run(shards), this.#rejectWithRedirect(redirect)',
    ),
  },
  'driver-forgets': {
    bug: 'A new leader does not resume the open moves in its log.',
    breaks: [movesFinishLaw],
    unitTest: exhaustiveTest,
    text: replaceIn(
      moverFile,
      'options.table().nextMove; this.reconcile();',
      'options.table().nextMove;',
    ),
  },
  'no-second-try': {
    bug: 'A coordinator does not retry after a missing response.',
    breaks: [movesFinishLaw],
    text: replaceIn(moverFile, "this.#sendEvent({ type: 'wake' })", 'undefined'),
  },
  'plan-ignored': {
    bug: 'A leader does not begin the moves that the plan asks for.',
    breaks: ['The Plan Comes True'],
    text: replaceIn(shardedFile, '() => this.#broadcaster.isBroadcastComplete', '() => false'),
  },
  'done-early': {
    bug: '`shards move` reports success while its slots still move.',
    breaks: [operatorLawName],
    searchSpace: layerSpace('admin'),
    text: replaceIn(
      'services/platform/sharding/admin/shardsProcedure.ts',
      'hasTakenEffect(report, request, this.#options.slotCount) &&',
      '',
    ),
  },
  'rate-ignored': {
    bug: 'Moves do not count against the rate limit.',
    breaks: [clientLawNames.moves],
    searchSpace: 'shards programs',
    text: replaceIn(rebalancerFile, 'if (delayMs > 0) return delayMs;', ''),
  },
  'sent-after-timeout': {
    bug: 'A client sends a command that it has reported as not done.',
    breaks: [clientLawNames.outcomes],
    searchSpace: 'shards programs',
    text: replaceIn(routerFile, 'calls.filter((call) => call.checkOpen(nowMs))', 'calls'),
  },
  overtaken: {
    bug: 'A client sends a command while an earlier one on its shard may be redirected.',
    breaks: [clientLawNames.order],
    searchSpace: 'shards programs',
    text: replaceIn(
      routerFile,
      '!this.#isOrdered',
      '!this.#isOrdered || call.options === undefined',
    ),
  },
  'watch-stays': {
    bug: 'A watch stays in the group that its shard has left.',
    breaks: [clientLawNames.reads],
    searchSpace: 'shards programs',
    text: replaceIn(
      'services/platform/sharding/shards/shardedWatches.ts',
      'this.#moves.topics()',
      '[]',
    ),
  },
  'old-copy-kept': {
    bug: 'A recovered group keeps the shards that it had given away.',
    breaks: [rollbackLawName],
    searchSpace: 'shards programs',
    text: replaceIn(
      tableFile,
      'for (const shards of assignedElsewhere) this.#dropShards(shards);',
      '',
    ),
  },
};

export const shardMutants: readonly Mutant[] = Object.entries(mutants).map(([name, mutant]) => ({
  id: `shards-${name}`,
  searchSpace: shardMoveSpace,
  ...mutant,
}));
