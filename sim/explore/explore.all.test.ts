import { describe, expect, it } from 'vitest';
import { firstEntry } from '../../actors/bootstrap.js';
import { server as productionMachine } from '../../machines/server.js';
import { defaultSettings } from '../../machines/state/settings.js';
import { defaultBounds } from './bounds.js';
import { explore } from './explore.js';
import { bootstrappedState, ServerStepper } from './exploredServer.js';
import { Fingerprints, permutationsOf } from './fingerprint.js';
import { noHistory } from './history.js';
import { factOfMessage, factsOfHistory, factsOfServer } from './stateFacts.js';
import { type ClusterState, StateSpace } from './stateSpace.js';

/** Bounds that are small enough to be exhausted quickly. */
const smallBounds = { newTerms: 1, newEntries: 0, messages: 6 };

const election = [
  'Timeout S1',
  'Receive S1 -> S2 PreVoteRequest',
  'Receive S2 -> S1 PreVoteResponse',
  'Receive S1 -> S2 RequestVoteRequest',
  'Receive S2 -> S1 RequestVoteResponse',
];

/** Returns a canonical text for a state: its facts under the permutation that sorts first. */
function canonicalText(
  stateSpace: StateSpace,
  { servers, messages, history }: ClusterState,
): string {
  const { steps, histories, ids } = stateSpace;
  const facts = [
    ...servers.flatMap((server) => factsOfServer(steps.servers.values[server]!)),
    ...messages
      .map((envelopeId) => steps.envelopes.values[envelopeId]!)
      .map((envelope) => factOfMessage(ids[envelope.to]!, envelope.message)),
    ...factsOfHistory(histories.values[history]!),
  ];
  const texts = permutationsOf(ids).map((order) => {
    const nameOf = (id: string | undefined) => id && order[ids.indexOf(id)];
    return facts
      .map(({ text, subject, object }) => `${text} ${nameOf(subject)} ${nameOf(object)}`)
      .sort()
      .join();
  });
  return texts.sort()[0]!;
}

/** A naive breadth-first search. Counts the states, and their classes under symmetry. */
function countNaively(servers: number, bounds: Partial<typeof defaultBounds>) {
  const ids = ['S1', 'S2', 'S3'].slice(0, servers);
  const steps = new ServerStepper(productionMachine, defaultSettings, 'instant');
  const fingerprints = new Fingerprints(ids, true);
  const stateSpace = new StateSpace(ids, steps, fingerprints);
  const first = bootstrappedState(firstEntry(Object.fromEntries(ids.map((id) => [id, '']))));
  const reached = ids.map((id) => ({ server: steps.restart(id, first), sends: [] }));
  const start = stateSpace.applyBounds(stateSpace.stateOf(reached, noHistory), {
    ...defaultBounds,
    ...bounds,
  });
  const textOf = ({ servers: parts, messages, history }: ClusterState) =>
    JSON.stringify([parts, [...messages].sort((a, b) => a - b), history]);
  const seen = new Map([[textOf(start), start]]);
  for (const state of seen.values()) {
    for (const action of stateSpace.actionsOf(state)) {
      const successor = stateSpace.successor(state, action);
      if (!('state' in successor)) continue;
      const text = textOf(successor.state);
      if (!seen.has(text)) seen.set(text, successor.state);
    }
  }
  const kinds = new Set([...seen.values()].map((state) => canonicalText(stateSpace, state)));
  return { worlds: seen.size, kinds: kinds.size };
}

