/** The rules of `raftchart lint`, kept apart so that help loads no diagram code. */

/** A chart that breaks one of these rules does not do what its author wrote. */
export const failingRules = {
  'shadowed-transition': 'another transition is always taken first',
  'dead-transition': 'the event of a transition cannot arrive',
  'always-loop': 'eventless transitions follow each other without end',
  'unhandled-error': 'nothing handles the rejection of an invoked promise',
  'stuck-state': 'the result or error of an actor leaves its state without a way out',
  'stuck-child': 'a child may never end, and its parent waits only for onDone',
  'missing-reenter': 'a retry or timer that targets its own state restarts nothing',
  'no-receiver': 'nothing can receive the event of a sendTo or raise',
  'spawn-at-end': 'a promise is spawned in the step that ends the machine, and never runs',
  'unknown-key': 'XState ignores a misspelt or misplaced key',
  'invalid-value': 'a value is not of the kind that XState expects',
  'ignored-cond': 'XState 5 takes the transition whatever its cond says',
  'xstate4-leftover': 'a machine of XState 5 uses a feature of XState 4',
  'duplicate-key': 'an object has a key twice, so the first value is lost',
  'duplicate-id': 'two states, or two running actors, have the same id',
  'undefined-name': 'nothing defines an action, guard, actor, delay or state',
  'async-function': 'a guard or assigner is async',
  'missing-return': 'a guard or assigner returns nothing',
  'discarded-action': 'a function creates an action that never runs',
} as const;

/** These rules fail only with `--strict`, because a correct chart may break them. */
export const warningRules = {
  'unreachable-state': 'no sequence of events leads to the state',
  'dead-end': 'the state is not final, does nothing, and nothing leaves it',
  'ignored-child-event': 'the invoking state cannot receive an event of its child',
  'unclear-reenter': 'an event targets its own state, whose timer or actor keeps running',
  'unused-key': 'XState ignores a key that the chart does not seem to need',
} as const;

export const lintRules = { ...failingRules, ...warningRules };

export type LintRule = keyof typeof lintRules;
