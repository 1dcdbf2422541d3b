import { expect, it } from 'vitest';

/** Loads another copy of a module, which inspects the runtime afresh. */
const loadCopy = (name: string): Promise<any> =>
  import(/* @vite-ignore */ `${new URL(name, import.meta.url).pathname}?copy`);

it('a runtime without a watchdog interrupts a step by wall time', async () => {
  const { systemInterrupter } = await loadCopy('nodeInterrupter.ts');
  process.versions['bun'] = '1';
  const interrupter = systemInterrupter();
  delete process.versions['bun'];
  const block = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20_000);
  expect([interrupter.run(block, 1), interrupter.run(() => {}, 10_000)]).toEqual([false, true]);
  expect(() => interrupter.run(() => JSON.parse('{'), 10_000)).toThrow(SyntaxError);
});
