/** The invariants of membership changes (§6, thesis §4). */
import type { ServerStep } from '../../../actors/serverActor.js';
import { type Configuration, decodeConfiguration } from '../../../machines/state/configuration.js';
import type { ServerContext } from '../../../machines/state/context.js';
import type { ServerId } from '../../../machines/state/entry.js';
import type { Law, Watch } from '../../../sim/law.js';
import { voterSetsOf } from './voterSets.js';

/**
 * A server id is never reused. Once a removal is committed, every later configuration excludes the
 * id and lists it as retired. Otherwise a late response from the old server could be mistaken for
 * one from a new server with the same id.
 */
const idsAreNeverReused: Law = {
  name: 'Retired for Good',
  sentence: 'The id of a removed server never becomes a member again.',
  watch: () => new RetiredIdsWatch(),
};

class RetiredIdsWatch implements Watch {
  readonly sometimes = { 'a server was removed for good': 0 };
  /** The ids of all removed servers, according to the latest committed configuration. */
  #retired: readonly ServerId[] = [];
  #committedConfigIndex = 0;
  #lastChecked: Configuration | undefined;

  step(server: ServerId, { after }: ServerStep): string | undefined {
    const { configuration: config, commitIndex } = after.context;
    if (
      config === this.#lastChecked ||
      config.index <= this.#committedConfigIndex ||
      commitIndex < config.index
    )
      return undefined;
    this.#lastChecked = config;
    const memberIds = [...config.members, ...config.outgoing].map(({ id }) => id);
    const reusedId = this.#retired.find((id) => memberIds.includes(id));
    if (reusedId !== undefined)
      return `${reusedId} was removed, and is a member again at ${config.index}`;
    const forgottenId = this.#retired.find((id) => !config.retired.includes(id));
    if (forgottenId !== undefined) {
      return `${server} does not know at ${config.index} that ${forgottenId} was removed`;
    }
    if (config.retired.length > this.#retired.length)
      this.sometimes['a server was removed for good']++;
    this.#retired = config.retired;
    this.#committedConfigIndex = config.index;
    return undefined;
  }
}

/**
 * Checks that a cluster without faults leaves its joint configuration in bounded time, even if the
 * leader changes (§6). There is no time limit for a change that is still waiting for a learner to
 * catch up.
 */
const changesComplete: Law = {
  name: 'Changes End',
  sentence: 'An undisturbed cluster does not stay in a joint configuration.',
  watch() {
    return {
      sometimes: {},
      changesOver: (areOver) =>
        areOver ? undefined : 'the cluster is still in a joint configuration',
    };
  },
};

/**
 * Checks that a leader appends a configuration only if two entries are committed: the previous
 * configuration (§6), and an entry of the leader's own term (Ongaro's correction to the thesis).
 * Consecutive configurations must share a voter set, so that their quorums intersect.
 */
const oneChangeAtATime: Law = {
  name: 'One Change at a Time',
  sentence:
    'A leader changes the members only after committing the previous change and an entry ' +
    'of its own term, and consecutive configurations share a voter set.',
  watch: () => new OneChangeWatch(),
};

class OneChangeWatch implements Watch {
  readonly sometimes = {
    'members changed': 0,
    'learners caught up and became voters': 0,
    'a change of members used joint consensus': 0,
    'a new leader continued a change of members': 0,
    'a change of members was cancelled': 0,
    'a cluster shrank to one member': 0,
  };

  step(server: ServerId, { before, after, effects }: ServerStep): string | undefined {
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
      this.#countSituations(previous, next, leadership.noOpIndex);
    }
    return undefined;
  }

  #countSituations(previous: Configuration, next: Configuration, noOpIndex: number): void {
    const { sometimes } = this;
    sometimes['members changed']++;
    const isLearning = previous.members.some(({ role }) => role === 'learner');
    if (isLearning && next.outgoing.length > 0) sometimes['learners caught up and became voters']++;
    if (isLearning && next.outgoing.length === 0) sometimes['a change of members was cancelled']++;
    if (previous.outgoing.length > 0) sometimes['a change of members used joint consensus']++;
    if (previous.wanted.length > 0 && previous.index < noOpIndex) {
      sometimes['a new leader continued a change of members']++;
    }
    if (next.outgoing.length === 0 && next.members.length === 1)
      sometimes['a cluster shrank to one member']++;
  }
}

function shareVoterSet(a: Configuration, b: Configuration): boolean {
  const voterSets = voterSetsOf(b).map(String);
  return voterSetsOf(a).some((voters) => voterSets.includes(String(voters)));
}

/**
 * A candidate is a voter in the latest configuration of its log, not a learner (thesis §4.2.1). A
 * removed server may still campaign until its removal is committed (thesis §4.2.2).
 */
const onlyVotersLead: Law = {
  name: 'Only Voters Lead',
  sentence: 'A candidate is a voter, or its removal is not committed yet.',
  watch() {
    const sometimes = { 'a server that had joined later was elected': 0 };
    const isVoter = ({ id, configuration: config, commitIndex }: ServerContext) =>
      voterSetsOf(config).some((voters) => voters.includes(id)) ||
      (config.retired.includes(id) && config.index > commitIndex);
    return {
      sometimes,
      step(server, { before, after }) {
        const { currentTerm, leadership, votedFor, configuration } = after.context;
        const { currentTerm: previousTerm, leadership: previousLeadership } = before!.context;
        const startsCampaign = currentTerm > previousTerm && votedFor === server;
        const isElected = leadership !== undefined && previousLeadership === undefined;
        if (!startsCampaign && !isElected) return undefined;
        if (!isVoter(after.context)) {
          return `${server} campaigns in term ${currentTerm}, but is not a voter`;
        }
        const { founding } = configuration;
        if (isElected && founding !== '' && !founding.split(',').includes(server)) {
          sometimes['a server that had joined later was elected']++;
        }
        return undefined;
      },
    };
  },
};

export const memberLaws: readonly Law[] = [
  onlyVotersLead,
  oneChangeAtATime,
  changesComplete,
  idsAreNeverReused,
];
