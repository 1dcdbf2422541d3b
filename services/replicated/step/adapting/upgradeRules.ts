/** Today's rules for adapting an instance. Only the leader applies them, and logs the result. */
import { type Packed, pack } from '../../model/packing/pack.js';
import { resolveSnapshot, withChildViews } from '../../model/packing/packedState.js';
import { inSandbox } from '../../sandbox/sandbox.js';
import type { StepContext } from '../../sandbox/stepContext.js';
import type { StepSemantics } from '../evaluation/stepSemantics.js';
import { compute, doneEventOf } from '../evaluation/upgradeStep.js';
import { encodeMessage, isMessageEvent } from '../messages/encodeMessage.js';
import { upgradeEvent } from '../stepRunner.js';
import { checkPast, type UpgradeRules } from './actorChange.js';
import { findCompleted, orderAfter } from './adaptActor.js';
import { isListedChild, spawnedSrcOf } from './adaptInvocations.js';
import { couldHaveFired } from './adaptTimers.js';
import { convertsPayloads } from './convertPayloads.js';
import { adaptHistory } from './matchStates.js';
import { matchByNames } from './matchWork.js';

/** Earlier semantics bring their own rules. */
export interface UpgradeSemantics extends StepSemantics {
  readonly upgradeRulesOf?: (context: StepContext) => UpgradeRules;
}

export const currentRules: UpgradeRules = {
  matcher: matchByNames,
  convertsPayloads,
  adaptHistory,
  spawnedSrcOf,
  isListedChild,
  couldHaveFired,
  checkPast,
  findCompleted,
  orderAfter,

  withOutput({ stepContext, key }, root, { machine }) {
    if (root.status !== 'active' || machine.root.output === undefined) return root;
    const snapshot = resolveSnapshot(machine, root);
    const outputOf = (): Packed => {
      const event = doneEventOf(machine.root, snapshot);
      const output = compute('the output', machine.root.output, snapshot, undefined, event);
      return pack(output, 'output', withChildViews);
    };
    const { output = inSandbox(stepContext, key, outputOf) } = root;
    return { ...root, output };
  },

  transitionTime({ failure, pause }, version, changes) {
    // If only an earlier deploy has failed the instance, this one resumes it, so its entry may act.
    const isResumed =
      failure?.refusedBy === version &&
      Object(failure.event).type === upgradeEvent.type &&
      changes.some(({ entered }) => entered.length > 0);
    return pause || (failure && !isResumed) ? 'trial' : 'now';
  },

  // The check of a deploy stores no draft, so it must meet an invalid message here.
  assertSendable(address, { emitted }, versionCode) {
    for (const sent of emitted.filter(isMessageEvent)) encodeMessage(address, sent, versionCode);
  },
};
