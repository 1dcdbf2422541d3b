/**
 * Turns a rule into a statechart action. A rule is a pure function that takes `(context, event)`
 * and returns `{ patch, effects }`. The patch is merged into the context, and the effects become
 * the parameters of the `perform` action.
 */
import { enqueueActions } from 'xstate';
import type { RuleResult, ServerContext, ServerEvent } from '../state/context.js';

/** The result of a rule in any chart: a context patch and the effects to perform. */
export interface Answer<C, F> {
  readonly patch: Partial<C>;
  readonly effects: readonly F[];
}

/** A server action created by `rule()`. Its `rule` property is the underlying pure function. */
export interface RuleAction {
  readonly rule: (context: ServerContext, event: ServerEvent) => RuleResult;
}

/**
 * Creates the statechart action for the pure function `step`. The return type is `any` because
 * XState cannot restrict an action to certain events. Use the action only on transitions for events
 * that `step` accepts.
 */
export function rule<C, F>(step: (context: C, event: never) => Answer<C, F>): any {
  const action = enqueueActions(({ context, event, enqueue }) => {
    const { patch, effects } = step(context as C, event as never);
    enqueue.assign(() => patch);
    if (effects.length > 0) enqueue({ type: 'perform', params: { effects } });
  });
  return Object.assign(action, { type: 'rule', rule: step });
}
