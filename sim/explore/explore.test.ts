import { describe, expect, it } from 'vitest';
import { firstEntry } from '../../actors/founding.js';
import { server as shipped } from '../../machines/server.js';
import { defaultSettings } from '../../machines/settings.js';
import { defaultBounds } from './bounds.js';
import { explore } from './explore.js';
import { founded, ServerSteps } from './exploredServer.js';
import { factOfMessage, factsOfHistory, factsOfServer } from './fact.js';
import { Fingerprints, permutationsOf } from './fingerprint.js';
import { noHistory } from './history.js';
import { type World, Worlds } from './worlds.js';

/** Bounds that are small enough to be exhausted quickly. */
const small = { newTerms: 1, newEntries: 0, messages: 6 };

const election = [
  'Timeout S1',
  'Receive S1 -> S2 PreVoteRequest',
  'Receive S2 -> S1 PreVoteResponse',
  'Receive S1 -> S2 RequestVoteRequest',
  'Receive S2 -> S1 RequestVoteResponse',
];

/** Returns a canonical text for a state: its facts under the permutation that sorts first. */
function kindOf(worlds: Worlds, { servers, letters, history }: World): string {
  const { steps, histories, ids } = worlds;
  const facts = [
    ...servers.flatMap((server) => factsOfServer(steps.servers.values[server]!)),
    ...letters
      .map((letter) => steps.letters.values[letter]!)
      .map((one) => factOfMessage(ids[one.to]!, one.message)),
    ...factsOfHistory(histories.values[history]!),
  ];
  const texts = permutationsOf(ids).map((order) => {
    const nameOf = (id: string | undefined) => id && order[ids.indexOf(id)];
    return facts
      .map(({ says, of, and }) => `${says} ${nameOf(of)} ${nameOf(and)}`)
      .sort()
      .join();
  });
  return texts.sort()[0]!;
}

/** A naive breadth-first search. Counts the states, and their classes under symmetry. */
function countPlainly(servers: number, bounds: Partial<typeof defaultBounds>) {
  const ids = ['S1', 'S2', 'S3'].slice(0, servers);
  const steps = new ServerSteps(shipped, defaultSettings, 'instant');
  const fingerprints = new Fingerprints(ids, true);
  const worlds = new Worlds(ids, steps, fingerprints);
  const first = founded(firstEntry(Object.fromEntries(ids.map((id) => [id, '']))));
  const reached = ids.map((id) => ({ server: steps.restart(id, first), sends: [] }));
  const start = worlds.bounded(worlds.worldOf(reached, noHistory), { ...defaultBounds, ...bounds });
  const textOf = ({ servers: parts, letters, history }: World) =>
    JSON.stringify([parts, [...letters].sort((a, b) => a - b), history]);
  const seen = new Map([[textOf(start), start]]);
  for (const world of seen.values()) {
    for (const action of worlds.actionsOf(world)) {
      const successor = worlds.successor(world, action);
      if (!('world' in successor)) continue;
      const text = textOf(successor.world);
      if (!seen.has(text)) seen.set(text, successor.world);
    }
  }
  const kinds = new Set([...seen.values()].map((world) => kindOf(worlds, world)));
  return { worlds: seen.size, kinds: kinds.size };
}

describe('an exploration', () => {
  it('visits every state within its bounds, and each symmetry class once', () => {
    const plain = countPlainly(3, { ...small, messages: 4 });
    const bounds = { ...small, messages: 4 };
    const without = explore({ bounds, symmetry: false });
    const within = explore({ bounds });
    expect(without.end).toBe('exhausted');
    expect(without.states).toBe(plain.worlds);
    expect(within.states).toBe(plain.kinds);
    expect(within.states).toBeLessThan(without.states / 4);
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
    const { end, cuts } = explore({ bounds: small });
    expect(end).toBe('exhausted');
    expect(Object.keys(cuts).sort()).toEqual(['messages', 'newEntries', 'newTerms']);
    expect(explore({ bounds: { ...small, depth: 3 } })).toMatchObject({ end: 'depth', depth: 3 });
    expect(explore({ bounds: { states: 100 } }).end).toBe('states');
    let nowMs = 0;
    const slow = explore({ bounds: { milliseconds: 5 }, nowMs: () => nowMs++ });
    expect(slow.end).toBe('milliseconds');
    expect(slow.statesPerSecond).toBeGreaterThan(0);
  });

  it('is deterministic', () => {
    expect(explore({ bounds: small })).toEqual(explore({ bounds: small }));
  });

  it('returns a shortest counterexample, which can be replayed as a prefix', () => {
    const laws = [
      {
        name: 'No Leader',
        sentence: 'Nobody leads.',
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
    const again = explore({ laws, prefix: violation!.trace });
    expect(again).toMatchObject({ end: 'broken', depth: 0 });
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
    const again = [...prefix, 'Restart S1', 'DropMessages', ...prefix];
    const retried = [...again, 'Persisted S1', 'Receive S1 -> S2 RequestVoteRequest term 2'];
    expect(explore({ disk: 'slow', prefix: retried, bounds: { depth: 0 } }).states).toBe(1);
  });
});
