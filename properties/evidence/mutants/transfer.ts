/** Mutants of leadership transfer (thesis §3.10). */

import * as transfer from '../../../machines/rules/transfer.js';
import type { RuleResult, ServerContext } from '../../../machines/state/context.js';
import { rule } from '../../../machines/xstate/rule.js';
import { type Mutant, provide } from './mutant.js';
import { mutantSchedules } from './mutantSchedules.js';
import { replaceIn } from './sourceReplacement.js';

export const transferMutants: readonly Mutant[] = [
  {
    id: 'tick-lost',
    bug: 'A tick that falls due during a transfer is forgotten, even if the transfer fails.',
    breaks: ['Progress'],
    text: replaceIn('machines/rules/ticks.ts', 'isTickPostponed: true', 'isTickPostponed: false'),
  },
  {
    id: 'B61',
    bug: 'A leader keeps appending during a transfer.',
    breaks: ['Successor Is Ready'],
    pinned: mutantSchedules.B61!,
    text: [
      ...replaceIn(
        'machines/leader.ts',
        "ClientRequest: { actions: 'ignore' }",
        "ClientRequest: { actions: 'clientRequest' }",
      ),
      ...replaceIn(
        'actors/serverParts/admissionControl.ts',
        '.transfer !== undefined) {',
        '.transfer === 0) {',
      ),
    ],
  },
  {
    id: 'B63',
    bug: 'A server that receives TimeoutNow starts a pre-vote, which fails.',
    breaks: ['Leader’s Word'],
    pinned: mutantSchedules.B64!,
    unitTest: 'machines/rules/transferTarget.test.ts',
    text: replaceIn(
      'machines/follower.ts',
      "{ guard: 'mayCampaign', target: 'candidate' }",
      "{ guard: 'mayCampaign', target: 'preCandidate' }",
    ),
  },
  {
    id: 'B64',
    bug: 'TimeoutNow is sent before the successor has the whole log.',
    breaks: ['Successor Is Ready'],
    machine: provide({ actions: { startTransfer: rule(sendTimeoutNowEarly) } }),
    pinned: mutantSchedules.B64!,
  },
  {
    id: 'B64b',
    bug: 'A server obeys a TimeoutNow of an older term.',
    breaks: ['Leader’s Word'],
    pinned: mutantSchedules.B64b!,
    unitTest: 'machines/rules/transferTarget.test.ts',
    text: replaceIn('machines/follower.ts', "{ guard: 'isStale', actions: 'ignore' },", ''),
  },
  {
    id: 'B72',
    bug: 'A leader whose disk is not working keeps leading.',
    breaks: ['Fit Leaders'],
    pinned: mutantSchedules.B72!,
    text: replaceIn(
      'machines/rules/transfer.ts',
      "const cannotLead = context.disk !== 'ok' ||",
      'const cannotLead =',
    ),
    unitTest: 'machines/rules/diskConditions.test.ts',
  },
];

function sendTimeoutNowEarly(
  context: ServerContext,
  event: Parameters<typeof transfer.startTransfer>[1],
): RuleResult {
  const { patch, effects } = transfer.startTransfer(context, event);
  const { to, isTold } = patch.leadership!.transfer!;
  return { patch, effects: isTold ? effects : [transfer.timeoutNowEffect(context, to)] };
}
