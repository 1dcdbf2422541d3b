/** The live view's history of past frames: server roles, rates and latencies over time. */
import { bucketBoundsMs } from '../../services/platform/operations/monitoring/histogram.js';
import type {
  LiveFrame,
  LiveGroup,
} from '../../services/platform/operations/monitoring/live/liveFrame.js';

export const historyMs = 300_000;
/** The minimum interval over which rates and latencies are computed, in ms. */
const sampleIntervalMs = 900;
/** If no frame arrives for longer than this many ms, the period is shown as unknown. */
const gapMsMin = 1_000;

export interface RoleSpan {
  readonly fromMs: number;
  toMs: number;
  readonly role: string;
  readonly term: number;
  readonly absence: string | undefined;
}

export interface Sample {
  readonly atMs: number;
  /** Whether the sample follows the previous one without a gap. */
  readonly isContinued: boolean;
  readonly entriesPerSecond: number;
  readonly writesPerSecond: number;
  readonly readsPerSecond: number;
  readonly failuresPerSecond: number;
  /** The 99th percentile of write latency, as a histogram bucket bound in ms; undefined if idle. */
  readonly writeMs: number | undefined;
  readonly readMs: number | undefined;
  readonly syncMs: number | undefined;
  /** The largest lag of any member, in entries. */
  readonly lagEntries: number | undefined;
}

export class History {
  samples: readonly Sample[] = [];
  /** When the first frame arrived. */
  startMs: number | undefined;
  readonly #spans = new Map<string, RoleSpan[]>();
  /** The frame at which the next sample's interval begins. */
  #baseFrame: LiveFrame | undefined;
  #isContinued = false;

  /** Records a frame. `atMs` is the viewer's time, because the servers' clocks differ. */
  add(frame: LiveFrame, atMs: number): void {
    this.startMs ??= atMs;
    for (const group of frame.groups) this.#addRoles(group, atMs);
    for (const [key, spans] of this.#spans) {
      while (spans.length > 0 && spans[0]!.toMs < atMs - historyMs) spans.shift();
      if (spans.length === 0) this.#spans.delete(key);
    }
    this.#baseFrame ??= frame;
    if (frame.atMs - this.#baseFrame.atMs < sampleIntervalMs) return;
    const sample = { atMs, isContinued: this.#isContinued, ...measure(this.#baseFrame, frame) };
    this.samples = [...this.samples.filter((old) => old.atMs >= atMs - historyMs), sample];
    [this.#baseFrame, this.#isContinued] = [frame, true];
  }

  /** Marks a switch to another process, whose counters cannot be compared with the earlier ones. */
  interrupt(): void {
    [this.#baseFrame, this.#isContinued] = [undefined, false];
  }

  spansOf(group: string, id: string): readonly RoleSpan[] {
    return this.#spans.get(JSON.stringify([group, id])) ?? [];
  }

  #addRoles({ name, members }: LiveGroup, atMs: number): void {
    for (const member of members) {
      const key = JSON.stringify([name, member.id]);
      const spans = this.#spans.get(key) ?? [];
      this.#spans.set(key, spans);
      const extend = (fromMs: number, { role, term, absence }: Omit<RoleSpan, `${string}Ms`>) => {
        const last = spans.at(-1);
        const isSameRole = absence !== undefined || (last?.role === role && last.term === term);
        if (last !== undefined && last.absence === absence && isSameRole) last.toMs = atMs;
        else spans.push({ fromMs, toMs: atMs, role, term, absence });
      };
      const lastMs = spans.at(-1)?.toMs ?? atMs;
      const isGap = this.#baseFrame === undefined && atMs - lastMs > gapMsMin;
      if (isGap) extend(lastMs, { ...member, absence: 'unknown' });
      extend(isGap ? atMs : lastMs, { ...member, absence: member.absence });
    }
  }
}

function measure(before: LiveFrame, after: LiveFrame): Omit<Sample, 'atMs' | 'isContinued'> {
  const perSecond = (count: number) => (Math.max(0, count) * 1_000) / (after.atMs - before.atMs);
  const [write, read, sync] = (['write', 'read', 'sync'] as const).map((kind) =>
    after.latencies[kind].map((count, i) => Math.max(0, count - before.latencies[kind][i]!)),
  ) as [number[], number[], number[]];
  const committedCounts = after.groups.map(({ name, commitIndex }) => {
    const earlierGroup = before.groups.find((group) => group.name === name);
    // A server that has just started does not know the commit index.
    return earlierGroup?.commitIndex ? commitIndex - earlierGroup.commitIndex : 0;
  });
  const lags = after.groups.flatMap(({ members }) => members.flatMap((it) => it.lagEntries ?? []));
  return {
    entriesPerSecond: perSecond(sumOf(committedCounts)),
    writesPerSecond: perSecond(sumOf(write)),
    readsPerSecond: perSecond(sumOf(read)),
    failuresPerSecond: perSecond(after.failedCommands - before.failedCommands),
    writeMs: percentile99(write),
    readMs: percentile99(read),
    syncMs: percentile99(sync),
    lagEntries: lags.length === 0 ? undefined : lags.reduce((a, b) => Math.max(a, b)),
  };
}

export function sumOf(numbers: readonly number[]): number {
  return numbers.reduce((sum, number) => sum + number, 0);
}

function percentile99(counts: readonly number[]): number | undefined {
  let remaining = sumOf(counts) * 0.99;
  if (remaining === 0) return undefined;
  const bucket = counts.findIndex((count) => (remaining -= count) <= 0);
  return bucketBoundsMs[bucket] ?? bucketBoundsMs.at(-1);
}
