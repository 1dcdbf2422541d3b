/**
 * Plays the scenario table with the invariants checked. Select seeds with `SEEDS=2-9`, and rows
 * with `ROWS=R17,K11`.
 */
import { describe, expect, it } from 'vitest';
import { slow } from '../../../testSupport/sampling.js';
import { playScenario } from '../../evidence/labs/lab/runScenario.js';
import { scenarios } from '../../evidence/labs/raft/scenarios.js';
import { playedRows } from '../../evidence/scenarioRows.js';
import { clientLaws } from '../../laws/clients/clientLaws.js';
import { raftLaws } from '../../laws/raft/raftLaws.js';

const laws = [...raftLaws, ...clientLaws];
/** A few fast rows from each lab. */
const sample = ['R3', 'R7', 'R11', 'R28', 'K20'];
const { rows, seeds } = playedRows(scenarios, sample);

describe('the scenario table', () => {
  for (const scenario of rows) {
    it(`${scenario.row}: ${scenario.name}`, () => {
      const results = seeds.map((seed) => playScenario(scenario, seed, laws));
      const failures = results.filter(({ ok }) => !ok);
      expect(failures.map(({ seed, failure }) => `seed ${seed}: ${failure}`)).toEqual([]);
    });
  }

  it('has all rows of the labs, each once', () => {
    const raft = Array.from({ length: 28 }, (_, i) => `R${i + 1}`);
    const store = Array.from({ length: 22 }, (_, i) => `K${i + 1}`);
    const rowNames = scenarios.map(({ row }) => row.replace(/B$/u, ''));
    expect([...new Set(rowNames)]).toEqual([...raft, ...store]);
    expect(new Set(scenarios.map(({ row }) => row)).size).toBe(scenarios.length);
  });

  it('is determined by the seed', slow, () => {
    const scenario = scenarios.find(({ row }) => row === 'R11')!;
    const [first, repeated, other] = [3, 3, 4].map((seed) => playScenario(scenario, seed).digest);
    expect(repeated).toBe(first);
    expect(other).not.toBe(first);
  });
});
