/** Mutants that lose no data. Their harm is a needless election, failure, repetition or delay. */
import type { Mutant } from './mutant.js';
import { replaceIn } from './sourceReplacement.js';

export const causeMutants: readonly Mutant[] = [
  {
    id: 'leader-needs-every-follower',
    bug: 'A leader steps down when a single follower is silent.',
    breaks: ['Elections Have Causes'],
    searchSpace: 'shards',
    text: replaceIn(
      'machines/rules/election.ts',
      'isQuorum(configuration.voters, (other) => other === id || hasResponded(other))',
      'configuration.voters.flat().every((other) => other === id || hasResponded(other))',
    ),
  },
  {
    id: 'session-command-not-resent',
    bug: 'A follower does not resend a session’s command when its leader dies.',
    breaks: ['Disconnects Have Causes'],
    searchSpace: 'kv3',
    text: replaceIn('actors/routing/router.ts', '&& mayResend(request, route))', '&& false)'),
  },
  {
    id: 'proposals-time-out-together',
    bug: 'The timeout of one proposal ends all pending proposals as unknown.',
    breaks: ['Failures Have Causes'],
    searchSpace: 'raft',
    text: replaceIn('actors/pending/pendingProposals.ts', 'deadlineMs <= nowMs', 'deadlineMs > 0'),
  },
  {
    id: 'heartbeat-keeps-old-expiry',
    bug: 'A worker’s lease expires although its heartbeats arrive.',
    breaks: ['Repeats Have Causes', 'Former Leaders Stop'],
    searchSpace: 'cluster',
    text: replaceIn(
      'services/replicated/leader/activities/workerLeases.ts',
      'this.#timeouts.get(id)?.();',
      '',
    ),
  },
  {
    id: 'router-retries-late',
    bug: 'A server waits two seconds before it repeats a request that its leader has rejected.',
    breaks: ['Delays Have Causes'],
    searchSpace: 'layers',
    text: replaceIn('actors/routing/router.ts', "clock, 'request',", "clock, 'repair',"),
  },
  {
    id: 'pop-times-out-early',
    bug: 'A blocking command times out after half of its timeout.',
    breaks: ['Failures Have Causes'],
    searchSpace: 'kv1',
    text: replaceIn(
      'services/kv/redis/blocking/waiter.ts',
      '#scheduleTimeout(timeoutMs)',
      '#scheduleTimeout(timeoutMs / 2)',
    ),
  },
  {
    id: 'pop-times-out-late',
    bug: 'A blocking command times out two seconds late.',
    breaks: ['Delays Have Causes'],
    searchSpace: 'kv1',
    text: replaceIn(
      'services/kv/redis/blocking/waiter.ts',
      '#scheduleTimeout(timeoutMs)',
      '#scheduleTimeout(timeoutMs + 2000)',
    ),
  },
];
