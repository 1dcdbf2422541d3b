/**
 * What one server knows about its instances beyond the replicated state: the stacks of errors, the
 * outcomes of the attempts that it ran, and whether timers or messages fall behind.
 */

import {
  type DropReason,
  dropReasons,
  type InstanceWarning,
} from '../../../actors/failedActors.js';
import { instanceConditions } from '../../platform/operations/admin/actorAdmin.js';
import { Histogram } from '../../platform/operations/monitoring/histogram.js';
import type { InstanceStatistics } from '../../platform/operations/monitoring/machineOverview.js';
import type { Packed } from '../model/packing/pack.js';
import { firesAtMs, parseAddress } from '../model/state/instance.js';
import type { InstanceStore } from '../model/state/instanceStore.js';
import { clipEvent, errorLengthMax, shortMessageOf } from '../reads/listing/instanceSummary.js';
import type { VersionCode } from '../step/machineVersions.js';
import type { EndedAttempt } from './activities/activityRun.js';

/** How many retrying instances a scrape of the metrics examines. */
const examinedMax = 1_000;
const stacksMax = 1_000;
const stackLengthMax = 4_000;
/** Timers and messages that wait longer are reported, and at most once in this interval, in ms. */
export const backlogWarningMs = 10_000;

export class Diagnostics {
  onWarning: (warning: InstanceWarning) => void = () => {};
  /** The latest stacks by address and error message, oldest first. */
  readonly #stacks = new Map<string, string>();
  readonly #attempts = { succeeded: 0, retried: 0, failed: 0 };
  readonly #attemptDurations = new Histogram();
  /** The machines and reasons that `reportNotCreated` has reported. */
  readonly #notCreated = new Set<string>();
  #timersWarnedMs = 0;
  #outboxCheckedMs = 0;
  #memoryWaits = 0;
  #memoryWarnedMs = Number.NEGATIVE_INFINITY;

