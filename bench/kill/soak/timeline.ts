/** Records what happens to one cluster, and finds the stalls that no fault explains. */
import { sleep } from '../../../cli/polling.js';
import type { Print } from '../../table.js';
import { type Gap, gapMs } from '../availabilityGaps.js';

/** A wait of this length may become a stall, so the servers' states are recorded. */
const slowWaitMs = 1_000;
/** A charge makes two attempts and waits for 300 ms, so it may take longer than a call. */
const chargeStallMsMax = 3_000;
const lineLengthMax = 1_000;
const retryDelayMs = 200;
/**
 * Work that takes this long counts as hung, whatever the faults, and ends the run. It allows for
 * the replay of the longest log on a slow machine.
 */
export const hangMs = 240_000;

/** What a client waits for. A patient client stays with a silent server. */
export type WaitKind = 'call' | `call of patient client ${number}` | 'message' | 'charge';

interface Excuse {
  readonly kinds: readonly WaitKind[] | 'all';
  readonly fromMs: number;
  toMs: number;
}

export class Timeline {
  readonly violations: string[] = [];
  /** How often each fault has taken effect, and each outcome has occurred. */
  readonly counts = new Map<string, number>();
  longestUnexplainedMs = 0;
  /** A wait is a stall if it takes this much longer than faults explain. */
  stallMsMax = 2_000;
  readonly note: Print;
  readonly nowMs: () => number;
  /** Ordered by their start. */
  readonly #excuses: Excuse[] = [];
  /** The start of each pending wait, oldest first. */
  readonly #waits = new Map<Promise<unknown>, number>();
  /** The servers' states that no stall has reported yet. */
  #states: { readonly atMs: number; readonly text: string }[] = [];

  constructor(note: Print, nowMs = (): number => performance.now()) {
    this.note = note;
    this.nowMs = nowMs;
  }

  violate(line: string): void {
    this.violations.push(line.slice(0, lineLengthMax));
    this.note(`VIOLATED ${this.violations.at(-1)}`);
  }

  count(name: string, amount = 1): void {
    this.counts.set(name, this.countOf(name) + amount);
  }

  countOf(name: string): number {
    return this.counts.get(name) ?? 0;
  }

  /** Reports each of `names` that was never counted: a run without it proves nothing about it. */
  requireSometimes(names: readonly string[]): void {
    for (const name of names) if (this.countOf(name) === 0) this.violate(`never happened: ${name}`);
  }

  /** Runs a fault that explains waits of some kinds while it lasts, and for `afterMs` beyond. */
  async excusing(
    kinds: Excuse['kinds'],
    fault: () => Promise<unknown>,
    afterMs = 0,
  ): Promise<void> {
    const excuse = { kinds, fromMs: this.nowMs(), toMs: Infinity };
    this.#excuses.push(excuse);
    await fault();
    excuse.toMs = this.nowMs() + afterMs;
  }

  /** Judges a wait that ends now. */
  #judge(kind: WaitKind, subject: string, fromMs: number): void {
    const gap = { fromMs, toMs: this.nowMs() };
    if (gapMs(gap) <= Math.min(slowWaitMs, this.longestUnexplainedMs)) return;
    const unexplainedMs = gapMs(gap) - this.#explainedMs(kind, gap);
    this.longestUnexplainedMs = Math.max(this.longestUnexplainedMs, unexplainedMs);
    if (unexplainedMs <= slowWaitMs) return;
    const times = `${Math.round(gapMs(gap))} ms, ${Math.round(unexplainedMs)} of them unexplained`;
    if (unexplainedMs <= Math.max(this.stallMsMax, kind === 'charge' ? chargeStallMsMax : 0))
      return this.note(`slow: a ${kind} waited for ${times}: ${subject}`);
    this.violate(`stall: a ${kind} waited for ${times}: ${subject}`);
    for (const { atMs, text } of this.#states.splice(0))
      if (atMs >= fromMs) this.note(`stalled for ${Math.round(atMs - fromMs)} ms: ${text}`);
  }

  /** Records the servers' states if a wait is slow. A stall reports those of its time. */
  async sampleStates(describe: () => Promise<string>): Promise<void> {
    const atMs = this.nowMs();
    const [oldestMs = atMs] = this.#waits.values();
    this.#states = this.#states.filter((state) => state.atMs >= oldestMs);
    if (atMs - oldestMs < slowWaitMs) return;
    const text = await describe();
    this.#states.push({ atMs, text });
    this.note(`servers: ${text}`);
  }

  /** Repeats `attempt` until it resolves, and judges the wait. Rejects after {@link hangMs}. */
  retry<T>(kind: WaitKind, subject: string, attempt: () => Promise<T>): Promise<T> {
    const wait = this.#retry(kind, subject, attempt);
    this.#waits.set(wait, this.nowMs());
    return wait.finally(() => this.#waits.delete(wait));
  }

  /** Resolves when the calls of {@link retry} that have begun so far have ended. */
  async pendingWaits(): Promise<void> {
    await Promise.all(this.#waits.keys());
  }

  async #retry<T>(kind: WaitKind, subject: string, attempt: () => Promise<T>): Promise<T> {
    const fromMs = this.nowMs();
    for (let description = subject; ; await sleep(retryDelayMs)) {
      try {
        const result = await unlessHung(subject, attempt());
        this.#judge(kind, description, fromMs);
        return result;
      } catch (error) {
        description = `${subject} (${(error as Error).message})`;
        if (this.nowMs() - fromMs >= hangMs)
          throw new Error(`a ${kind} hangs: ${description}`, { cause: error });
      }
    }
  }

  #explainedMs(kind: WaitKind, gap: Gap): number {
    let [sumMs, coveredToMs] = [0, gap.fromMs];
    for (const excuse of this.#excuses) {
      if (excuse.kinds !== 'all' && !excuse.kinds.includes(kind)) continue;
      const toMs = Math.min(excuse.toMs, gap.toMs);
      sumMs += Math.max(0, toMs - Math.max(excuse.fromMs, coveredToMs));
      coveredToMs = Math.max(coveredToMs, toMs);
    }
    return sumMs;
  }
}

/** Settles like `work`, or rejects after {@link hangMs}. */
export function unlessHung<T>(subject: string, work: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`${subject} hangs`)), hangMs);
    void work.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}
