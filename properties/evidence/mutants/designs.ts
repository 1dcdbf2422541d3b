/** Design bugs for the fuzzers of the server's statechart and of the shard table. */

import type { Mutant } from './mutant.js';
import { replaceIn } from './sourceReplacement.js';

export const designMutants: readonly Mutant[] = [
  {
    id: 'members-truncated',
    bug: 'A follower keeps the members of an entry that was overwritten.',
    breaks: ['Members Follow The Log'],
    searchSpace: 'components/server',
    text: replaceIn(
      'machines/rules/following.ts',
      'firstIndex <= context.configuration.index ||',
      '',
    ),
  },
  {
    id: 'members-installed',
    bug: 'A follower keeps its old members when it installs a snapshot.',
    breaks: ['Members Follow The Log'],
    searchSpace: 'components/server',
    text: replaceIn(
      'machines/rules/snapshots.ts',
      'patch.configuration = latestConfiguration(log, snapshot);',
      '',
    ),
  },
  {
    id: 'members-early-exit',
    bug: 'A leader leaves a joint configuration before it is committed.',
    breaks: ['One Change At A Time'],
    searchSpace: 'components/server',
    text: replaceIn(
      'machines/rules/membership.ts',
      "state === 'settled' || config.index > commitIndex",
      "state === 'settled' || (state !== 'joint' && config.index > commitIndex)",
    ),
  },
  {
    id: 'members-no-joint',
    bug: 'A change that only removes servers skips the joint configuration.',
    breaks: ['One Change At A Time'],
    searchSpace: 'components/server',
    text: replaceIn(
      'machines/state/membershipChange.ts',
      "wanted.map(withRole('voter')), voters,",
      "wanted.map(withRole('voter')), [],",
    ),
  },
  {
    id: 'members-old-votes',
    bug: 'An election in a joint configuration needs only the old members.',
    breaks: ['Election Safety'],
    searchSpace: 'components/server',
    text: replaceIn(
      'machines/rules/election.ts',
      'isQuorum(configuration.voters, (id) => votesGranted',
      'isQuorum(configuration.voters.slice(-1), (id) => votesGranted',
    ),
  },
  {
    id: 'members-removed-counts',
    bug: 'A removed leader counts itself toward a commit.',
    breaks: ['Durable Commits'],
    searchSpace: 'components/server',
    text: replaceIn(
      'machines/rules/leading.ts',
      'quorumValue(context.configuration.voters,',
      'quorumValue(context.configuration.voters.map((set) => [...new Set([id, ...set])]),',
    ),
  },
  {
    id: 'members-cancel-joint',
    bug: 'A change can be cancelled in its joint configuration.',
    breaks: ['One Change At A Time'],
    searchSpace: 'components/server',
    text: replaceIn(
      'machines/rules/membership.ts',
      "changeState(config) === 'learning' && config.index <= commitIndex && isCurrentVoters",
      "changeState(config) !== 'settled' && isCurrentVoters",
    ),
  },
  {
    id: 'snapshot-covered',
    bug: 'A follower acknowledges a snapshot because its log is long enough.',
    breaks: ['Liveness'],
    searchSpace: 'components/server',
    text: replaceIn(
      'machines/raft.ts',
      'snapshots.isCovered',
      '(context, event) => event.base.index <= context.log.lastIndex',
    ),
  },
  {
    id: 'snapshot-no-reset',
    bug: 'A snapshot discards the log in memory, but not on disk.',
    breaks: ['Leader Completeness'],
    searchSpace: 'components/server',
    text: replaceIn('machines/rules/persistence.ts', 'isVote: false, base,', 'isVote: false,'),
  },
  {
    id: 'snapshot-whole-log',
    bug: 'A leader takes an installed snapshot for its whole log.',
    breaks: ['Liveness'],
    searchSpace: 'components/server',
    text: replaceIn(
      'machines/rules/snapshots.ts',
      'afterAccepted(progress, event.baseIndex, event.atMs)',
      'afterAccepted(progress, context.log.lastIndex, event.atMs)',
    ),
  },
  {
    id: 'lease-before-commit',
    bug: 'A new leader reads by lease before its first commit.',
    breaks: ['Exclusive Leases'],
    searchSpace: 'components/server',
    text: replaceIn(
      'machines/rules/reads.ts',
      'if (context.commitIndex < noOpIndex) return false;',
      '',
    ),
  },
  {
    id: 'shards-retry-unknown',
    bug: 'A router sends a command again whose outcome is unknown.',
    breaks: ['At Most Once'],
    searchSpace: 'components/shardTable',
    text: replaceIn(
      'services/platform/sharding/shards/routing/machineRouter.ts',
      "return 'error' in outcome ? parseRedirect(outcome.error ?? {}) : undefined;",
      `if (outcome.error?.outcome === 'unknown') return { why: 'busy', shard: 0, to: '' };
        return 'error' in outcome ? parseRedirect(outcome.error ?? {}) : undefined;`,
    ),
  },
  {
    id: 'shards-destination-final',
    bug: 'The redirect of a destination that has no shards yet ends the call.',
    breaks: ['True Outcomes'],
    searchSpace: 'components/shardTable',
    text: replaceIn(
      'services/platform/sharding/shards/routing/shardRouter.ts',
      "else this.#retryLater(routed, { ...redirect, why: 'busy' }, outcome);",
      'else routed.request.done(outcome);',
    ),
  },
  {
    id: 'shards-split-and-retry',
    bug: 'A redirected batch is both split and sent again.',
    breaks: ['At Most Once'],
    searchSpace: 'components/shardTable',
    text: replaceIn(
      'services/platform/sharding/shards/routing/shardRouter.ts',
      'return request.onRedirect(redirect);',
      'request.onRedirect(redirect);',
    ),
  },
  {
    id: 'shards-lost-owner-cached',
    bug: 'A router prefers the first owner that it has learned.',
    breaks: ['Liveness'],
    searchSpace: 'components/shardTable',
    text: replaceIn(
      'services/platform/sharding/shards/routing/routingTable.ts',
      'for (let shard = first; shard <= last; shard++) this.#learnedOwners.set(shard, group);',
      `for (let shard = first; shard <= last; shard++)
        if (!this.#learnedOwners.has(shard)) this.#learnedOwners.set(shard, group);`,
    ),
  },
  {
    id: 'shards-from-lost',
    bug: 'A group accepts shards from a lost group after the recovery.',
    breaks: ['Liveness'],
    searchSpace: 'components/shardTable',
    text: replaceIn(
      'services/platform/sharding/shards/shardTable.ts',
      "if (isGroupLost(this.#plan, command.from)) return { verdict: 'over' };",
      '',
    ),
  },
  {
    id: 'shards-sender-forgotten',
    bug: 'A shard on its way to a lost group restarts empty.',
    breaks: ['Writes Survive'],
    searchSpace: 'components/shardTable',
    text: replaceIn(
      'services/platform/sharding/shards/planning/nextConfiguration.ts',
      'sentToLost.push({ first, last, group, at });',
      ';',
    ),
  },
  {
    id: 'shards-recovery-early',
    bug: 'A recovery ends while shards move between the surviving groups.',
    breaks: ['Liveness', 'Writes Survive'],
    searchSpace: 'components/shardTable',
    unitTest: 'services/platform/sharding/shards/planning/lossDuringMoves.test.ts',
    text: replaceIn(
      'services/platform/sharding/shards/planning/planBroadcaster.ts',
      'if (hasIntactMove) return undefined;',
      '',
    ),
  },
];
