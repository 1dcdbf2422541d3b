import { expect, it } from 'vitest';
import { inheritedFlags } from './nodeInheritedFlags.js';

it('a worker process inherits Node flags, but not an inline program', () => {
  const flags = ['--import', 'tsx', '--input-type=module', '-e', 'run()', '--no-warnings'];
  expect(inheritedFlags(flags)).toEqual(['--import', 'tsx', '--no-warnings']);
  expect(inheritedFlags(['--eval=run()', '--input-type', 'module', '-p', '1'])).toEqual([]);
});
