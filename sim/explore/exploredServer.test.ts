/** Tests that an explored server behaves like the same statechart in a server actor. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { DurabilityGate } from '../../actors/durability/durabilityGate.js';
import { server as productionMachine, roleOf } from '../../machines/server.js';
import type { Effect, Send } from '../../machines/state/effects.js';
import { Log } from '../../machines/state/log.js';
import { defaultSettings } from '../../machines/state/settings.js';
import { createStepper } from '../../machines/stepper.js';
import { type EventBuilder, eventHistories } from '../../testSupport/charts/eventHistories.js';
import { appendEntries, entry, logOfTerms, requestVote } from '../../testSupport/charts/script.js';
import { slow } from '../../testSupport/sampling.js';
import { bootstrappedState, type ExploredServer, lateMs, ServerStepper } from './exploredServer.js';

const durable = {
  ...bootstrappedState(entry(1, 1)),
  currentTerm: 2,
  log: Log.empty().append(logOfTerms([1, 1, 2])),
};

function startServer(disk: 'instant' | 'slow') {
  const steps = new ServerStepper(productionMachine, defaultSettings, disk);
  return { steps, server: steps.restart('S1', durable) };
}

/** Runs the statechart behind the production durability gate, and collects the sent messages. */
function startGate() {
  const { log, ...rest } = durable;
  const entries = log.slice(1, log.length);
  const { stepper } = createStepper({
    ...rest,
    id: 'S1',
    settings: defaultSettings,
    base: log.base,
    entries,
    nowMs: 0,
  });
  const sent: Send[] = [];
  const gate = new DurabilityGate((send) => sent.push(send));
  const perform = (effects: readonly Effect[]) => {
    for (const effect of effects) {
      if (effect.type === 'persist') gate.onWrite(effect);
      if (effect.type === 'send') gate.send(effect);
    }
  };
  return { stepper, gate, sent, perform };
}

function termsOf(log: Log): number[] {
  return log.slice(log.firstIndex, log.length).map(({ term }) => term);
}

describe('an explored server', () => {
  it(
    'sends the same messages at the same steps as a server behind the durability gate',
    slow,
    async () => {
      const heldTypes = new Set<string>();
      const check = (history: readonly EventBuilder[]) => {
        const { steps, ...first } = startServer('slow');
        let { server } = first;
        const { stepper, gate, sent, perform } = startGate();
        for (const nextEvent of history) {
          const event = nextEvent(stepper.snapshot);
          sent.length = 0;
          if (event.type === 'persisted') {
            if (server.pendingWrites.length === 0) continue;
            const { number } = server.pendingWrites[0]!;
            const lastIndex = gate.onPersisted(number);
            perform([...stepper.step({ type: 'persisted', number, lastIndex, atMs: 0 })]);
            gate.releaseReady();
          } else perform([...stepper.step(event)]);
          const reached =
            event.type === 'persisted'
              ? steps.completeOldestWrite(server)
              : steps.step(server, event);
          ({ server } = reached);
          expect(reached.sends).toEqual(sent);
          expect(server.snapshot.context).toEqual(stepper.snapshot.context);
          for (const { message } of server.heldSends) heldTypes.add(message.type);
        }
      };
      await fc.assert(fc.property(eventHistories, check), { seed: 1, numRuns: 60 });
      const gatedTypes = ['RequestVoteRequest', 'RequestVoteResponse', 'AppendEntriesResponse'];
      expect([...heldTypes]).toEqual(expect.arrayContaining(gatedTypes));
    },
  );

  it('has its state on disk once no write is pending', slow, async () => {
    const check = (history: readonly EventBuilder[]) => {
      const { steps, ...first } = startServer('slow');
      let { server } = first;
      for (const nextEvent of history) {
        const event = nextEvent(server.snapshot);
        if (event.type !== 'persisted') ({ server } = steps.step(server, event));
      }
      while (server.pendingWrites.length > 0) ({ server } = steps.completeOldestWrite(server));
      const { context } = server.snapshot;
      const { currentTerm, votedFor, log } = server.durable;
      expect([currentTerm, votedFor]).toEqual([context.currentTerm, context.votedFor]);
      // The log on disk may still contain entries that a snapshot covers.
      const durableTerms = termsOf(log).slice(context.log.base.index - log.base.index);
      expect(durableTerms).toEqual(termsOf(context.log));
      expect(server.heldSends).toEqual([]);
    };
    await fc.assert(fc.property(eventHistories, check), { seed: 2, numRuns: 60 });
  });

  it('does not mutate the previous state', () => {
    const { steps, server } = startServer('slow');
    const before = { ...server };
    const entries = appendEntries({ term: 3, prevIndex: 2, prevTerm: 1, terms: [3] });
    const { server: after } = steps.step(server, entries);
    steps.completeOldestWrite(after);
    expect(server).toEqual(before);
    expect(termsOf(server.durable.log)).toEqual([1, 1, 2]);
    expect(after.pendingWrites).toHaveLength(2);
  });

  it('with an instant disk persists everything in each step', () => {
    const { steps, server } = startServer('instant');
    const { server: after, sends } = steps.step(server, requestVote({ from: 'S2', term: 5 }));
    expect(after.pendingWrites).toEqual([]);
    expect(after.durable).toMatchObject({ currentTerm: 5, votedFor: 'S2' });
    expect(sends.map(({ message }) => message.type)).toEqual(['RequestVoteResponse']);
  });

  it('grants a vote despite a recent leader contact', () => {
    const { steps, server } = startServer('instant');
    const heartbeat = appendEntries({ from: 'S3', term: 2, prevIndex: 3, prevTerm: 2 });
    const { server: afterHeartbeat } = steps.step(server, heartbeat);
    const voteRequest = { ...requestVote({ from: 'S2', term: 3 }), atMs: lateMs };
    expect(steps.step(afterHeartbeat, voteRequest).sends[0]!.message).toMatchObject({
      voteGranted: true,
    });
  });

  it('restarts as a follower with its durable state', () => {
    const { steps, server } = startServer('slow');
    const voted: ExploredServer = steps.step(server, {
      ...requestVote({ from: 'S2', term: 5 }),
      atMs: lateMs,
    }).server;
    const restarted = steps.restart('S1', voted.durable);
    expect(roleOf(restarted.snapshot)).toBe('follower');
    expect(restarted.snapshot.context).toMatchObject({ currentTerm: 2, votedFor: undefined });
  });
});
