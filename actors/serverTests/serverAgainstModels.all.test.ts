/** Drives the real server actor along the paths that `@xstate/test` finds in the role models. */
import { createTestModel } from '@xstate/test';
import { describe, expect, inject, it } from 'vitest';
import { createTestModel as createGraphModel } from 'xstate/graph';
import {
  candidateModel,
  followerModel,
  leaderModel,
  type RoleModel,
  type RoleModelContext,
  type RoleModelEvent,
  serverModel,
} from '../../machines/roleModels.js';
import { server } from '../../machines/server.js';
import type { Message } from '../../machines/state/messages.js';
import {
  appendEntries,
  appended,
  conflicted,
  preVote,
  requestPreVote,
  requestVote,
  vote,
} from '../../testSupport/charts/script.js';
import { ActorHarness } from '../../testSupport/harnesses/actorHarness.js';

/** The events that bring a new follower to the start of each model. */
const toCandidate: RoleModelEvent[] = [{ type: 'electionTimeout' }, { type: 'PreVoteResponse' }];
const models: Record<string, [RoleModel, RoleModelEvent[]]> = {
  follower: [followerModel, []],
  candidate: [candidateModel, toCandidate],
  leader: [leaderModel, [...toCandidate, { type: 'RequestVoteResponse' }]],
  // The whole server has the most paths, and repeats those of its roles.
  ...(inject('triesAll') ? { server: [serverModel, []] } : {}),
};

/** Translates the model's events to messages, and the actor's state to the model's. */
class ServerUnderTest {
  readonly #harness: ActorHarness;
  #before = { term: 0, lastIndex: 0, sent: 0 };

  constructor(prelude: readonly RoleModelEvent[], machine: typeof server) {
    this.#harness = new ActorHarness({ machine }).asFollower();
    // Leaves term 1, so that an older term exists.
    this.send({ type: 'RequestVoteRequest', term: 'newer', isLogBehind: true });
    for (const event of prelude) this.send(event);
    this.#markBefore();
  }

  send(event: RoleModelEvent) {
    const harness = this.#harness;
    this.#markBefore();
    if (event.type === 'ClientRequest') harness.proposes(1);
    else if (event.type !== 'electionTimeout') harness.sendToActor(this.#messageOf(event));
    else {
      const wasLeader = harness.actor.isLeader;
      const hasReacted = () =>
        wasLeader
          ? !harness.actor.isLeader
          : harness.status.role === 'preCandidate' && harness.sent.length > this.#before.sent;
      for (let ms = 0; ms < 2_000 && !hasReacted(); ms += 10) harness.clock.advance(10);
    }
    harness.clock.settle();
  }

  check(role: unknown, context: RoleModelContext) {
    const { event: _, hasHeardLeader: __, ...expected } = context;
    const { status, actor, sent, failures } = this.#harness;
    const { votedFor, leaderId } = actor.snapshot!.context;
    const [response] = sent.slice(this.#before.sent).flatMap(({ message }) => {
      const isAccepted = 'success' in message ? message.success : (message as any).voteGranted;
      return isAccepted === undefined ? [] : isAccepted ? 'accepted' : 'rejected';
    });
    expect({
      role: status.role,
      failures,
      votedFor: votedFor?.toLowerCase() ?? null,
      leaderId: leaderId?.toLowerCase() ?? null,
      hasUncommitted: status.commitIndex < status.lastIndex,
      isNewTerm: status.term > this.#before.term,
      hasAppended: status.lastIndex > this.#before.lastIndex,
      response: response ?? null,
    }).toEqual({ role, failures: [], ...expected });
  }

  #markBefore() {
    const { term, lastIndex } = this.#harness.status;
    this.#before = { term, lastIndex, sent: this.#harness.sent.length };
  }

  #messageOf(event: RoleModelEvent & Record<string, any>): Message {
    const { lastIndex, lastTerm } = this.#harness.log;
    const term =
      this.#harness.status.term +
      Number(event['term'] === 'newer') -
      Number(event['term'] === 'older');
    const log = event['isLogBehind'] ? { lastIndex: 0, lastTerm: 0 } : { lastIndex, lastTerm };
    const granted = event['isRefused'] !== true;
    switch (event.type) {
      case 'PreVoteRequest':
        return requestPreVote({ term: term + 1, ...log });
      case 'PreVoteResponse':
        return preVote({ term, forTerm: term + 1, granted });
      case 'RequestVoteRequest':
        return requestVote({ from: (event.from ?? 's2').toUpperCase(), term, ...log });
      case 'RequestVoteResponse':
        return vote({ term, granted });
      case 'AppendEntriesRequest': {
        const prevIndex = lastIndex + (event.carries === 'gap' ? 2 : 0);
        const carried = event.carries === 'commit' ? { commit: lastIndex } : { terms: [term] };
        return appendEntries({ term, prevIndex, prevTerm: lastTerm, ...carried });
      }
      default:
        return granted
          ? appended({ term, match: lastIndex })
          : conflicted({ term, prevIndex: lastIndex, conflictTerm: 0, conflictIndex: 1 });
    }
  }
}

const generate = ({ machine, events }: RoleModel) =>
  createTestModel(machine, { events }).getShortestPaths();
const pathsByModel = new Map<RoleModel, ReturnType<typeof generate>>();

function pathsOf(model: RoleModel) {
  if (!pathsByModel.has(model)) pathsByModel.set(model, generate(model));
  return pathsByModel.get(model)!;
}

/** Tests every shortest path of a model, and returns their number. */
function testModel(name: string, machine = server) {
  const [model, prelude] = models[name]!;
  const paths = pathsOf(model);
  for (const path of paths) {
    const sut = new ServerUnderTest(prelude, machine);
    const send = ({ event }: { event: object }) => sut.send(event as RoleModelEvent);
    path.testSync({
      events: Object.fromEntries(
        model.events({ value: 'follower' }).map(({ type }) => [type, send]),
      ),
      states: { '*': ({ value, context }) => sut.check(value, context) },
    });
  }
  return paths.length;
}

describe('the server actor', () => {
  it.each(Object.keys(models))('follows every path of the model of the %s', (name) => {
    expect(testModel(name)).toBeGreaterThan(30);
  });

  it.each([
    ['follower', 'votes for anyone', { mayGrantVote: () => true }],
    ['follower', 'skips the consistency check', { logOk: () => true }],
    ['candidate', 'counts a refusal as a vote', { isGranted: () => true }],
    ['leader', 'counts a rejection as a match', { isRefusal: () => false }],
    ['leader', 'keeps leading without a quorum', { hasLostQuorum: () => false }],
    ['follower', 'obeys a stale leader', { isStale: () => false }],
  ])('fails the model of the %s if it %s', (name, _, guards) => {
    expect(() => testModel(name, server.provide({ guards }) as typeof server)).toThrow('Path:');
  });
});

describe.each(Object.entries(models))('the model of the %s', (_, [model]) => {
  it('gives the same paths in xstate/graph, and also works without its sample events', () => {
    const { machine, events } = model;
    const count = pathsOf(model).length;
    expect(createGraphModel(machine, { events }).getShortestPaths()).toHaveLength(count);
    expect(createGraphModel(machine).getShortestPaths().length).toBeGreaterThan(5);
  });
});
