/** The rules by which deploys adapted an instance at earlier feature levels. */
import type { StepContext } from '../../sandbox/stepContext.js';
import type { UpgradeRules } from '../../step/adapting/actorChange.js';
import type { Matcher } from '../../step/adapting/matchWork.js';
import { currentRules } from '../../step/adapting/upgradeRules.js';

/** An upgrade that every server runs only renames, stops and starts work. */
const unloggedRules: Omit<UpgradeRules, 'matcher'> = {
  convertsPayloads: () => false,
  adaptHistory: (state) => state,
  spawnedSrcOf: ({ src }) => src,
  isListedChild: () => true,
  couldHaveFired: () => true,
  checkPast() {},
  findCompleted() {},
  orderAfter: () => undefined,
  withOutput: (_, root) => root,
  transitionTime: () => 'never',
  assertSendable() {},
};

/** `matcher` is for an upgrade whose result is logged, and `unloggedMatcher` for any other. */
export function legacyUpgradeRules(
  matcher: Matcher,
  unloggedMatcher = matcher,
): (context: StepContext) => UpgradeRules {
  const logged = { ...currentRules, matcher };
  const unlogged = { ...unloggedRules, matcher: unloggedMatcher };
  return ({ runsOnce }) => (runsOnce === true ? logged : unlogged);
}
