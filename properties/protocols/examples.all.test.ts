import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { assertProtocol, searchProtocol } from './assertProtocol.js';
import type { Protocol } from './protocol.js';

describe.each([
  ['twoPhaseCommit', 'Atomicity'],
  ['leaseLock', 'Mutual Exclusion'],
  ['paxos', 'Agreement'],
])('the example %s', (name, law) => {
  const file = fileURLToPath(new URL(`../../examples/protocols/${name}.js`, import.meta.url));
  const load = async (hasBug: boolean): Promise<Protocol> => (await import(file))[name]({ hasBug });

  it('has fewer than 150 lines', () => {
    expect(readFileSync(file, 'utf8').split('\n').length).toBeLessThan(150);
  });

  it('passes without its bug', async () => {
    expect(assertProtocol({ ...(await load(false)), runs: 200 }).runs).toBe(200);
  });

  it(`violates ${law} with its bug, in a schedule of at most five faults`, async () => {
    const { found } = searchProtocol({ ...(await load(true)), runs: 2_000 });
    expect(found?.violation.law).toBe(law);
    expect(found!.case.schedule.windows.length).toBeLessThanOrEqual(5);
  });
});

it('removes a fault that a failure needs only with its first seed', async () => {
  const file = fileURLToPath(new URL('../../examples/protocols/paxos.js', import.meta.url));
  const { found } = searchProtocol({ ...(await import(file)).paxos({ hasBug: true }), seed: 135 });
  expect(found!.case.schedule.windows).toHaveLength(2);
});
