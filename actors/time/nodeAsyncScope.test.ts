import { expect, it, onTestFinished, vi } from 'vitest';

it('a runtime without async contexts runs code directly', async () => {
  const load = process.getBuiltinModule.bind(process);
  const spy = vi.spyOn(process, 'getBuiltinModule');
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation((id: string) => (id === 'node:async_hooks' ? undefined : load(id)));
  const { pathname } = new URL('nodeAsyncScope.ts', import.meta.url);
  const { inCleanScope } = await import(/* @vite-ignore */ `${pathname}?copy`);
  expect(inCleanScope(() => 7)).toBe(7);
});
