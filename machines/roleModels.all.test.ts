/**
 * Model-based tests of the roles. Each role's chart is explored on its own, over an abstraction of
 * the server's state. Every step is replayed, by the shortest path, on the Figure 2 reference
 * model. Both must then agree on role, term, vote, log, commit index and response.
 */
import { describe, expect, it } from 'vitest';
import { abstractServer } from '../testSupport/charts/abstractServer.js';
import { Figure2 } from '../testSupport/charts/figure2.js';
import { type ChartState, type RoleChart, roleChart } from '../testSupport/charts/roleChart.js';
import { roleEvents } from '../testSupport/charts/roleEvents.js';
import { logOfTerms, members, threeServers } from '../testSupport/charts/script.js';
import { type Role, roleOf } from './server.js';
import { noSnapshot, type ServerEvent, type ServerInput } from './state/context.js';
import type { Effect } from './state/effects.js';
import type { ServerId } from './state/entry.js';
import { logStart } from './state/log.js';
import { defaultSettings } from './state/settings.js';

const logTerms = [1, 1, 2];
const currentTerm = 2;

const stateKey = ({ snapshot }: ChartState) => abstractServer(snapshot, logTerms.length + 1);

type Step = { readonly state: ChartState; readonly event: ServerEvent };

/** Yields one path for each possible step: the shortest path to its source state, then the step. */
function* pathsThrough({ logic }: RoleChart): Generator<readonly Step[]> {
  const first = logic.getInitialSnapshot(undefined as never, undefined as never);
  const visited = new Set([stateKey(first)]);
  const queue: { readonly state: ChartState; readonly steps: readonly Step[] }[] = [
    { state: first, steps: [] },
  ];
  for (const { state, steps } of queue) {
    if (state.snapshot.status === 'done') continue;
    for (const event of roleEvents(state.snapshot.context)) {
      // Figure 2 has no membership changes.
      if (event.type === 'ChangeMembers') continue;
      const next = logic.transition(state, event, undefined as never);
      const path = [...steps, { state: next, event }];
      const text = stateKey(next);
      if (!visited.has(text)) queue.push({ state: next, steps: path });
      visited.add(text);
      yield path;
    }
  }
}

/** Replays every path on a fresh reference model, and compares the final states. */
function replayAllPaths(
  role: Role,
  voters: readonly ServerId[],
  chart: RoleChart,
  make: MakeServer,
) {
  const { electionTimeoutMinMs, electionTimeoutMaxMs } = defaultSettings;
  let paths = 0;
  for (const steps of pathsThrough(chart)) {
    const server = make({
      role,
      currentTerm,
      log: logTerms,
      voters,
      electionTimeoutMinMs,
      electionTimeoutMaxMs,
    });
    for (const { event } of steps) server.receive(event);
    // Every prefix is a path of its own, so only the last state needs comparing.
    expectSame(role, steps.at(-1)!.state, server);
    paths++;
  }
  return paths;
}

type MakeServer = (...start: ConstructorParameters<typeof Figure2>) => Figure2;

/** Compares chart and model. If the step leaves the role, only the next role is compared. */
function expectSame(role: Role, { snapshot, effects }: ChartState, server: Figure2) {
  const { context } = snapshot;
  const next = roleOf(snapshot);
  if (next !== role) return expect(server.entered.find((entered) => entered !== role)).toBe(next);
  const { log, votedFor, commitIndex, answer } = server;
  const modelState = {
    role: server.role,
    term: server.currentTerm,
    votedFor,
    log,
    commitIndex,
    answer,
  };
  const chartState = {
    role: next,
    term: context.currentTerm,
    votedFor: context.votedFor,
    log: context.log.slice(1, context.log.length).map(({ term }) => term),
    commitIndex: context.commitIndex,
    answer: responseIn(effects),
  };
  // Most states match, and `expect` is ten times slower than comparing JSON.
  if (JSON.stringify(chartState) !== JSON.stringify(modelState))
    expect(chartState).toEqual(modelState);
}

/** Whether a request was granted or succeeded. Undefined if there is no response. */
function responseIn(effects: readonly Effect[]): boolean | undefined {
  for (const effect of effects) {
    if (effect.type !== 'send') continue;
    if ('success' in effect.message) return effect.message.success;
    if ('voteGranted' in effect.message) return effect.message.voteGranted;
  }
  return undefined;
}

function inputOf(
  voters: readonly ServerId[],
  learners: readonly ServerId[] = [],
  leaseReads = false,
): ServerInput {
  return {
    id: 'S1',
    settings: { ...defaultSettings, leaseReads },
    currentTerm,
    votedFor: undefined,
    base: logStart,
    snapshot: noSnapshot,
    nowMs: 0,
    entries: logOfTerms(logTerms, members(voters, learners)),
  };
}

/** The model has no membership changes (§6), no grace periods and no postponed ticks. */
const unmodelled = [
  'serving: ChangeMembers line 1',
  'serving: timer.heartbeat line 4',
  'serving: timer.heartbeat line 5',
  'follower: timer.election line 1',
  ...['follower', 'leader'].map((state) => `${state}: PreVoteRequest line 1`),
  ...['leader', 'serving', 'transferring'].map((state) => `${state}: timer.heartbeat line 1`),
];

const untakenOf = (chart: RoleChart) =>
  chart.untaken().filter((name) => !unmodelled.includes(name));

const figure2: MakeServer = (start) => new Figure2(start);

describe('every step of a role matches the Figure 2 model', () => {
  for (const role of ['follower', 'preCandidate', 'candidate', 'leader'] as const) {
    it(`for the ${role}, over every transition`, () => {
      // With leases, a follower would reject all votes right after it starts.
      const chart = roleChart(role, inputOf(threeServers, [], role === 'leader'));
      const paths = replayAllPaths(role, threeServers, chart, figure2);
      expect(paths).toBeGreaterThan(100);
      expect(untakenOf(chart)).toEqual([]);
    });
  }

  it('for a follower that is a learner', () => {
    const voters = ['S2', 'S3'];
    const chart = roleChart('follower', inputOf(voters, ['S1']));
    replayAllPaths('follower', voters, chart, figure2);
    expect(untakenOf(chart)).toEqual([
      'follower: timer.election line 2',
      'follower: TimeoutNowRequest line 3',
    ]);
  });

  it('and a model that votes twice is detected', () => {
    class VotesTwice extends Figure2 {
      override receive(event: ServerEvent): void {
        if (event.type === 'RequestVoteRequest') this.votedFor = undefined;
        super.receive(event);
      }
    }
    const chart = roleChart('follower', inputOf(threeServers));
    expect(() =>
      replayAllPaths('follower', threeServers, chart, (start) => new VotesTwice(start)),
    ).toThrow();
  });
});
