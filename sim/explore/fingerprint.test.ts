import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { slow } from '../../testSupport/sampling.js';
import { Fingerprints, permutationsOf, signatureOf } from './fingerprint.js';
import type { Fact } from './stateFacts.js';

const ids = ['S1', 'S2', 'S3'];

const serverId = fc.constantFrom(...ids);
const factLists = fc.array(
  fc.record<Fact>({
    text: fc.constantFrom('leads', 'follows', 'voted for', 'log 1 2 2', 'log 1 2 3'),
    subject: serverId,
    object: fc.option(serverId, { nil: undefined }),
  }),
  { maxLength: 8 },
);

function renamed(facts: readonly Fact[], order: readonly string[]): Fact[] {
  const nameOf = (id: string | undefined) => id && order[ids.indexOf(id)];
  return facts.map(({ text, subject, object }) => ({
    text: text,
    subject: nameOf(subject),
    object: nameOf(object),
  }));
}

/** Computes the fingerprint of a state that consists of these facts. */
function fingerprintOf(facts: readonly Fact[]): string {
  const fingerprints = new Fingerprints(ids, true);
  const signatures = ids.map((id) => signatureOf(facts.filter(({ subject }) => subject === id)));
  const sums = fingerprints.sumsOf(facts);
  const candidates = fingerprints
    .permutationsFor(signatures)
    .map((permutation) => `${sums[2 * permutation]} ${sums[2 * permutation + 1]}`);
  return candidates.sort()[0]!;
}

/** The naive canonical form: the permutation whose text sorts first. */
function canonical(facts: readonly Fact[]): string {
  const texts = permutationsOf(ids).map((order) =>
    renamed(facts, order)
      .map((fact) => JSON.stringify(fact))
      .sort()
      .join(),
  );
  return texts.sort()[0]!;
}

describe('a fingerprint', () => {
  it('is the same under every permutation of the servers', async () => {
    await fc.assert(
      fc.property(factLists, fc.constantFrom(...permutationsOf(ids)), (facts, order) => {
        expect(fingerprintOf(renamed(facts, order))).toBe(fingerprintOf(facts));
      }),
      { seed: 1, numRuns: 200 },
    );
  });

  it('differs for states that are not permutations of each other', slow, async () => {
    const seen = new Map<string, string>();
    await fc.assert(
      fc.property(factLists, (facts) => {
        const fingerprint = fingerprintOf(facts);
        const expected = seen.get(fingerprint) ?? canonical(facts);
        seen.set(fingerprint, expected);
        expect(canonical(facts)).toBe(expected);
      }),
      { seed: 2, numRuns: 500 },
    );
  });

  it('distinguishes a chain of followers from a shared leader', () => {
    const chain = [
      { text: 'follows', subject: 'S1', object: 'S2' },
      { text: 'follows', subject: 'S2', object: 'S3' },
    ];
    const fork = [
      { text: 'follows', subject: 'S1', object: 'S2' },
      { text: 'follows', subject: 'S3', object: 'S2' },
    ];
    expect(fingerprintOf(chain)).not.toBe(fingerprintOf(fork));
  });

  it('tries only the permutations that the signatures allow', () => {
    const fingerprints = new Fingerprints(ids, true);
    expect(fingerprints.permutationsFor([7, -1, 3])).toHaveLength(1);
    expect(fingerprints.permutationsFor([7, 7, 3])).toHaveLength(2);
    expect(fingerprints.permutationsFor([7, 7, 7])).toHaveLength(6);
  });

  it('rejects more than five servers', () => {
    const six = ['S1', 'S2', 'S3', 'S4', 'S5', 'S6'];
    expect(() => new Fingerprints(six, true)).toThrow('6 servers: at most 5 can be explored');
  });
});
