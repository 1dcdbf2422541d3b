import { expect, it, onTestFinished } from 'vitest';
import { hangTimeoutMs } from '../testSupport/eventually.js';
import { ManagedProcess, type ProcessOptions } from './managedProcess.js';

function runScript(script: string, options?: ProcessOptions): ManagedProcess {
  const child = new ManagedProcess([process.execPath, '--eval', script], options);
  onTestFinished(() => child.kill());
  return child;
}

it('waits until a process is ready, and reports the signal that killed it', async () => {
  const child = runScript('console.log("port 7"); setInterval(() => {}, 1000)');
  expect((await child.waitForOutput(/port (\d)/u, hangTimeoutMs))[1]).toBe('7');
  await child.kill();
  expect(child).toMatchObject({ isRunning: false, exitStatus: 'SIGKILL' });
});

it('stops waiting when the process exits, and quotes the end of its output', async () => {
  const child = runScript('console.error("out of disk"); process.exitCode = 3', {
    outputCharsMax: 5,
  });
  await expect(child.waitForOutput(/ready/u, hangTimeoutMs)).rejects.toThrow(/\(3\):\ndisk$/u);
});

it('reports a program that cannot be spawned', async () => {
  const child = new ManagedProcess(['raftchart-no-such-program']);
  await child.kill();
  expect(() => child.assertRunning()).toThrow('ENOENT');
});
