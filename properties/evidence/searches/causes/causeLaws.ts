/**
 * An excuse needs a cause. The other invariants accept an unknown outcome, a closed connection, an
 * election, a repeated activity and a delay, so they miss a bug whose harm a retry hides. These
 * accept each only if a fault of the right kind was active at that place and time.
 *
 * They run after the other invariants, on the timeline of the run (`causes.ts`). They assume state
 * machines that answer at once, so only the project's own searches use them.
 */
import type { Law, Violation } from '../../../../sim/law.js';
import { type Operation, type Run, withIncidents } from '../../../../sim/run.js';
import type { Incident } from '../../../../sim/timeline.js';
import type { KvOperation } from '../../../services/kv/kvClients.js';
import { unexplainedRepeats } from './activities.js';
import { unexplainedCallDelays, unexplainedCallFailures } from './calls.js';
import { Causes, type RunSetup } from './causes.js';
import { unexplainedElections } from './elections.js';
import {
  unexplainedDisconnects,
  unexplainedRedisDelays,
  unexplainedRefusals,
} from './redisClients.js';

/** Each check yields a description of every disruption that lacks a cause. */
interface CauseLaw extends Pick<Law, 'name' | 'sentence'> {
  readonly native?: (causes: Causes, history: readonly Operation[]) => Iterable<string>;
  readonly redis?: (causes: Causes, history: readonly KvOperation[]) => Iterable<string>;
}

const causeLaws: readonly CauseLaw[] = [
  {
    name: 'Elections Have Causes',
    sentence: 'A leader stays until it hands over, or a fault separates it from its majority.',
    native: unexplainedElections,
    redis: unexplainedElections,
  },
  {
    name: 'Disconnects Have Causes',
    sentence: 'A Redis client loses its connection only for a cause that the manual lists.',
    redis: unexplainedDisconnects,
  },
  {
    name: 'Failures Have Causes',
    sentence: 'A request is refused or ends as unknown only because of a fault or a limit.',
    native: unexplainedCallFailures,
    redis: unexplainedRefusals,
  },
  {
    name: 'Repeats Have Causes',
    sentence: 'An activity runs again only if its attempt has failed or was interrupted.',
    native: unexplainedRepeats,
  },
  {
    name: 'Delays Have Causes',
    sentence: 'A request waits or times out only during a fault, or shortly after one.',
    native: unexplainedCallDelays,
    redis: unexplainedRedisDelays,
  },
];

function withHostDefaults({ settings, ...setup }: RunSetup): RunSetup {
  return { sites: [setup.groups!], ...setup, settings: { slowIdleHeartbeats: true, ...settings } };
}

/** Returns the first violation of each invariant about causes. */
export function findUnexplained(
  setup: RunSetup,
  incidents: readonly Incident[],
  history: readonly Operation[],
): Pick<Violation, 'law' | 'sentence' | 'detail'>[] {
  const isRedis = incidents.some(({ kind }) => kind === 'connection');
  const causes = new Causes(isRedis ? withHostDefaults(setup) : setup, incidents);
  return causeLaws.flatMap(({ name, sentence, native, redis }) => {
    const [detail] =
      (isRedis ? redis?.(causes, history as KvOperation[]) : native?.(causes, history)) ?? [];
    return detail === undefined ? [] : { law: name, sentence, detail };
  });
}

/** Returns the run, or a failed copy of it if a disruption lacks a cause. */
export function checkCauses(setup: RunSetup, run: Run): Run {
  const { ok, incidents, history, virtualMs } = run;
  if (!ok) return run;
  if (incidents === undefined) throw new TypeError('a copy of a run needs withIncidents');
  const [found] = findUnexplained(setup, incidents, history);
  if (found === undefined) return run;
  const violations = [{ ...found, at: virtualMs, server: 'everybody' }];
  return withIncidents({ ...run, ok: false, violations }, incidents);
}
