/**
 * Static analysis of a statechart, for `raftchart lint`.
 *
 * Parts: `flowRules.ts` and `triggerRules.ts` check the chart that XState would run, and
 * `configRules.ts` finds what XState ignores. `implementationRules.ts` reads actions, guards and
 * actors, and `receiverRules.ts` follows their events. `hangRules.ts` finds states that wait for
 * an actor forever, and `spawnRule.ts` actors that never start. All report through
 * `lintContext.ts`.
 *
 * A rule stays silent about a value that could not be computed.
 */
import type { AnyStateMachine } from 'xstate';
import { checkConfig } from './configRules.js';
import { checkFlow } from './flowRules.js';
import { checkHangs } from './hangRules.js';
import { checkImplementations } from './implementationRules.js';
import { type Finding, LintContext, type WrittenMachine } from './lintContext.js';
import { checkReceivers } from './receiverRules.js';
import { checkSpawns } from './spawnRule.js';

/** By default, the machine counts as written for XState 5, with every value known. */
export function lintMachine(
  machine: AnyStateMachine,
  written: Partial<WrittenMachine> = {},
): readonly Finding[] {
  const context = new LintContext(machine, {
    config: machine.config,
    implementations: {},
    version: 5,
    removedCalls: [],
    source: '',
    isExported: true,
    isUnknown: () => false,
    repeatedKeysOf: () => [],
    machineBehind: () => undefined,
    ...written,
  });
  for (const check of [
    checkConfig,
    checkFlow,
    checkImplementations,
    checkReceivers,
    checkHangs,
    checkSpawns,
  ])
    check(context);
  return context.findings;
}
