/** Finds what the runs of a protocol left untested. */
import type { AnyStateMachine, InspectionEvent } from 'xstate';
import { parseBuiltInEvent, transitionsTakenIn } from '../../machines/xstate/xstateInternals.js';
import { eventDescriptorsIn, isDescribed } from '../search/eventDescriptors.js';
import { ChartCoverage, type Unreached } from '../services/actors/chartCoverage.js';
import type { Protocol } from './protocol.js';

export interface ProtocolUnreached extends Unreached {
  /** The delayed transitions. `transitions` does not repeat them. */
  readonly timers: readonly string[];
}

export class ProtocolCoverage {
  readonly #charts: ChartCoverage;
  readonly #deliveredTypes = new Set<string>();
  readonly #machines: readonly AnyStateMachine[];

  /** Nodes that share a machine share its coverage, under the id of the first of them. */
  constructor({ nodes }: Protocol) {
    const charts = Object.entries(nodes).map(([id, { machine }]) => ({ id, name: id, machine }));
    this.#machines = charts.map(({ machine }) => machine);
    this.#charts = new ChartCoverage(charts, (machine) => machine);
    for (const { id } of charts) this.#charts.onInstance(id);
  }

  readonly inspect = (event: InspectionEvent): void =>
    this.#charts.onTransitions(transitionsTakenIn(event));

  readonly onMessage = ({ type }: { readonly type: string }): void =>
    void this.#deliveredTypes.add(type);

  get unreached(): ProtocolUnreached {
    const { states, transitions } = this.#charts.unreached;
    const timers = transitions.filter(
      (name) => parseBuiltInEvent(name.slice(name.indexOf(': ') + 2))?.kind === 'after',
    );
    return { states, transitions: transitions.filter((name) => !timers.includes(name)), timers };
  }

  get hasMessages(): boolean {
    return this.#deliveredTypes.size > 0;
  }

  /** The types of the messages that no machine has a transition for. */
  get unknownTypes(): string[] {
    const descriptors = this.#machines.flatMap(({ root }) => eventDescriptorsIn(root));
    return [...this.#deliveredTypes].filter((type) => !isDescribed(type, descriptors));
  }
}
