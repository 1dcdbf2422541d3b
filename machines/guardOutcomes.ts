/**
 * Optional tracing of guard evaluations, to explain why a server took a transition. The guards are
 * wrapped only in a copy of the machine, so tracing costs nothing when unused.
 */

import type { server } from './server.js';
import type { ServerContext, ServerEvent } from './state/context.js';
import { implementationsOf } from './xstate/xstateInternals.js';

export interface GuardOutcome {
  /** The guard's name as shown in the diagrams, such as `mayGrantVote`. */
  readonly guard: string;
  readonly holds: boolean;
  readonly context: ServerContext;
  readonly event: ServerEvent;
}

interface GuardArguments {
  readonly context: ServerContext;
  readonly event: ServerEvent;
}

type Guard = (args: GuardArguments, params: unknown) => boolean;

/** Returns a copy of the machine that reports the result of every guard evaluation. */
export function withGuardOutcomes(
  machine: typeof server,
  report: (outcome: GuardOutcome) => void,
): typeof server {
  const guards = implementationsOf(machine).guards as Readonly<Record<string, Guard>>;
  const reportingGuards = Object.entries(guards).map(([guard, evaluate]): [string, Guard] => [
    guard,
    (args, params) => {
      const holds = evaluate(args, params);
      report({ guard, holds, context: args.context, event: args.event });
      return holds;
    },
  ]);
  return machine.provide({ guards: Object.fromEntries(reportingGuards) } as never) as typeof server;
}
