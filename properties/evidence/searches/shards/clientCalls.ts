/** The calls of a `ShardedClient`, and the checks of their outcomes against the final lists. */
import { RaftError } from '../../../../actors/raftError.js';
import { TransactionRefused } from '../../../../services/platform/sharding/shards/shardedClient.js';
import { watchOptions } from '../../../../sim/processOptions.js';
import type { List, ListRequest } from './watchedLists.js';

export const clientLawNames = {
  outcomes: 'True Sharded Outcomes',
  order: 'Shard Order',
  reads: 'Consistent Sharded Reads',
  errors: 'Sharded Errors Have Causes',
  moves: 'Moves Obey Their Caller',
  progress: 'Calls End',
} as const;

/** The connections reject a command that is longer than this, as JSON. */
export const commandLengthMax = 1_500;
export const abortReason: Error = new Error('the caller gave up');

export interface PlannedCall {
  readonly at: number;
  readonly client: number;
  readonly method: 'execute' | 'query' | 'watch' | 'transaction' | 'read';
  readonly requests: readonly ListRequest[];
  readonly timeoutMs?: number;
  readonly abortAfterMs?: number;
}

export interface EndedCall extends PlannedCall {
  readonly calledMs: number;
  readonly returnedMs: number;
  readonly results?: readonly List[];
  readonly error?: unknown;
}

export interface CallHistory {
  /** The calls in the order in which they began. */
  readonly calls: readonly EndedCall[];
  readonly finalLists: readonly List[];
  readonly isBatching: boolean;
  /** Whether a fault or a tiny timeout of the client explains any timeout. */
  readonly mayTimeOut: boolean;
}

type Check = (call: EndedCall, history: CallHistory) => string | undefined;

const appendsOf = ({ requests }: PlannedCall) =>
  requests.filter(({ value, flaw }) => value !== undefined && flaw !== 'throws');

const checkOutcome: Check = (call, { finalLists }) => {
  const { error, results } = call;
  const outcome = results ? 'done' : error instanceof RaftError ? error.outcome : 'notDone';
  const counts = appendsOf(call).map(
    ({ shard, value }) => finalLists[shard]!.filter((item) => item === value).length,
  );
  const allowed = { done: [1], notDone: [0], unknown: [0, 1] }[outcome];
  if (!allowed.some((expected) => counts.every((count) => count === expected)))
    return `is ${outcome}, but its values were appended ${counts.join(', ')} times`;
  const hasOwnResults = call.requests.every(
    ({ value }, n) => value === undefined || results === undefined || results[n]?.at(-1) === value,
  );
  return hasOwnResults ? undefined : 'got the result of another command';
};

const checkOrder: Check = (call, { calls, isBatching }) => {
  const isInSequence = ({ method, client, requests, results }: EndedCall) =>
    method === 'execute' &&
    client === call.client &&
    requests[0]!.shard === call.requests[0]!.shard &&
    results !== undefined;
  if (!isBatching || !isInSequence(call)) return undefined;
  const value = calls.slice(0, calls.indexOf(call)).findLast(isInSequence)?.requests[0]!.value;
  return value === undefined || call.results![0]!.includes(value) ? undefined : `overtook ${value}`;
};

const checkReads: Check = (call, { calls, finalLists }) => {
  const { requests, results, method, calledMs } = call;
  if (results === undefined) return undefined;
  for (const [n, { shard, length = -1 }] of requests.entries()) {
    const isPrefix = results[n]?.every((value, position) => finalLists[shard]![position] === value);
    const isHeldToTheEnd = call.returnedMs - calledMs >= watchOptions.holdMs;
    if (!isPrefix || (results[n]!.length <= length && !isHeldToTheEnd))
      return `saw a wrong list in shard ${shard}`;
  }
  // A follower may answer a watch.
  if (method === 'watch') return undefined;
  for (const other of calls.filter((item) => item !== call)) {
    const seen = appendsOf(other).flatMap(({ shard, value }) =>
      results.filter((_, n) => requests[n]!.shard === shard).map((list) => list.includes(value!)),
    );
    const isDue =
      seen.includes(true) || (other.results !== undefined && other.returnedMs < calledMs);
    if (isDue && seen.includes(false)) return `missed a value of ${describe(other)}`;
  }
  return undefined;
};

/** Returns the test for the error with which a call must fail, if it must. */
function expectedErrorOf({ method, requests }: PlannedCall): ((error: any) => boolean) | undefined {
  const flawed = requests.find(({ flaw }) => flaw !== undefined);
  if (
    flawed?.flaw === 'all' ||
    requests.some(({ padding }) => padding?.length === commandLengthMax)
  )
    return (error) =>
      method === 'execute' ? error?.code === 'RAFT_TOO_LARGE' : error instanceof RangeError;
  if (flawed?.flaw === 'throws')
    return (error) => error?.code === 'RAFT_APPLY_THREW' && error.message.includes(flawed.value);
  if (flawed === undefined || method === 'execute') return undefined;
  return (error) => error instanceof TransactionRefused && String(error.refusal) === flawed.value;
}

const checkError: Check = (call, { mayTimeOut }) => {
  const { error, timeoutMs = Infinity, abortAfterMs = Infinity } = call;
  const tookMs = call.returnedMs - call.calledMs;
  const { code } = (error ?? {}) as Partial<RaftError>;
  if (
    (call.method === 'execute' || call.method === 'query') &&
    !mayTimeOut &&
    tookMs > Math.min(timeoutMs, abortAfterMs) + 1
  )
    return `took ${tookMs} ms`;
  if (code === 'RAFT_TIMEOUT' && (mayTimeOut || tookMs + 1 >= timeoutMs)) return undefined;
  // A leader refuses a call that is about to time out.
  if (code === 'RAFT_OVERLOADED' && tookMs >= timeoutMs / 2) return undefined;
  if ((code === 'RAFT_ABORTED' || error === abortReason) && tookMs + 1 >= abortAfterMs)
    return undefined;
  const isExpected = expectedErrorOf(call)?.(error) ?? call.results !== undefined;
  return isExpected ? undefined : 'should have ended otherwise';
};

function describe(call: EndedCall): string {
  return JSON.stringify(call, (key, value) =>
    key === 'padding' ? value.length : key === 'error' ? String(value) : value,
  );
}

/** Returns the name of a violated invariant with a description, or undefined. */
export function checkCalls(history: CallHistory): string | undefined {
  const { outcomes, order, reads, errors } = clientLawNames;
  const checks = {
    [outcomes]: checkOutcome,
    [order]: checkOrder,
    [reads]: checkReads,
    [errors]: checkError,
  };
  for (const [law, check] of Object.entries(checks)) {
    for (const call of history.calls) {
      const problem = check(call, history);
      if (problem !== undefined) return `${law}: ${describe(call)} ${problem}`;
    }
  }
  return undefined;
}