  /** Remembers where an error of an instance was thrown. */
  keepStack(address: string, message: string, thrown: unknown): void {
    const stack = stackOf(thrown);
    if (stack === undefined) return;
    const key = stackKeyOf(address, message);
    this.#stacks.delete(key);
    this.#stacks.set(key, stack);
    if (this.#stacks.size > stacksMax) this.#stacks.delete(this.#stacks.keys().next().value!);
  }

  /** Returns the field `stack` for an error of an instance, if this server has it. */
  stackField(address: string, message: string): { readonly stack?: string } {
    const stack = this.#stacks.get(stackKeyOf(address, message));
    return stack === undefined ? {} : { stack };
  }

  reportRejection(address: string, event: Packed, error: Error): void {
    const message = shortMessageOf(error);
    // An instance that cannot begin wraps the machine's error in advice.
    const isWrapper = error.cause instanceof TypeError && message.includes('cannot begin');
    this.keepStack(address, message, isWrapper ? error.cause : error);
    this.onWarning({
      type: 'eventRejected',
      ...parseAddress(address),
      eventType: clipEvent(event, 0).type,
      error: message,
      ...this.stackField(address, message),
    });
  }

  /** Reports each machine once for each reason, unless its option `create` has asked for this. */
  reportNotCreated(address: string, reason: 'missing' | 'ended', code: VersionCode): void {
    const { machine, key } = parseAddress(address);
    const isChosen = reason === 'missing' && code.explicitMachines?.get(machine) === 'option';
    if (isChosen || this.#notCreated.has(`${reason} ${machine}`)) return;
    this.#notCreated.add(`${reason} ${machine}`);
    this.onWarning({ type: 'instanceNotCreated', machine, key, reason });
  }

  reportDeadLetter(address: string, event: Packed, error: string): void {
    const eventType = clipEvent(event, 0).type;
    this.onWarning({ type: 'deadLetterKept', ...parseAddress(address), eventType, error });
  }

  reportDropped(address: string, event: Packed, reason: DropReason, count: number): void {
    const eventType = clipEvent(event, 0).type;
    this.onWarning({ type: 'messagesDropped', ...parseAddress(address), eventType, reason, count });
  }

  reportAttempt({ address, activity, attempt, durationMs, failure }: EndedAttempt): void {
    this.#attemptDurations.record(durationMs);
    if (failure === undefined) {
      this.#attempts.succeeded++;
      return;
    }
    const { thrown, message, retryInMs } = failure;
    this.#attempts[retryInMs === undefined ? 'failed' : 'retried']++;
    this.keepStack(address, message, thrown);
    this.onWarning({
      type: 'activityFailed',
      ...parseAddress(address),
      activity,
      attempt,
      error: message,
      ...this.stackField(address, message),
      ...(retryInMs !== undefined && { retryInMs }),
    });
  }

  /** Call it after a tick, which leaves a due timer only if there are too many to fire at once. */
  checkTimers(store: InstanceStore, nowMs: number): void {
    const ms = timerLagMs(store, nowMs);
    if (ms < backlogWarningMs || nowMs - this.#timersWarnedMs < backlogWarningMs) return;
    this.#timersWarnedMs = nowMs;
    this.onWarning({ type: 'timersLate', ms });
  }

  checkOutbox({ outbox }: InstanceStore, nowMs: number): void {
    if (outbox.length === 0 || nowMs - this.#outboxCheckedMs < backlogWarningMs) return;
    this.#outboxCheckedMs = nowMs;
    const { count, oldestMs } = outbox.backlog();
    const ms = nowMs - oldestMs;
    if (ms >= backlogWarningMs) this.onWarning({ type: 'messagesWaiting', count, ms });
  }

  reportMemoryWait(work: string, nowMs: number, guard: { readonly advice: string }): void {
    this.#memoryWaits++;
    if (nowMs - this.#memoryWarnedMs < backlogWarningMs) return;
    this.#memoryWarnedMs = nowMs;
    this.onWarning({ type: 'workWaitsForMemory', work, advice: guard.advice });
  }

  attemptStatistics(): Pick<InstanceStatistics, 'attempts' | 'attemptDurations'> {
    return { attempts: { ...this.#attempts }, attemptDurations: this.#attemptDurations.data() };
  }

  statistics(store: InstanceStore, nowMs: number, runningCount: number): InstanceStatistics {
    const byCondition = Object.fromEntries(instanceConditions.map((name) => [name, 0]));
    for (const { condition, count } of store.index.buckets()) byCondition[condition]! += count;
    const { count, oldestMs } = store.outbox.backlog();
    return {
      byCondition,
      activities: { running: runningCount, waiting: store.activities.size - runningCount },
      ...this.attemptStatistics(),
      failuresMax: failuresMaxOf(store),
      bytes: store.bytes,
      memoryWaits: this.#memoryWaits,
      timers: store.timerCount,
      timerLagMs: timerLagMs(store, nowMs),
      outbox: { count, length: store.outbox.length, ageMs: Math.max(0, nowMs - oldestMs) },
      inboxMessages: store.outbox.inboxes.count,
      deadLetters: store.outbox.deadLetters.count,
      droppedMessages: Object.fromEntries(
        dropReasons.map((reason) => [reason, store.droppedMessages?.[reason] ?? 0]),
      ),
      historyLength: store.histories.length,
    };
  }
}

function failuresMaxOf(store: InstanceStore): number {
  let [max, count] = [0, 0];
  for (const address of store.index.byCondition.retrying!.from('')) {
    for (const { failures = 0 } of store.get(address)!.activities) max = Math.max(max, failures);
    if (++count === examinedMax) break;
  }
  return max;
}

function timerLagMs({ timerQueue: { earliest } }: InstanceStore, nowMs: number): number {
  return earliest === undefined ? 0 : Math.max(0, nowMs - firesAtMs(earliest.timer));
}

function stackKeyOf(address: string, message: string): string {
  return JSON.stringify([address, shortMessageOf({ message })]);
}

/** Returns an error's stack if it has frames. A long message is cut, so that the frames remain. */
function stackOf(thrown: unknown): string | undefined {
  const stack: unknown = thrown instanceof Error ? thrown.stack : undefined;
  const start = typeof stack === 'string' ? stack.search(/\n\s+at /u) : -1;
  if (start < 0) return undefined;
  const text = stack as string;
  const parts = [text.slice(0, Math.min(start, errorLengthMax)), text.slice(start)];
  // Copy the text, because a slice would keep the whole message in memory.
  return JSON.parse(JSON.stringify(parts.join('').slice(0, stackLengthMax))) as string;
}
