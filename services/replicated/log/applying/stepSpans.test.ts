import { expect, it, vi } from 'vitest';
import { traceStep } from './stepSpans.js';

it('a server without a tracer defers no work for the step of a traced call', () => {
  const defer = vi.fn();
  const step = { trace: 't', address: 'm/k', event: { type: 'go' }, outcome: 'on' };
  traceStep({ ...step, cause: 'timer' }, { defer } as never, []);
  expect(defer).not.toHaveBeenCalled();
});
