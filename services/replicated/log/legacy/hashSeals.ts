/**
 * Hash seals, the seals of feature level 5: the log records a hash of each entry's result.
 *
 * The leader evaluates entries, and appends a seal with hashes of their results.
 * Every server applies an entry only once its seal is committed and its own speculation has given
 * the same result. A server with edited or nondeterministic machines therefore stops before it
 * changes its state, in a replay as well as on a follower. An entry without a seal has had no
 * effect and no response anywhere, so the next leader may seal it with whatever code it has.
 *
 * A speculation only guesses what later entries of its batch will do: a session may drop one, or a
 * shard may move. So each result has a key, a hash of the state and the calls that were assumed. An
 * entry whose real key differs is not covered, and the leader seals it again.
 *
 * A sealed entry is a string of base-36 digits: its key, the hash of its result, and a short hash
 * after each of its steps, which finds the first instance that differs.
 */
import type { UpcomingCalls, UpcomingEntry } from '../../../../actors/applying/logAhead.js';
import { CannotApply } from '../../../../actors/applying/stateMachine.js';
import { describeInstanceCommand } from '../../model/state/describeCommand.js';
import { mixBits } from '../../model/state/instance.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import type { SealCommand, VerdictCommand } from '../../model/systemCommand.js';
import type { StepOutcome } from '../results/loggedStep.js';

export interface EntryRecord {
  readonly entry: UpcomingEntry;
  readonly calls: UpcomingCalls<unknown>;
  isComplete: boolean;
  /** The outcome of each step, with the address and the seed that identify the step. */
  readonly steps: (StepOutcome & { readonly address: string; readonly seed: number })[];
  /** The verdicts on the entry that its speculation has assumed. */
  readonly verdicts: readonly VerdictCommand[];
  /** The verdict on the step that was interrupted on this server, if any. */
  interruption: VerdictCommand | undefined;
  /** The hashes of the state before and after the entry. */
  readonly hashBefore: number;
  hashAfter: number;
  /** For each step that ran: its instance, and the hash of the state after it. */
  addresses: string[];
  hashesAfter: number[];
}

const hashLength = 7;
const markLength = 2;
const markedStepsMax = 2_048;
/** A seal takes no further entry once it has this many characters. */
const sealLengthMax = 32 * 1024;

function mix(hash: number, value: number): number {
  return mixBits((Math.imul(hash, 31) + (value | 0)) | 0);
}

/** Returns a 32-bit hash of the replicated state, in constant time. */
export function stateHashOf(store: InstanceStore): number {
  const { digest, outbox } = store;
  let hash = mix(mix(digest.low, digest.high), store.servedHash);
  hash = mix(mix(hash, store.revision), store.lastNumber);
  hash = mix(mix(mix(hash, store.machinesVersion), store.upgradedFrom), store.semanticsLevel);
  return mix(mix(mix(hash, outbox.length), outbox.lastNumber), outbox.hash);
}

function formatHash(hash: number): string {
  return (hash >>> 0).toString(36).padStart(hashLength, '0');
}

/** The possible marks. A hash's mark is the last digits of its formatted form. */
const allMarks = Array.from<string | undefined>({ length: 36 ** markLength });

function markOf(hash: number): string {
  const number = (hash >>> 0) % 36 ** markLength;
  return (allMarks[number] ??= formatHash(number).slice(-markLength));
}

/** Returns the key of an entry that is applied to the state with this hash. */
export function keyOf(stateHash: number, entry: UpcomingEntry, calls: UpcomingCalls<unknown>) {
  let hash = mix(mix(stateHash, entry.term), entry.stampMs);
  for (const command of calls.commands) hash = mix(hash, command === undefined ? 1 : 2);
  return formatHash(hash);
}

/** Seals the complete records at the start of `records`. The first must be complete. */
export function createSeal(records: readonly EntryRecord[]): SealCommand {
  const entries: string[] = [];
  let length = 0;
  for (const { isComplete, entry, calls, hashBefore, hashesAfter, hashAfter } of records) {
    if (!isComplete || length >= sealLengthMax) break;
    const marks = hashesAfter.slice(0, markedStepsMax).map(markOf).join('');
    entries.push(keyOf(hashBefore, entry, calls) + formatHash(hashAfter) + marks);
    length += entries.at(-1)!.length;
  }
  const { entry, hashBefore } = records[0]!;
  return { kind: 'seal', index: entry.index, from: hashBefore, entries };
}

/** Returns the error for a speculation that differs from its sealed entry, if it does. */
export function findDifference(record: EntryRecord, sealed: string, nowMs: number) {
  const { entry, calls, addresses, hashesAfter, hashAfter } = record;
  if (sealed.startsWith(formatHash(hashAfter), hashLength)) return undefined;
  const address = addresses.find(
    (_, step) => !sealed.startsWith(markOf(hashesAfter[step]!), 2 * hashLength + step * markLength),
  );
  const command = calls.commands.find((call) => call !== undefined);
  const cause = command === undefined ? 'a timer' : describeInstanceCommand(command);
  const subject = address ?? addresses.at(-1) ?? 'an instance';
  const problem = `would change the history of ${subject}: entry ${entry.index} (${cause})`;
  return historyError(`${problem} had another result`, nowMs);
}

/** Returns the error that stops a server whose machines do not reproduce the log's results. */
export function historyError(problem: string, nowMs: number): CannotApply {
  return new CannotApply(
    'RAFT_DIVERGED',
    `the machines of this server ${problem}. Entries of earlier releases replay with the code ` +
      'that wrote them: restart with that code, or give the new machines a higher `version` and ' +
      'pass the previous ones as `before`. If they are nondeterministic, ' +
      'fix them and accept the changed states by restarting all servers with the option ' +
      `rewriteHistoryBeforeMs: ${Math.floor(nowMs) + 1}. Do not delete any data folder`,
  );
}
