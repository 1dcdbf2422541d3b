/**
 * Plays the shard scenario table with the invariants checked. Select seeds with `SEEDS=2-9`, and
 * rows with `ROWS=S6,5A3`.
 */
import { describe, expect, it } from 'vitest';
import { playShardScenario } from '../../evidence/labs/shards/shardScenario.js';
import { shardScenarios } from '../../evidence/labs/shards/shardScenarios.js';
import { playedRows } from '../../evidence/scenarioRows.js';
import { clientLaws } from '../../laws/clients/clientLaws.js';
import { raftLaws } from '../../laws/raft/raftLaws.js';

const laws = [...raftLaws, ...clientLaws];
/** A few fast rows from each lab. */
const sample = ['C2', 'C6', 'S1', 'S3', 'S14', '5A3', '5C3'];
const { rows, seeds } = playedRows(shardScenarios, sample);

describe('the shard scenario table', () => {
  for (const scenario of rows) {
    it(`${scenario.row}: ${scenario.name}`, () => {
      const results = seeds.map((seed) => playShardScenario(scenario, seed, laws));
      const failures = results.filter(({ failure }) => failure !== undefined);
      expect(failures.map(({ seed, failure }) => `seed ${seed}: ${failure}`)).toEqual([]);
    });
  }

  it('has all rows of the labs, each once', () => {
    const numbered = (prefix: string, count: number) =>
      Array.from({ length: count }, (_, i) => `${prefix}${i + 1}`);
    const all = [...numbered('C', 10), ...numbered('S', 14)];
    all.push(...numbered('5A', 14), ...numbered('5B', 2), ...numbered('5C', 7));
    expect(shardScenarios.map(({ row }) => row)).toEqual(all);
  });

  it('is determined by the seed', () => {
    const scenario = shardScenarios.find(({ row }) => row === 'S1')!;
    const [first, repeated, other] = [3, 3, 4].map(
      (seed) => playShardScenario(scenario, seed).digest,
    );
    expect(repeated).toBe(first);
    expect(other).not.toBe(first);
  });
});
