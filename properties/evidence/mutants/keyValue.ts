/** Mutants of the key-value process: bugs in the shard router, the hosting and the front end. */
import { benignGroups } from '../../../sim/groups/groupsSchedule.js';
import type { KvSchedule } from '../../services/kv/kvSchedules.js';
import { leaderChangeSchedule } from './leaderChangeSchedule.js';
import type { Mutant } from './mutant.js';
import { keyValueSpace } from './searchSpace.js';
import { replaceIn } from './sourceReplacement.js';

const routerFile = 'services/platform/sharding/shards/routing/shardRouter.ts';
const sequencerFile = 'services/platform/sharding/shards/routing/shardSequencer.ts';
const pipelineFile = 'services/platform/redis/pipeline.ts';
const dispatchFile = 'services/platform/redis/commands/dispatch.ts';

const refusalLaw = 'Justified Refusals';
const serializabilityLaw = 'Strict Serializability';
const orderLaw = 'Connection Order';

const writeAfterWatch: KvSchedule = {
  ...benignGroups(['main', 'main/2'], 3, 2_000),
  load: [
    { at: 1_500, client: 0, command: ['WATCH a'] },
    { at: 1_550, client: 1, command: ['SET a v1.'] },
    { at: 1_600, client: 0, command: ['MULTI; INCR n; EXEC'] },
  ],
};

/** The write times out while the disk hangs, and is applied afterwards. */
const writeOnStalledDisk: KvSchedule = {
  ...benignGroups(['main'], 1, 9_000),
  windows: [{ at: 1_500, dur: 6_000, group: 'main', fault: { kind: 'stallDisk', server: 0 } }],
  load: [
    { at: 1_510, client: 0, command: ['INCR n'] },
    { at: 8_500, client: 1, command: ['GET n'] },
  ],
};

/** The coordinator pauses after the decision, until the key that it has locked has expired. */
const expiryAfterDecision: KvSchedule = {
  ...benignGroups(['main', 'main/2'], 3, 2_000),
  windows: [{ at: 1_547, dur: 110, group: 'main', fault: { kind: 'pause', server: 2 } }],
  load: [
    { at: 1_500, client: 2, command: ['SET b 1 PX 120'] },
    { at: 1_530, client: 2, command: ['MULTI; GET b; INCR a; EXEC'] },
    { at: 1_560, client: 0, command: ['MGET b a'] },
  ],
};

