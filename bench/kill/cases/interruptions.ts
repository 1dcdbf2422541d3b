/** Compares raftchart's longest intervals without an acknowledged write with etcd's. */
import { tableLines } from '../../table.js';
import { gapMs, gapsWithin } from '../gaps.js';
import type { TrialResult } from '../trial.js';

/**
 * Limit for raftchart's gap relative to etcd's. Both systems draw election timeouts from [t, 2t],
 * so chance alone can cause a factor of two over a few kills.
 */
const ratioMax = 2;

/** The longest gaps of a trial. */
export interface Interruptions {
  /** Among the gaps that began between a leader kill and full recovery. */
  readonly afterKillMs: number;
  /** Among all gaps of the trial. */
  readonly overallMs: number;
}

const titles = [
  ['afterKillMs', 'after a leader kill'],
  ['overallMs', 'overall'],
] as const;

/** Requires a trial in which every round kills the leader. */
export function interruptionsOf({
  history: { acknowledgedMs },
  gaps,
}: Pick<TrialResult, 'gaps'> & {
  readonly history: { readonly acknowledgedMs: readonly number[] };
}) {
  const gapsAfterKills = gaps.flatMap(({ round: { beganMs, recoveredMs, endedMs } }) =>
    gapsWithin(acknowledgedMs, beganMs, endedMs).filter(({ fromMs }) => fromMs < recoveredMs),
  );
  const firstMs = acknowledgedMs[0] ?? 0;
  const allGaps = gapsWithin(acknowledgedMs, firstMs, gaps.at(-1)?.round.endedMs ?? firstMs);
  const longest = (candidates: typeof allGaps) =>
    candidates.reduce((ms, gap) => Math.max(ms, gapMs(gap)), 0);
  return { afterKillMs: longest(gapsAfterKills), overallMs: longest(allGaps) };
}

/** Formats both systems side by side. etcd's column may be empty. */
export function interruptionLines(
  raftchart: Interruptions,
  etcd: Interruptions | undefined,
): string[] {
  const rows = titles.map(([kind, title]) => [
    title,
    ...[raftchart, etcd].map((system) => system?.[kind].toFixed(0) ?? '-'),
  ]);
  return tableLines(['longest time without an acknowledged write, ms', 'raftchart', 'etcd'], rows);
}

/** Returns a line for each gap that is too long relative to etcd's. */
export function verifyInterruptions(raftchart: Interruptions, etcd: Interruptions): string[] {
  return titles.flatMap(([kind, title]) => {
    const [raftchartMs, etcdMs] = [raftchart[kind], etcd[kind]];
    if (raftchartMs <= ratioMax * etcdMs) return [];
    return [
      `gaps at most ${ratioMax} times as long as in etcd: violated ${title}: ` +
        `${raftchartMs.toFixed(0)} ms, and ${etcdMs.toFixed(0)} ms in etcd`,
    ];
  });
}
