import { expect, it } from 'vitest';
import { collectGarbageNow } from '../../../actors/testSupport/nodeGarbage.fixture.js';
import { eventually } from '../../../testSupport/eventually.js';

it('without a watchdog, the interrupter frees the work that it has run', async () => {
  const { pathname } = new URL('nodeInterrupter.ts', import.meta.url);
  const { systemInterrupter } = await import(/* @vite-ignore */ `${pathname}?copy`);
  process.versions['bun'] = '1';
  const interrupter = systemInterrupter();
  delete process.versions['bun'];
  const work = new WeakRef(() => {});
  const run = () => interrupter.run(work.deref(), 10_000);
  expect(run()).toBe(true);
  await eventually(() => {
    collectGarbageNow();
    expect(work.deref() === undefined).toBe(true);
  });
});
