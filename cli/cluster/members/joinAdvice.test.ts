import { expect, it } from 'vitest';
import type { MembersReport } from '../../../actors/membersFormat.js';
import { addressesValue } from '../../optionValues.js';
import { joinInstructions, validateJoin } from './joinAdvice.js';

const members = [1, 2, 3].map((n) => ({ id: `s${n}`, address: `host${n}:8000` }));
const report = {
  members,
  retired: ['s4'],
  fronts: { s1: '0.0.0.0:6379' },
} as unknown as MembersReport;
const server = {
  id: 's5',
  cluster: 'main',
  join: addressesValue('host3:8000,host1:8000'),
  address: 'HOST3:8000',
};
const command = 'raftchart member replace s3 s5=HOST3:8000 --connect host1:6379';

it('advises the same replacement under the old id and under the suggested one', () => {
  expect(validateJoin(report, { ...server, id: 's3' })).toContain(`--id s5, then run "${command}"`);
  expect(validateJoin(report, server)).toBeUndefined();
  expect(joinInstructions(report, server)[1]).toBe(`  ${command}`);
});

it('advises an addition at a free address, and guesses a Redis port that is not reported', () => {
  const newServer = { ...server, address: 'host5:8000' };
  expect(joinInstructions({ ...report, fronts: {} }, newServer)[1]).toBe(
    '  raftchart member add s5=host5:8000 --connect host3:7900',
  );
});

it('refuses the id of a removed server', () => {
  expect(validateJoin(report, { ...server, id: 's4' })).toContain('ids cannot be reused');
});
