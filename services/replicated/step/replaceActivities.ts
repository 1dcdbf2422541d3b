/** Gives named activities other functions, as a test needs it. Their options stay. */

import type { AnyActorLogic, AnyStateMachine } from 'xstate';
import { implementationsOf } from '../../../machines/xstate/xstateInternals.js';
import { activity, activityDefinitionOf, type InstanceCall } from './activity.js';
import { logicKindOf } from './validation/validateMachine.js';

/** The new functions of activities, by their names in `setup({ actors })`. */
export type ActivityFunctions = Readonly<
  Record<string, (call: InstanceCall<any>) => PromiseLike<unknown>>
>;

export class ActivityReplacer {
  readonly #functions: ActivityFunctions;
  /** Machines that share an activity share its limits, so they must share its replacement too. */
  readonly #replacements = new Map<AnyActorLogic, AnyActorLogic>();
  readonly #namesByActivity = new Map<AnyActorLogic, string>();

  constructor(functions: ActivityFunctions) {
    for (const [name, work] of Object.entries(functions))
      if (typeof work !== 'function')
        throw new TypeError(`withActivities: ${name} must be a function, without activity()`);
    this.#functions = functions;
  }

  /** Returns the machine with the replacements, also in the child machines that it names. */
  replaceIn(machine: AnyStateMachine): AnyStateMachine {
    const named = Object.entries(implementationsOf(machine).actors);
    const actors = named.map(([name, logic]) => [
      name,
      this.#replace(name, logic as AnyActorLogic),
    ]);
    return machine.provide({ actors: Object.fromEntries(actors) });
  }

  /** Throws if a name was not found, or if `remaining` shows that real work would still run. */
  assertComplete(remaining: Iterable<AnyActorLogic>): void {
    const found = new Set(this.#namesByActivity.values());
    const unknown = Object.keys(this.#functions).find((name) => !found.has(name));
    if (unknown !== undefined)
      throw new RangeError(`withActivities: no machine has an activity() named ${unknown}`);
    for (const logic of remaining) {
      const name = this.#namesByActivity.get(logic);
      if (name === undefined) continue;
      const remedy = 'give it one name in setup({ actors }), and name child machines there too';
      throw new RangeError(`withActivities: ${name} is also invoked without that name; ${remedy}`);
    }
  }

  #replace(name: string, logic: AnyActorLogic): AnyActorLogic {
    const definition = Object.hasOwn(this.#functions, name) && activityDefinitionOf(logic);
    if (!definition && logicKindOf(logic) !== 'machine') return logic;
    if (this.#replacements.has(logic)) return this.#replacements.get(logic)!;
    if (definition) {
      const { work: _, ...options } = definition;
      this.#namesByActivity.set(logic, name);
      this.#replacements.set(logic, activity(this.#functions[name]!, options));
    } else this.#replacements.set(logic, this.replaceIn(logic as AnyStateMachine));
    return this.#replacements.get(logic)!;
  }
}
