/** Moves the log to the newest rules once every server supports them. */
import type { Office } from '../../actors/applying/office.js';
import type { SystemCommand } from './activities/systemCommand.js';
import type { InstanceStore } from './population.js';
import { encodeRelease, newestRules } from './rules.js';

/** Poll interval at which the leader checks whether all servers support the newest rules. */
const featureLevelPollMs = 250;

/**
 * Returns the command that moves the log to the newest rules, or undefined if the log is there
 * already or the cluster's feature level is too low. Rules are numbered by the feature level that
 * introduced them.
 */
export function rulesUpgradeCommand(
  { rules }: InstanceStore,
  featureLevel: number,
): SystemCommand | undefined {
  if (featureLevel < newestRules || rules >= newestRules) return undefined;
  return { duty: 'upgrade', release: encodeRelease({ release: 0, rules: newestRules }) };
}

/**
 * Polls the cluster's feature level during leadership and proposes the newest rules when it allows
 * them: a server may connect after the election, or restart with newer code. Returns a function
 * that stops polling.
 */
export function adoptNewestRules(
  leaderContext: Office<SystemCommand>,
  getInstanceStore: () => InstanceStore,
): () => void {
  let cancel = () => {};
  const schedulePoll = () => {
    if (leaderContext.level === undefined || getInstanceStore().rules >= newestRules) return;
    cancel = leaderContext.clock.schedule(featureLevelPollMs, () => {
      const command = rulesUpgradeCommand(getInstanceStore(), leaderContext.level!());
      if (command !== undefined) leaderContext.propose(command);
      schedulePoll();
    });
  };
  schedulePoll();
  return () => cancel();
}
