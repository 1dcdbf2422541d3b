/** Builds invariants that observe each process of a server through its actor. */
import type { ServerActor, ServerStep } from '../../../../actors/serverActor.js';
import type { ServerId } from '../../../../machines/state/entry.js';
import type { Law } from '../../../../sim/law.js';
import type { Schedule } from '../../../../sim/schedule.js';

/** Begins to observe a server that has started. Returns a check of each further step. */
export type Observe = (
  actor: ServerActor,
  report: (problem: string) => void,
  schedule: Schedule,
) => (step: ServerStep) => void;

export type RuntimeLaw = readonly [name: string, sentence: string, observe: Observe];

export function toLaw(
  [name, sentence, observe]: RuntimeLaw,
  actorOf: (id: ServerId) => ServerActor,
  schedule: Schedule,
): Law {
  return {
    name,
    sentence,
    watch() {
      const checks = new Map<ServerId, (step: ServerStep) => void>();
      let problem: string | undefined;
      return {
        sometimes: {},
        started(id): undefined {
          const report = (text: string) => (problem ??= `${id} ${text}`);
          checks.set(id, observe(actorOf(id), report, schedule));
        },
        step(id, step) {
          checks.get(id)?.(step);
          return problem;
        },
        ended: () => problem,
      };
    },
  };
}
