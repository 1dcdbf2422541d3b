/** Loads the package without the globals that the jsdom environment of jest hides. */
import { execFileSync } from 'node:child_process';
import process from 'node:process';
import { expect, it } from 'vitest';

const program = `
  const { createMachine } = await import('xstate');
  for (const name of ['TextEncoder', 'TextDecoder', 'setImmediate', 'MessageChannel'])
    delete globalThis[name];
  const { testPaths } = await import('raftchart/testing');
  const machine = createMachine({ initial: 'a', states: { a: { after: { 5: 'b' } }, b: {} } });
  const sut = () => ({ send() {}, check() {} });
  console.log((await testPaths(machine, { events: () => [], sut })).states);
`;

it('runs a model-based test without TextEncoder and setImmediate', () => {
  const args = ['--input-type=module', '--eval', program];
  expect(execFileSync(process.execPath, args, { encoding: 'utf8' }).trim()).toBe('2');
});
