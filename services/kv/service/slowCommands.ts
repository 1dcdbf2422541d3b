/**
 * Times the commands in a group's store, for SLOWLOG and for the server's log.
 *
 * The time runs from a command's first step to its last. It excludes the wait for the log, so the
 * commands behind a slow one do not hide it. A batch counts for its command with the most steps.
 */
import type { Steps } from '../../../actors/applying/slicing.js';
import { oneLine } from '../../../actors/basics/sanitizeText.js';
import type { Clock } from '../../../actors/time/clock.js';
import { latin1 } from '../../platform/redis/protocol/latin1.js';
import type { Reply } from '../../platform/redis/protocol/reply.js';
import type { SlowLog } from '../../platform/redis/slowLog.js';
import { describeStoreCommand, wordsOf } from '../store/describeCommand.js';
import type { LimitedStore } from '../store/kvStore.js';

/** An entry is logged once it has held up its group for this many ms. */
const logAfterMs = 1_000;

export interface SlowCommandsOptions {
  readonly group: string;
  readonly store: Pick<LimitedStore, 'costliestPart' | 'forgetExecution'>;
  readonly clock: Pick<Clock, 'monotonicMs' | 'wallMs'>;
  readonly slowLog: SlowLog;
  readonly log: (line: string) => void;
}

export class SlowCommands {
  readonly #options: SlowCommandsOptions;
  /** The latest entry that has run in advance, and how long that took. */
  #preparedIndex = 0;
  #preparedMs = 0;

  constructor(options: SlowCommandsOptions) {
    this.#options = options;
  }

  /** Runs the steps that prepare an entry. */
  *prepare(steps: Steps<void>, command: Uint8Array, index: number): Steps<void> {
    const { clock, store, log } = this.#options;
    const startMs = clock.monotonicMs();
    let [isSliced, isLogged] = [false, false];
    store.forgetExecution();
    for (; steps.next().done !== true; yield) {
      isSliced = true;
      if (isLogged || clock.monotonicMs() - startMs < logAfterMs) continue;
      isLogged = true;
      log(`${this.#labelOf(command, index)} has held up the group for ${logAfterMs} ms so far`);
    }
    this.#preparedIndex = index;
    this.#preparedMs = clock.monotonicMs() - startMs;
    const part = store.costliestPart();
    const error = isSliced ? part?.limitError : undefined;
    if (error === undefined && this.#preparedMs < logAfterMs) return;
    const work = part ? ` and ${part.budget.steps} steps` : '';
    const end = error ? `, and was rolled back: ${oneLine(latin1(error, 1))}` : '';
    log(`${this.#labelOf(command, index)} took ${Math.round(this.#preparedMs)} ms${work}${end}`);
  }

  /** Runs the steps of a long read. */
  *read(steps: Steps<Reply>, query: Uint8Array): Steps<Reply> {
    const startMs = this.#options.clock.monotonicMs();
    const reply = yield* steps;
    this.record(query, startMs);
    return reply;
  }

  onApplied(command: Uint8Array, index: number, startMs: number): void {
    if (index !== this.#preparedIndex) return this.record(command, startMs);
    const { store } = this.#options;
    this.record(store.costliestPart()?.command ?? command, startMs - this.#preparedMs);
    store.forgetExecution();
  }

  /** Adds a command that has just ended to the slow log, if it took long enough. */
  record(command: Uint8Array, startMs: number): void {
    const durationMs = this.#options.clock.monotonicMs() - startMs;
    if (this.#options.slowLog.isSlow(durationMs)) this.#add(command, durationMs);
  }

  #add(command: Uint8Array, durationMs: number): void {
    const { slowLog, clock, group } = this.#options;
    const words = unlessThrows(() => wordsOf(command));
    const durationUs = Math.round(1_000 * durationMs);
    if (words !== undefined) slowLog.add({ wallMs: clock.wallMs(), durationUs, words, group });
  }

  #labelOf(command: Uint8Array, index: number): string {
    const costliest = this.#options.store.costliestPart()?.command ?? command;
    return `entry ${index} (${unlessThrows(() => describeStoreCommand(costliest)) ?? 'malformed'})`;
  }
}

/** Only some servers describe a command, so an error here must not become its result. */
function unlessThrows<T>(describe: () => T): T | undefined {
  try {
    return describe();
  } catch {
    return undefined;
  }
}
