/** Finds activities that ran again without a cause. */
import type { Operation } from '../../../../sim/run.js';
import type { Incident } from '../../../../sim/timeline.js';
import { firstClientId, leaseMs } from '../../../services/actors/simulatedWorkers.js';
import { retryMs } from './calls.js';
import type { Causes } from './causes.js';
import { coveredMs, within } from './periods.js';

type Attempt = Incident<'attempt'>;

export function* unexplainedRepeats(
  causes: Causes,
  history: readonly Operation[],
): Iterable<string> {
  const latest = new Map<string, Attempt>();
  // A stale leader or worker may begin its attempt after a later one.
  for (const attempt of causes.all('attempt').sort((a, b) => a.number - b.number)) {
    const earlier = latest.get(attempt.id);
    latest.set(attempt.id, attempt);
    if (earlier !== undefined && !isRepeatExplained(causes, history, earlier, attempt))
      yield `an activity of ${attempt.key} began at ${earlier.fromMs} ms in ${earlier.group}, ` +
        `took ${earlier.durationMs} ms, and began again at ${attempt.fromMs} ms`;
  }
}

function isRepeatExplained(
  causes: Causes,
  history: readonly Operation[],
  earlier: Attempt,
  later: Attempt,
): boolean {
  const { group, shard, key, worker, term, durationMs } = earlier;
  if (!Number.isFinite(durationMs)) return true;
  // A worker learns of its claim, and of the claim's end, only after a while.
  const fromMs = Math.min(earlier.fromMs, later.fromMs) - (worker === undefined ? 0 : retryMs);
  const period = { fromMs, untilMs: Math.max(earlier.fromMs, later.fromMs) };
  if (later.group !== group || within(period, causes.moves(group, shard)).length > 0) return true;
  const isRepaired = history.some(({ input, called, returned = Infinity, outcome }) => {
    if (called > period.untilMs || (outcome !== 'unknown' && returned < fromMs)) return false;
    const text = JSON.stringify(input);
    return text.includes('"repair"') && text.includes(JSON.stringify(key));
  });
  if (isRepaired) return true;
  if (worker === undefined) return later.term !== term;
  const faults = within(period, causes.all('workerFault'));
  if (faults.some((fault) => fault.worker === worker)) return true;
  // A change of leader alone does not interrupt a worker. Its heartbeats must have been held up.
  const lease = { fromMs: fromMs - leaseMs, untilMs: period.untilMs };
  const heldUp = causes
    .all('call', group)
    .filter(({ client, caller }) => client >= firstClientId && caller === undefined);
  return coveredMs(lease, heldUp) >= leaseMs / 2;
}
