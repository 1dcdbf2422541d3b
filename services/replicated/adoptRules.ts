/** How a log comes to newer rules: once all servers of the cluster know them. */
import type { Office } from '../../actors/applying/office.js';
import type { Duty } from './activities/systemCommand.js';
import type { Population } from './population.js';
import { newestRules, ruledNumber } from './rules.js';

/** After so long a leader looks again whether all servers know the newest rules. */
const meetAgainMs = 250;

/**
 * What puts the newest rules into the log; undefined where it has them, or where a server does not
 * know them. Rules have the number of the feature level that they came with.
 */
export function newerRules({ rules }: Population, level: number): Duty | undefined {
  if (level < newestRules || rules >= newestRules) return undefined;
  return { duty: 'upgrade', release: ruledNumber({ release: 0, rules: newestRules }) };
}

/**
 * Looks again and again, for as long as this server leads: one that was not there at the election
 * is met before long, or comes with newer code. Answers how to end it.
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
