import { afterEach, expect, it, vi } from 'vitest';
import { scenarios } from '../../properties/evidence/labs/raft/scenarios.js';
import { ScenarioFailed } from '../../properties/protocols/labScenarios/lab/scenarioAssertions.js';
import { searchScenarios } from './searchScenarios.js';

afterEach(() => {
  vi.restoreAllMocks();
});

it('runs scenarios seed after seed, and prints how to reproduce a failure', async () => {
  const printed: string[] = [];
  vi.spyOn(console, 'log').mockImplementation((line: string) => void printed.push(line));
  const [first] = scenarios;
  const afterOne = () => {
    let calls = 0;
    return () => ++calls > 1;
  };
  expect(await searchScenarios({ seed: 7, isOver: afterOne() })).toBe(true);
  expect(printed).toEqual(['Scenarios played, from seed 7 on: 1; failed: 0.']);
  vi.spyOn(first!, 'run').mockImplementation(() => {
    throw new ScenarioFailed('out of order');
  });
  const shard = { index: 1, of: 2 };
  expect(await searchScenarios({ seed: 7, shard, isOver: afterOne() })).toBe(false);
  expect(printed[1]).toContain(`${first!.row}: ${first!.name}. Seed 8: out of order. `);
  expect(printed[2]).toMatch(/^ {2}SEEDS=8 ROWS=R1 npx vitest run /u);
});