const mutants: Readonly<Record<string, Omit<Mutant, 'id'>>> = {
  'routed-twice': {
    bug: 'After a redirect, the router sends a command to the new owner twice.',
    breaks: [serializabilityLaw],
    text: replaceIn(
      routerFile,
      'if (!this.#tryDestination(routed)) this.#retryLater(routed, redirect, outcome);',
      'const copy = { ...routed, request: { ...request, done() {} } }; ' +
        'this.#retryLater(copy, redirect, outcome); ' +
        'this.#retryLater(routed, redirect, outcome);',
    ),
  },
  'unsequenced-commands': {
    bug: 'The router sends a command while an earlier one on its slot is still being retried.',
    breaks: [orderLaw],
    text: replaceIn(
      routerFile,
      'this.#sequencer.submit(command, shards, done);',
      "this.route({ kind: 'execute', message: command, shards, done });",
    ),
  },
  'batch-results-reversed': {
    bug: 'The router hands out the results of a batch in reverse order.',
    breaks: [serializabilityLaw, orderLaw],
    text: replaceIn(sequencerFile, '?? [outcome];', '.toReversed() ?? [outcome];'),
  },
  'read-not-validated': {
    bug: 'A read across groups ignores that a slot changed after it was read.',
    breaks: [serializabilityLaw, orderLaw],
    text: replaceIn(
      'services/kv/routing/crossGroupReads.ts',
      'onResponse(isUnchanged);',
      'onResponse(true);',
    ),
  },
  'read-lock-ignores-expiry': {
    bug: 'A query ignores the read lock on a key that can expire.',
    breaks: [serializabilityLaw],
    pinned: expiryAfterDecision as never,
    text: replaceIn(
      'services/platform/sharding/transactions/shardTransactions.ts',
      '!this.#options.mayAge(candidate)',
      'true',
    ),
  },
  'half-scattered': {
    bug: 'When KEYS or FLUSHALL meets a moved slot, only half of the slots are retried.',
    breaks: [serializabilityLaw, orderLaw],
    text: replaceIn(
      'services/kv/routing/scatterGather.ts',
      'sendPart(slots.slice(length), position > 0 ? waitingSpanMin : 2 * waitingSpan);',
      '',
    ),
  },
  'remote-write-repeated': {
    bug: 'The client of a remote group repeats a write outside its session.',
    breaks: [serializabilityLaw],
    text: replaceIn(
      'services/platform/host/connections/remoteGroup.ts',
      'ticket?.session.number(message, ticket, timeoutMs) ?? message',
      'message',
    ),
  },
  'forwarded-write-repeated': {
    bug: 'A server repeats a forwarded write without waiting for an entry of a later term.',
    breaks: [serializabilityLaw, 'Message Order'],
    pinned: leaderChangeSchedule([['main']], 'kill') as never,
    text: replaceIn('actors/routing/forwardedCommands.ts', 'this.#appliedTerm <= term', 'false'),
  },
  'unknown-reported-as-rejected': {
    bug: 'The hosting reports a write whose outcome is unknown as not done.',
    breaks: [serializabilityLaw],
    pinned: writeOnStalledDisk as never,
    text: replaceIn(
      'services/platform/host/connections/commandOutcome.ts',
      "response.type === 'notDone' ? 'notDone' : 'unknown'",
      "'notDone'",
    ),
  },
  'local-reads': {
    bug: 'A hosted group answers a read from its own state, without asking the leader.',
    breaks: [serializabilityLaw, orderLaw],
    text: replaceIn(
      'services/kv/routing/slotRouting.ts',
      "if (kind === 'query') unguardedAccess",
      "if (kind === 'query' && access(group).peek) done(access(group).peek(message)); " +
        "else if (kind === 'query') unguardedAccess",
    ),
  },
  'write-overtakes-read': {
    bug: 'The pipeline submits a write while earlier reads are in flight.',
    breaks: [orderLaw],
    text: replaceIn(
      pipelineFile,
      'if (isWrite === this.#isWriting) return false;',
      'if (isWrite || !this.#isWriting) return false;',
    ),
  },
  'watch-forgotten': {
    bug: 'EXEC leaves out the watched keys.',
    breaks: [serializabilityLaw],
    pinned: writeAfterWatch as never,
    text: replaceIn(
      'services/platform/redis/transaction.ts',
      'return this.#encoder.encode(watched);',
      'return this.#encoder.encode([]);',
    ),
  },
  'pipelined-write-displaced': {
    bug: 'An event takes or voids the index of a write that is pipelined behind a read.',
    breaks: [serializabilityLaw, orderLaw, 'Availability', 'Unreachable Lines'],
    searchSpace: 'kv1',
    text: [
      ...replaceIn('actors/serverParts/mailbox.ts', 'this.#appendRemainingProposals();', ''),
      ...replaceIn('actors/serverParts/mailbox.ts', 'invariant(isKept,', 'invariant(true,'),
    ],
  },
  'expiry-ahead-of-log': {
    bug: 'Keys expire by a clock that is ahead of log time.',
    breaks: [serializabilityLaw, orderLaw],
    searchSpace: 'kv1',
    text: replaceIn(
      'services/kv/store/keyspace.ts',
      'if (expiresAt <= this.#nowMs) {',
      'if (expiresAt <= this.#nowMs + 500) {',
    ),
  },
  'subscription-confirmed-early': {
    bug: 'A process confirms a subscription before its group has logged it.',
    breaks: ['Confirmed Subscriptions', 'Message Order'],
    searchSpace: 'kv1',
    text: replaceIn(
      'services/kv/redis/pubSub/groupLink.ts',
      'this.#pendingConfirms.set(onConfirmed, undefined);',
      'this.#options.clock.defer(onConfirmed);',
    ),
  },
  'full-server-accepts': {
    bug: 'A server above its memory limit accepts writes that add data.',
    breaks: [refusalLaw],
    searchSpace: 'kv1',
    text: replaceIn(dispatchFile, 'session.frontEnd.port.memory?.isFull === true', 'false'),
  },
  'full-server-refuses-all': {
    bug: 'A server above its memory limit also refuses to delete keys.',
    breaks: [refusalLaw],
    searchSpace: 'kv1',
    text: replaceIn(
      dispatchFile,
      'mayGrow(command, client) &&',
      "command.flags.includes('write') &&",
    ),
  },
  'refused-write-runs': {
    bug: 'A write that is refused for its size runs nevertheless.',
    breaks: [refusalLaw],
    searchSpace: 'kv1',
    text: replaceIn(
      'services/platform/redis/connection.ts',
      'if (command.length <= bytesMax) {',
      'if (command.length > bytesMax) this.frontEnd.port.execute(command, () => {}); else {',
    ),
  },
};

export const keyValueMutants: readonly Mutant[] = Object.entries(mutants).map(([id, mutant]) => ({
  id,
  searchSpace: keyValueSpace,
  ...mutant,
}));
