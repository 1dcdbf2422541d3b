/**
 * The errors of a plan change on which a client acts, and their codes.
 *
 * These errors travel as text: they are stored as results of log entries, and reach the client as
 * Redis errors, possibly from an earlier release. So the texts cannot change, and only
 * {@link planErrorCodeOf} reads them.
 */

/** Builds the text of each error. */
export const planErrors = {
  alreadyJoined: (group: string): string => `${group} has joined already`,
  plannerUnreachable: (planner: string, reason: string): string =>
    `cannot reach ${planner}, which holds the plan: ${reason}`,
  notPlanner: (planner: string): string => `group ${planner} has the plan: ask there`,
  noPlan: (): string => 'this group is not the planner and knows no plan',
  planChanged: (): string => 'cancel: the plan has changed meanwhile',
  planNotCompared: (group: string, others: string): string =>
    `${group} was recovered, and has not yet compared its plan with ${others}`,
  needsUpgrade: (group: string): string =>
    `${group} has a server that is down or older than 0.3.0; start and upgrade all of them`,
  groupUnreachable: (group: string, remedy = 'a majority of its servers must be up'): string =>
    `${group} does not answer: ${remedy}`,
} as const;

export type PlanErrorCode = keyof typeof planErrors;

/** The first match counts, because the text of an unreachable planner quotes another error. */
const patterns: Readonly<Record<PlanErrorCode, RegExp>> = {
  alreadyJoined: /has joined already$/u,
  plannerUnreachable: /^cannot reach /u,
  notPlanner: /has the plan: ask there/u,
  noPlan: /knows no plan/u,
  planChanged: /^cancel: the plan has changed meanwhile$/u,
  planNotCompared: /was recovered, and has not yet compared its plan with/u,
  needsUpgrade: /upgrade all/u,
  groupUnreachable: /does not answer/u,
};

/** Returns the code of an error text, or undefined if it has none. */
export function planErrorCodeOf(text: string): PlanErrorCode | undefined {
  return (Object.keys(patterns) as PlanErrorCode[]).find((code) => patterns[code].test(text));
}
