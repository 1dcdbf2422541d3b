/** Records the reached states and transitions of machines and their children. */

import type { AnyStateMachine, AnyStateNode, AnyTransitionDefinition } from 'xstate';
import { lineageOf } from '../../../machines/xstate/stateNodes.js';
import { childLogicsOf, isMachine } from '../../../services/replicated/model/packing/childLogic.js';
import { hostLogic } from '../../../services/replicated/step/evaluation/hostedLogic.js';
import {
  publicNameOf,
  type VersionCode,
} from '../../../services/replicated/step/machineVersions.js';

/** The parts of the charts that no run reached. Nothing behind them has been tested. */
export interface Unreached {
  /** Names such as `order.paid`. Those of a child begin with its path, as in `order/refund`. */
  readonly states: readonly string[];
  /** Names such as `order.open: pay line 1`: the state, the event, and the position in its list. */
  readonly transitions: readonly string[];
}

export class ChartCoverage {
  readonly #states = new Map<AnyStateNode, string>();
  readonly #transitions = new Map<unknown, string>();
  /** For each machine by name, and for the logic of each child, the root of the copy that runs. */
  readonly #roots = new Map<string | AnyStateMachine, AnyStateNode>();
  readonly #reached = new Set<unknown>();
  readonly #originals = new Map<AnyStateNode, AnyStateMachine>();
  readonly #runningCopyOf: (machine: AnyStateMachine) => AnyStateMachine;

  constructor(
    charts: readonly { id: string; name: string; machine: AnyStateMachine }[],
    runningCopyOf: (machine: AnyStateMachine) => AnyStateMachine,
  ) {
    this.#runningCopyOf = runningCopyOf;
    for (const { id, name, machine } of charts) this.#roots.set(id, this.#add(machine, name));
  }

  static ofVersionCode(versionCode: VersionCode): ChartCoverage {
    return new ChartCoverage(
      [...versionCode.machines].map(([id, { chart }]) => ({
        id,
        name: publicNameOf(versionCode, id),
        machine: chart.original,
      })),
      (machine) => (hostLogic(machine) as { readonly machine: AnyStateMachine }).machine,
    );
  }

  get unreached(): Unreached {
    const namesOf = (parts: ReadonlyMap<unknown, string>) =>
      [...parts].flatMap(([part, name]) => (this.#reached.has(part) ? [] : name));
    return { states: namesOf(this.#states), transitions: namesOf(this.#transitions) };
  }

  /** Records that an instance of a machine exists. */
  onInstance(machine: string): void {
    this.#enter([this.#roots.get(machine)!]);
  }

  onTransitions(transitions: readonly unknown[]): void {
    for (const transition of transitions) {
      if (this.#reached.has(transition) || !this.#transitions.has(transition)) continue;
      this.#reached.add(transition);
      const { source, target } = transition as AnyTransitionDefinition;
      // The transition may be the first sign of a spawned child.
      this.#enter([source.machine.root]);
      for (const state of lineageOf(source)) this.#reached.add(state);
      if (target !== undefined) this.#enter(target);
    }
  }

  /** Marks the states that are entered with `targets`, even if the same step leaves them again. */
  #enter(targets: readonly AnyStateNode[]): void {
    const resolved = targets.flatMap(resolveHistory);
    const lineage = new Set(resolved.flatMap(lineageOf));
    const visit = (state: AnyStateNode): void => {
      const isNew = !this.#reached.has(state);
      this.#reached.add(state);
      if (isNew) for (const root of this.#invokedBy(state)) this.#enter([root]);
      const children = Object.values(state.states).filter(({ type }) => type !== 'history');
      const chosen = children.find((child) => lineage.has(child));
      if (state.type === 'parallel') children.forEach(visit);
      else if (chosen !== undefined) visit(chosen);
      else if (state.type === 'compound')
        state.initial.target.flatMap(resolveHistory).forEach(visit);
    };
    if (resolved.length > 0) visit(resolved[0]!.machine.root);
  }

  #invokedBy(state: AnyStateNode): AnyStateNode[] {
    const logics = childLogicsOf(this.#originals.get(state.machine.root)!);
    return state.invoke.flatMap(
      ({ src }) => this.#roots.get(logics.get(src as string) as AnyStateMachine) ?? [],
    );
  }

  #add(original: AnyStateMachine, name: string): AnyStateNode {
    const { root } = this.#runningCopyOf(original);
    if (this.#roots.has(original)) return root;
    this.#roots.set(original, root);
    this.#originals.set(root, original);
    const visit = (state: AnyStateNode): void => {
      const stateName = [name, ...state.path].join('.');
      if (state.type !== 'history') this.#states.set(state, stateName);
      for (const [event, list] of [...state.transitions, ['always', state.always ?? []] as const])
        list.forEach((item, n) =>
          this.#transitions.set(item, `${stateName}: ${event} line ${n + 1}`),
        );
      Object.values(state.states).forEach(visit);
    };
    visit(root);
    for (const [child, logic] of childLogicsOf(original))
      if (isMachine(logic)) this.#add(logic, `${name}/${child}`);
    return root;
  }
}

/**
 * A history state leads to states that were reached before, or else to its default. The default is
 * marked only when it takes a transition.
 */
function resolveHistory(state: AnyStateNode): AnyStateNode[] {
  if (state.type !== 'history') return [state];
  return state.config.target === undefined ? [state.parent!] : [];
}
