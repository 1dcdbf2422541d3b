/**
 * Runs the transitions of one machine's instances. The state of an instance is plain JSON: each
 * step decodes it, runs the transition, and encodes the result. A server that has just restored a
 * snapshot therefore behaves like one that never stopped, and a step that throws has no effect.
 *
 * A step runs in the sandbox. That includes encoding, because a context may have getters.
 */

import type { AnyActorLogic, AnyStateMachine, EventObject } from 'xstate';
import { limits } from '../../model/limits.js';
import { pack } from '../../model/packing/pack.js';
import { type PackedState, resolveSnapshot } from '../../model/packing/packedState.js';
import { Rejection } from '../../model/rejection.js';
import type { Delivery, StepBase, StepResult } from '../../model/stepResult.js';
import { enterSandbox, withLoopStates } from '../../sandbox/sandbox.js';
import { adoptEarlyDate, type StepContext } from '../../sandbox/stepContext.js';
import { ActorSystem, type Creation, type SystemOptions } from './actorSystem.js';
import { type HostedChart, hostLogic, logicAtSource, mayInvoke } from './hostedLogic.js';

export interface HostedMachineOptions extends Pick<SystemOptions, 'storedNames'> {
  readonly name: string;
  readonly machine: AnyStateMachine;
  readonly input: (key: string) => unknown;
  /** Whether to detect nondeterminism by running the first step of each kind twice. */
  readonly traps: boolean | undefined;
  readonly effects?: 'leader' | undefined;
}

export class HostedMachine {
  readonly name: string;
  readonly chart: HostedChart;
  readonly inputFor: (key: string) => unknown;
  readonly traps: boolean | undefined;
  readonly #systemOptions: SystemOptions;

  constructor({ name, machine, input, traps, effects, storedNames }: HostedMachineOptions) {
    this.name = name;
    this.chart = hostLogic(machine) as HostedChart;
    this.inputFor = input;
    this.traps = traps;
    this.#systemOptions = {
      name,
      root: this.chart,
      effects,
      storedNames,
      mayInvoke: mayInvoke(this.chart),
    };
  }

  /** Without `input`, the `input` option supplies it. Errors from the machine propagate. */
  begin(
    key: string,
    context: StepContext,
    input?: { readonly value: unknown },
    creation?: Creation,
  ): StepResult {
    const salt = `${this.name}/begin ${key}`;
    const leave = enterSandbox(context, salt, undefined, `${this.name}/${key}`);
    try {
      adoptEarlyDate();
      return this.createSystem(key).begin(
        input === undefined ? this.inputFor(key) : input.value,
        creation,
      );
    } catch (error) {
      throw withLoopStates(error);
    } finally {
      leave();
    }
  }

  /** Applies an event to a state that has no activities. Returns undefined if nothing changes. */
  step(state: PackedState, event: EventObject, stepContext: StepContext): StepResult | undefined {
    const delivery = { event: pack(event, 'event') };
    const result = this.deliver(
      { key: '', state, timers: [], activities: [] },
      delivery,
      stepContext,
    );
    return result.isChanged ? result : undefined;
  }

  /** Applies an event. Throws if the machine throws or its result cannot be replicated. */
  deliver(base: StepBase, delivery: Delivery, context: StepContext): StepResult {
    assertTypeLength(delivery);
    const leave = enterSandbox(context, `${this.name}/${base.key}`);
    try {
      return this.createSystem(base.key).deliver(base, delivery);
    } catch (error) {
      throw withLoopStates(error);
    } finally {
      leave();
    }
  }

  hasState(state: PackedState): boolean {
    try {
      resolveSnapshot(this.chart.machine, state);
      return true;
    } catch {
      return false;
    }
  }

  /** Returns the logic of an activity, or undefined if this version of the machine lacks it. */
  activityLogic(source: string): AnyActorLogic | undefined {
    const logic = logicAtSource(this.chart, source);
    return logic?.kind === 'activity' || logic?.kind === 'effect' ? logic.original : undefined;
  }

  /** Returns the actors for one step, which the caller must run in a sandbox. */
  createSystem(key: string): ActorSystem {
    return new ActorSystem(this.#systemOptions, key);
  }
}

/** XState's own events are exempt, because their types contain the path of a state. */
function assertTypeLength({ event }: Delivery): void {
  const [{ type = '' }, max] = [Object(event) as Partial<EventObject>, limits.eventTypeLengthMax];
  if (type.length <= max || type.startsWith('xstate.')) return;
  const problem = `the type of an event has ${type.length} characters`;
  throw new Rejection('tooLarge', `${problem}; the limit is ${max}`);
}
