/** The rules of `raftchart lint`, kept apart so that help loads no diagram code. */

export const lintRules = {
  'unreachable-state': 'no sequence of events leads to the state',
  'dead-end': 'the state is not final, does nothing, and nothing leaves it',
  'shadowed-transition': 'another transition is always taken first',
  'always-loop': 'eventless transitions follow each other without end',
  'unhandled-error': 'nothing handles the rejection of an invoked promise',
} as const;

export type LintRule = keyof typeof lintRules;
