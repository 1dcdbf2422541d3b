/**
 * Contains async work that a test could not run. Promise jobs cannot be cancelled, and run after
 * the test. Their timers would keep the process alive, and their rejections would fail other tests.
 */
import { clearRealTimer, realTimers } from './nodeTimers.js';

/** The time that real input or output gets to complete. The hook slows all promises meanwhile. */
const quarantineMs = 1_000;

const quarantined = new WeakSet<object>();
let isAdding = false;

/** Ignores the rejection of this async resource. */
export function quarantine(resource: object, isTimer = false): void {
  isAdding = true;
  quarantined.add(resource);
  if (resource instanceof Promise) resource.catch(() => {});
  // Node enqueues a timer only after the hook.
  if (isTimer) void Promise.resolve(resource).then(clearRealTimer);
  isAdding = false;
}

/** Extends the quarantine to descendants, and clears their timers. Call it outside a step. */
export function quarantineDescendants(): void {
  const { createHook, executionAsyncResource } = process.getBuiltinModule('node:async_hooks');
  const hook = createHook({
    init(_id, type, _trigger, resource) {
      if (!isAdding && quarantined.has(executionAsyncResource()))
        quarantine(resource, type === 'Timeout' || type === 'Immediate');
    },
  }).enable();
  realTimers.setTimeout(() => hook.disable(), quarantineMs).unref();
}
