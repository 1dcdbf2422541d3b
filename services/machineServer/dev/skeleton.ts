/**
 * The skeleton of machines: their states, delays and invocations, as JSON and without any code.
 * That is all that an upgrade reads of the previous version (`instanceUpgrade.ts`), so a stored
 * skeleton can stand in for code that an edit has overwritten.
 */
import {
  type AnyActorLogic,
  type AnyStateMachine,
  type AnyStateNode,
  createMachine,
  fromPromise,
  fromTransition,
} from 'xstate';
import { HostedMachine } from '../../replicated/hostedMachine.js';
import type { MachineRelease } from '../../replicated/machineVersions.js';
import { childLogicsOf, isMachine } from '../../replicated/packing/childLogic.js';
import { logicKindOf } from '../../replicated/validation/validateMachine.js';

export interface Skeleton {
  readonly version: number;
  /** The charts, by the names under which their instances are stored. */
  readonly machines: Readonly<Record<string, ChartSkeleton>>;
}

interface ChartSkeleton {
  /** An XState configuration. */
  readonly config: object;
  readonly actors: Readonly<Record<string, ChartSkeleton | 'reducer' | 'activity'>>;
}

export function skeletonOf({ version, machines }: MachineRelease): Skeleton {
  const charts = [...machines].map(([name, { chart }]) => [name, chartOf(chart.original, [])]);
  return { version, machines: Object.fromEntries(charts) };
}

function chartOf(machine: AnyStateMachine, ancestors: readonly AnyActorLogic[]): ChartSkeleton {
  const path = [...ancestors, machine];
  const actors = [...childLogicsOf(machine)]
    // A machine may invoke itself.
    .filter(([, logic]) => !path.includes(logic))
    .map(([name, logic]) => {
      if (isMachine(logic)) return [name, chartOf(logic, path)];
      return [name, logicKindOf(logic) === 'reducer' ? 'reducer' : 'activity'];
    });
  return { config: configOf(machine.root), actors: Object.fromEntries(actors) };
}

function configOf({ id, type, config, after, invoke, states }: AnyStateNode): object {
  const children = Object.entries<AnyStateNode>(states);
  const { initial } = config as { readonly initial?: string | { readonly target: string } };
  return {
    id,
    type,
    initial: typeof initial === 'object' ? initial.target : initial,
    after: Object.fromEntries(after.map(({ delay }) => [delay, {}])),
    invoke: invoke.map(({ id: name, src, systemId }) => ({ id: name, src, systemId })),
    states: Object.fromEntries(children.map(([key, child]) => [key, configOf(child)])),
  };
}

/** Returns `release` with the version and the charts of a skeleton. It must not run any step. */
export function releaseOf(skeleton: Skeleton, release: MachineRelease): MachineRelease {
  const machines = Object.entries(skeleton.machines).map(([name, chart]) => {
    const hosted = new HostedMachine({
      name,
      machine: machineOf(chart),
      input: () => undefined,
      traps: false,
    });
    return [name, hosted] as const;
  });
  const { version } = skeleton;
  return {
    ...release,
    version,
    machines: new Map(machines),
    migrate: undefined,
    earlier: undefined,
  };
}

function machineOf({ config, actors }: ChartSkeleton): AnyStateMachine {
  const logics = Object.entries(actors).map(([name, logic]) => {
    if (logic === 'reducer') return [name, fromTransition((state) => state, undefined)];
    return [name, logic === 'activity' ? fromPromise(async () => {}) : machineOf(logic)];
  });
  return createMachine(config, { actors: Object.fromEntries(logics) });
}
