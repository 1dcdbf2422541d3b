/** Moves the log to the newest rules once every server supports them. */
import type { Office } from '../../actors/applying/office.js';
import type { Duty } from './activities/systemCommand.js';
import type { Population } from './population.js';
import { newestRules, ruledNumber } from './rules.js';

/** Poll interval at which the leader checks whether all servers support the newest rules. */
const meetAgainMs = 250;

/**
 * Returns the command that moves the log to the newest rules, or undefined if the log is there
 * already or the cluster's feature level is too low. Rules are numbered by the feature level that
 * introduced them.
 */
export function newerRules({ rules }: Population, level: number): Duty | undefined {
  if (level < newestRules || rules >= newestRules) return undefined;
  return { duty: 'upgrade', release: ruledNumber({ release: 0, rules: newestRules }) };
}

/**
 * Polls the cluster's feature level during leadership and proposes the newest rules when it allows
 * them: a server may connect after the election, or restart with newer code. Returns a function
 * that stops polling.
 */
export function adoptRules(office: Office<Duty>, population: () => Population): () => void {
  let cancel = () => {};
  const lookLater = () => {
    if (office.level === undefined || population().rules >= newestRules) return;
    cancel = office.clock.schedule(meetAgainMs, () => {
      const duty = newerRules(population(), office.level!());
      if (duty !== undefined) office.propose(duty);
      lookLater();
    });
  };
  lookLater();
  return () => cancel();
}
