/** Starts the aimed faults of one run when their phases occur. See `aimedFaults.ts`. */
import type { ServerStep } from '../../../../actors/serverActor.js';
import type { ServerId } from '../../../../machines/state/entry.js';
import {
  SimulatedGroups,
  type SimulatedGroupsOptions,
} from '../../../../sim/groups/simulatedGroups.js';
import type { Law } from '../../../../sim/law.js';
import type { Run } from '../../../../sim/run.js';
import type { Simulation } from '../../../../sim/simulation.js';
import type { AimedWindow } from './aimedFaults.js';
import { phaseTests } from './phases.js';

/** Returns the counts of the aimed faults that have started, from the situations of runs. */
export function aimedCounts(
  sometimes: Readonly<Record<string, number>>,
): { operation: string; phase: string; kind: string; count: number }[] {
  return Object.entries(sometimes).flatMap(([situation, count]) => {
    const [, kind, phase, operation] = /^(\w+) at the phase (\w+) of (\w+)$/u.exec(situation) ?? [];
    return kind === undefined ? [] : { operation: operation!, phase: phase!, kind, count };
  });
}

export class FaultAimer {
  /** Add this to the invariants of each group. */
  readonly observer: Law;
  readonly #simulationOf: (group: string) => Simulation<any, any>;
  /** The faults that wait, each with the number of times that its phase has occurred. */
  readonly #waiting = new Map<AimedWindow, number>();

  constructor(
    simulationOf: (group: string) => Simulation<any, any>,
    groups: readonly string[] = [''],
  ) {
    this.#simulationOf = simulationOf;
    // The simulator creates one checker for each group, in the order of the schedule.
    const unwatched = [...groups];
    this.observer = {
      name: 'Aimed Faults',
      sentence: 'Starts faults at the phases of an operation, and is never violated.',
      watch: () => {
        const [group, sometimes] = [unwatched.shift()!, {}];
        return { sometimes, step: (id, step) => this.#onStep(group, id, step, sometimes) };
      },
    };
  }

  /** Takes the aimed faults, and returns the others, which the simulator starts by itself. */
  take<W extends AimedWindow>(windows: readonly W[]): W[] {
    for (const window of windows) if (window.aim !== undefined) this.#waiting.set(window, 0);
    return windows.filter(({ aim }) => aim === undefined);
  }

  #onStep(
    group: string,
    id: ServerId,
    step: ServerStep,
    counts: Record<string, number>,
  ): undefined {
    for (const [window, occurrences] of this.#waiting) {
      const { operation, phase, skips } = window.aim!;
      if (this.#simulationOf(group).nowMs < window.at || !phaseTests[operation][phase]!(step))
        continue;
      this.#waiting.set(window, occurrences + 1);
      if (occurrences < skips) continue;
      this.#waiting.delete(window);
      const situation = `${window.fault.kind} at the phase ${phase} of ${operation}`;
      this.#start(window, group, id, () => (counts[situation] = (counts[situation] ?? 0) + 1));
    }
  }

  #start(window: AimedWindow, group: string, id: ServerId, onStarted: () => void): void {
    const { delayMs, isLocal } = window.aim!;
    const simulation = this.#simulationOf(isLocal ? group : (window.group ?? group));
    const { servers, surroundings, timeline } = simulation;
    const server = servers.findIndex((it) => it.id === id);
    const fault = { ...window.fault, ...(isLocal && 'server' in window.fault && { server }) };
    surroundings.clock.schedule(delayMs, () => {
      simulation.inject({ at: simulation.nowMs, dur: window.dur, fault });
      // The simulator skips a fault that has no target, comes too late, or would destroy a quorum.
      surroundings.clock.schedule(0, () => {
        if (timeline.incidents.some((it) => it.kind === 'fault' && it.fault === fault)) onStarted();
      });
    });
  }
}

/** Like `simulateGroups`, but the schedule may have aimed faults. */
export function simulateAimedGroups<C>(options: SimulatedGroupsOptions<C>): Run {
  const { schedule, laws = [] } = options;
  const aimer = new FaultAimer((name) => groups.group(name), schedule.groups);
  const groups: SimulatedGroups<C> = new SimulatedGroups({
    ...options,
    schedule: { ...schedule, windows: aimer.take(schedule.windows) },
    laws: [...laws, aimer.observer],
  });
  groups.finish();
  return groups.result();
}
