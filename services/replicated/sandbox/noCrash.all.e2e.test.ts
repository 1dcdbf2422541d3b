/** No timeout and no promise of a step ends a program, or reaches its crash reporter. */
import { spawnSync } from 'node:child_process';
import path from 'node:path';
import { expect, it } from 'vitest';
import { mainPath } from '../../../cli/testSupport/commandRun.fixture.js';
import { hangTimeoutMs } from '../../../testSupport/eventually.js';

const prelude = `
  import { AsyncLocalStorage, AsyncResource } from 'node:async_hooks';
  import { setTimeout as sleep } from 'node:timers/promises';
  import { activity, createCluster, replicate } from 'raftchart';
  import { assign, createMachine } from 'xstate';
  process.on('uncaughtExceptionMonitor', ({ message }) => console.log('crash:', message));
  async function play(config, implementations, options) {
    const machines = replicate({ m: createMachine(config, implementations) }, options);
    const cluster = await createCluster({ servers: 1, stateMachine: machines });
    const call = machines.actor(cluster, 'm', 'k').execute({ type: 'go' }, { timeoutMs: 1e5 });
    const outcome = await call.then(() => 'applied', ({ message }) => message);
    await sleep(5);
    await cluster.stop();
    return outcome;
  }`;

/** Runs a program that ends with an unhandled rejection of its own. Returns its stderr. */
function expectOnlyOwnCrash(program: string, flags: readonly string[] = []): string {
  const text = `${prelude}\n${program}\nsetImmediate(() => Promise.reject(new Error('own')));`;
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    [...flags, '--input-type=module', '-e', text],
    {
      cwd: path.dirname(mainPath),
      encoding: 'utf8',
      timeout: hangTimeoutMs,
    },
  );
  expect([status, stdout], stderr).toEqual([1, 'crash: own\n']);
  return stderr;
}

it.each([
  ['at once', 'throw new Error("step")'],
  ['later', 'await sleep(1); throw new Error("step")'],
  ['in a continuation', 'await 0; Promise.reject(new Error("step"))'],
])('a promise that rejects %s is only logged', (_, body) => {
  const program = `
    const fail = () => (async () => { ${body}; })();
    const entering = (b) => ({ initial: 'a', states: { a: { on: { go: 'b' } }, b } });
    await play({ on: { go: { guard: fail } } });
    await play({ context: fail });
    await play(entering({ entry: [assign(fail), assign({ n: fail })] }));
    await play(entering({ invoke: { src: activity(async () => {}), input: fail } }));
    await play({ ...entering({ type: 'final' }), output: fail });
    await play(entering({ after: { soon: 'a' } }), { delays: { soon: fail } });`;
  expect(expectOnlyOwnCrash(program, ['--unhandled-rejections=strict'])).toContain(
    'a step of m/k did not await a promise that rejected: Error: step',
  );
});

it('the log names the instance whose first step has left a rejection', () => {
  const program = `
    const context = async ({ input }) => { if (input === 'k') throw new Error('step'); };
    await play({ context }, {}, { input: { m: (key) => key } });`;
  expect(expectOnlyOwnCrash(program)).toContain('a step of m/k did not await');
});

it('a rejection that the step handles is not logged', () => {
  const program = `
    const fail = async () => { throw new Error('step'); };
    const guard = () => (async () => { try { await fail(); } catch {} return fail(); })();
    await play({ on: { go: { guard: () => guard().catch(() => {}) } } });`;
  expect(expectOnlyOwnCrash(program)).not.toContain('did not await');
});

it('a timeout leaves async contexts and domains', () => {
  const program = `
    const domain = (await import('node:domain')).create().on('error', console.log);
    const storage = new AsyncLocalStorage();
    const loop = () => { Promise.reject(new Error('step')); for (;;); };
    const bound = storage.run(1, () => AsyncResource.bind(loop));
    const inDomain = domain.run(() => AsyncResource.bind(loop));
    for (const run of [bound, inDomain, domain.bind(loop), () => storage.run(2, bound)]) {
      const outcome = await play({ on: { go: { guard: () => run() } } }, {}, { stepTimeoutMs: 50 });
      if (!outcome.includes('timed out') || storage.getStore() || process.domain)
        console.log(outcome, storage.getStore());
    }`;
  expect(expectOnlyOwnCrash(program, ['--no-deprecation'])).not.toContain('async context');
});