describe('an exploration', () => {
  it('visits every state within its bounds, and each symmetry class once', () => {
    const naive = countNaively(3, { ...smallBounds, messages: 4 });
    const bounds = { ...smallBounds, messages: 4 };
    const withoutSymmetry = explore({ bounds, symmetry: false });
    const withSymmetry = explore({ bounds });
    expect(withoutSymmetry.end).toBe('exhausted');
    expect(withoutSymmetry.states).toBe(naive.worlds);
    expect(withSymmetry.states).toBe(naive.kinds);
    expect(withSymmetry.states).toBeLessThan(withoutSymmetry.states / 4);
  });

  it('reaches elections and commits without a violation', () => {
    const { end, violation, sometimes } = explore({
      servers: 2,
      bounds: { newTerms: 1, messages: 12 },
    });
    expect(violation).toBeUndefined();
    expect(end).toBe('exhausted');
    expect(sometimes['a leader was elected']).toBeGreaterThan(0);
    expect(sometimes['an entry was committed']).toBeGreaterThan(0);
  });

  it('reports the bound that ended it, and the bounds that pruned states', () => {
    const { end, cuts } = explore({ bounds: smallBounds });
    expect(end).toBe('exhausted');
    expect(Object.keys(cuts).sort()).toEqual(['messages', 'newEntries', 'newTerms']);
    expect(explore({ bounds: { ...smallBounds, depth: 3 } })).toMatchObject({
      end: 'depth',
      depth: 3,
    });
    expect(explore({ bounds: { states: 100 } }).end).toBe('states');
    let nowMs = 0;
    const slow = explore({ bounds: { milliseconds: 5 }, nowMs: () => nowMs++ });
    expect(slow.end).toBe('milliseconds');
    expect(slow.statesPerSecond).toBeGreaterThan(0);
  });

  it('is deterministic', () => {
    expect(explore({ bounds: smallBounds })).toEqual(explore({ bounds: smallBounds }));
  });

  it('returns a shortest counterexample, which can be replayed as a prefix', () => {
    const laws = [
      {
        name: 'No Leader',
        sentence: 'No server is ever elected.',
        broken: ({ leaders }: { leaders: readonly { id: string }[] }) =>
          leaders.length === 0 ? undefined : `${leaders[0]!.id} leads`,
      },
    ];
    const { end, violation, depth } = explore({ laws });
    expect(end).toBe('broken');
    expect(violation).toMatchObject({ law: 'No Leader' });
    expect(depth).toBe(5);
    const names = violation!.trace.map((line) => line.replace(/S\d/gu, 'S').split(',')[0]);
    expect(names).toEqual([
      'Timeout S',
      'Receive S -> S PreVoteRequest term 2',
      'Receive S -> S PreVoteResponse term 1',
      'Receive S -> S RequestVoteRequest term 2',
      'Receive S -> S RequestVoteResponse term 2',
    ]);
    const replayed = explore({ laws, prefix: violation!.trace });
    expect(replayed).toMatchObject({ end: 'broken', depth: 0 });
  });
});

describe('a prefix', () => {
  it('leads to the initial state, and does not count against the bounds', () => {
    const prefix = [...election, 'Restart S3', 'DropMessages'];
    const first = explore({ prefix, bounds: { depth: 0 } });
    expect(first).toMatchObject({ end: 'depth', states: 1, depth: 0 });
    const { states } = explore({ prefix, bounds: { depth: 1, newTerms: 5, crashes: 1 } });
    // The followers may time out (2), the leader may send heartbeats (1), and a crash leads to 2
    // new states.
    expect(states).toBe(1 + 2 + 1 + 2);
  });

  it('can be a printed trace, with numbers and comments', () => {
    const lines = ['# Figure 2', '', ...election.map((line, i) => ` ${i + 1} ${line} # so`)];
    const bounds = { depth: 2 };
    expect(explore({ prefix: lines, bounds })).toEqual(explore({ prefix: election, bounds }));
  });

  it('is rejected at the first action that is not enabled', () => {
    expect(() => explore({ prefix: ['Timeout S1', 'Receive S2 -> S1'] })).toThrow(
      'line 2 of the prefix, "Receive S2 -> S1": no such action is enabled; enabled: ' +
        'Timeout S1;',
    );
  });
});

describe('a slow disk', () => {
  it('holds back messages until the write that they depend on is durable', () => {
    const prefix = ['Timeout S1', 'Receive S1 -> S2 PreVoteRequest', 'Receive S2 -> S1'];
    expect(() =>
      explore({ disk: 'slow', prefix: [...prefix, 'Receive S1 -> S2 RequestVoteRequest'] }),
    ).toThrow('no such action is enabled');
    const saved = [...prefix, 'Persisted S1', 'Receive S1 -> S2 RequestVoteRequest'];
    expect(explore({ disk: 'slow', prefix: saved, bounds: { depth: 0 } }).states).toBe(1);
  });

  it('loses pending writes in a crash', () => {
    const prefix = ['Timeout S1', 'Receive S1 -> S2 PreVoteRequest', 'Receive S2 -> S1'];
    const replayed = [...prefix, 'Restart S1', 'DropMessages', ...prefix];
    const retried = [...replayed, 'Persisted S1', 'Receive S1 -> S2 RequestVoteRequest term 2'];
    expect(explore({ disk: 'slow', prefix: retried, bounds: { depth: 0 } }).states).toBe(1);
  });
});
