/** One change at a time. */
import type { Step } from '../../../actors/serverActor.js';
import { type Configuration, decodeConfiguration } from '../../../machines/configuration.js';
import type { ServerId } from '../../../machines/entry.js';
import type { Law, Watch } from '../../../sim/law.js';
import { voterSetsOf } from './halvesOf.js';

/**
 * A leader appends a configuration only after it has committed the previous one (§6) and an entry
 * of its own term (Ongaro's correction to the thesis). Consecutive configurations share a voter
 * set, so their quorums intersect.
 */
export const oneChangeAtATime: Law = {
  name: 'One Change at a Time',
  sentence:
    'A leader changes the members only after committing the previous change and an entry ' +
    'of its own term, and consecutive configurations share a voter set.',
  watch: () => new OneChangeWatch(),
};

class OneChangeWatch implements Watch {
  readonly sometimes = {
    'members changed': 0,
    'newcomers caught up, and got a vote': 0,
    'two majorities had to agree': 0,
    'a later leader went on with a change': 0,
    'a change was taken back': 0,
    'one server was left': 0,
  };

  step(server: ServerId, { before, after, effects }: Step): string | undefined {
    const { leadership, configuration: previous, commitIndex } = before!.context;
    if (leadership === undefined || after.context.configuration === previous) return undefined;
    for (const effect of effects) {
      if (effect.type !== 'persist') continue;
      const entry = effect.entries.find(({ kind }) => kind === 'configuration');
      if (entry === undefined) continue;
      const description = `${server} changes the members at ${entry.index}`;
      if (commitIndex < previous.index)
        return `${description}, but ${previous.index} is not committed`;
      if (commitIndex < leadership.noOpIndex) return `${description} before its no-op commits`;
      const next = decodeConfiguration(entry.index, entry.bytes);
      if (!shareVoterSet(previous, next)) return `${description} without a shared voter set`;
      this.#count(previous, next, leadership.noOpIndex);
    }
    return undefined;
  }

  #count(previous: Configuration, next: Configuration, noOpIndex: number): void {
    const { sometimes } = this;
    sometimes['members changed']++;
    const isLearning = previous.members.some(({ role }) => role === 'learner');
    if (isLearning && next.outgoing.length > 0) sometimes['newcomers caught up, and got a vote']++;
    if (isLearning && next.outgoing.length === 0) sometimes['a change was taken back']++;
    if (previous.outgoing.length > 0) sometimes['two majorities had to agree']++;
    if (previous.wanted.length > 0 && previous.index < noOpIndex) {
      sometimes['a later leader went on with a change']++;
    }
    if (next.outgoing.length === 0 && next.members.length === 1) sometimes['one server was left']++;
  }
}

function shareVoterSet(a: Configuration, b: Configuration): boolean {
  const voterSets = voterSetsOf(b).map(String);
  return voterSetsOf(a).some((voters) => voterSets.includes(String(voters)));
}
