/**
 * Turns a rule into a statechart action. A rule is a pure function that takes `(context, event)`
 * and returns `{ patch, effects }`. The patch is merged into the context, and the effects become
 * the parameters of the `perform` action.
 *
 * The action is equivalent to `enqueueActions` with one `assign` and one `perform`. However,
 * `enqueueActions` allocates nine closures and two snapshots per message. The action is therefore
 * written like XState's built-in actions, as a function with `resolve`. `stepper.test.ts` compares
 * the behaviour with that of a plain actor.
 */
import type { RuleResult, ServerContext, ServerEvent } from './context.js';

/** The result of a rule in any chart: a context patch and the effects to perform. */
export interface Answer<C, F> {
  readonly patch: Partial<C>;
  readonly effects: readonly F[];
}

interface ResolveArguments<C> {
  readonly context: C;
  readonly event: never;
}

/** A server action created by `rule()`. Its `rule` property is the underlying pure function. */
export interface RuleAction {
  readonly rule: (context: ServerContext, event: ServerEvent) => RuleResult;
}

interface Snapshot<C> {
  readonly context: C;
}

type PerformActions<F> = readonly {
  readonly type: 'perform';
  readonly params: { effects: readonly F[] };
}[];

/**
 * Creates the statechart action for the pure function `step`. The return type is `any` because
 * XState cannot restrict an action to certain events. Use the action only on transitions for events
 * that `step` accepts.
 */
export function rule<C, F>(step: (context: C, event: never) => Answer<C, F>): any {
  const action = () => {
    throw new Error('a rule action must be resolved by its machine, not called directly');
  };
  const resolve = (
    _scope: unknown,
    snapshot: Snapshot<C>,
    { context, event }: ResolveArguments<C>,
  ): [next: Snapshot<C>, params: undefined, actions: PerformActions<F> | undefined] => {
    const { patch, effects } = step(context, event);
    const perform: PerformActions<F> | undefined =
      effects.length === 0 ? undefined : [{ type: 'perform', params: { effects } }];
    return [{ ...snapshot, context: { ...context, ...patch } }, undefined, perform];
  };
  return Object.assign(action, { type: 'rule', rule: step, resolve });
}
