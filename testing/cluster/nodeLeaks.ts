/**
 * Detects real timers and sockets that a test opens while it runs in virtual time, and reports each
 * with its source location. Uses `node:async_hooks`, so it works only on Node.
 */
import type { AsyncHook } from 'node:async_hooks';

/**
 * Tracks the timers and sockets that are opened between the detector's creation and `stop`. Ignores
 * a resource if it was opened by a timer that is older than the detector.
 */
export interface LeakDetector {
  /** Describes each open resource, as in `setTimeout at bank.test.ts:12:5`. */
  pending(): readonly string[];
  /** Whether some open resource, other than a timeout, may finish within a few event-loop ticks. */
  readonly isDueSoon: boolean;
  /** Calls `open` without tracking what it opens, which saves the cost of a stack trace. */
  ignore<T>(open: () => T): T;
  stop(): void;
}

/** Display names of the resources that wait for real time or I/O, by Node's resource type. */
const resourceNames: Readonly<Record<string, string>> = {
  Timeout: 'setTimeout',
  Immediate: 'setImmediate',
  TCPWRAP: 'a TCP socket',
  TCPSERVERWRAP: 'a TCP server',
  PIPEWRAP: 'a pipe',
  PIPESERVERWRAP: 'a server on a pipe',
  UDPWRAP: 'a UDP socket',
  GETADDRINFOREQWRAP: 'a DNS lookup',
  PROCESSWRAP: 'a child process',
};

/** Expired timers are dropped when time advances, or by a hook once there are this many. */
const unprunedMax = 1_000;

/** Matches stack frames of test runners, whose own resources are ignored. */
const testRunnerFrame = /[\\/]node_modules[\\/](@?vitest|vite|@?jest|tinypool|birpc|mocha)\b/u;

/** Matches stack frames of Node itself and of this file. */
const platformFrame = /\(?node:|(at |\()<anonymous>|\bnodeLeaks\.[jt]s/u;

interface OpenResource {
  readonly type: string;
  /** Node's object for the resource. A timer has the internals `_destroyed` and `_repeat`. */
  readonly resource: { readonly _destroyed?: boolean; readonly _repeat?: number | null };
  /** An error whose stack shows where the resource was opened. The stack is formatted on demand. */
  readonly origin: Error;
  location?: string;
}

type Hooks = Pick<typeof import('node:async_hooks'), 'createHook' | 'executionAsyncResource'>;

const isTimer = (resource: object): boolean =>
  ['Timeout', 'Immediate'].includes(resource.constructor?.name);

/** Starts tracking. Returns undefined on platforms without `node:async_hooks`. */
export function createLeakDetector(): LeakDetector | undefined {
  const { process: platform } = globalThis as { process?: Partial<NodeJS.Process> };
  const hooks = platform?.getBuiltinModule?.('node:async_hooks');
  if (hooks === undefined) return undefined;
  // Node opens stdout and stderr lazily. Open them now, so that they do not count as leaks.
  for (const output of ['stdout', 'stderr'] as const) Reflect.get(platform!, output);
  return new NodeLeakDetector(hooks);
}

class NodeLeakDetector implements LeakDetector {
  readonly #resourcesById = new Map<number, OpenResource>();
  /** The async resources that belong to this test: the current one and its descendants. */
  readonly #testResources = new WeakSet<object>();
  readonly #hook: AsyncHook;
  /** This hook slows down every promise, so it stays off while only a few timers are tracked. */
  readonly #destroyHook: AsyncHook;
  #isIgnoring = false;

  constructor({ createHook, executionAsyncResource }: Hooks) {
    this.#testResources.add(executionAsyncResource());
    this.#destroyHook = createHook({ destroy: (id) => this.#resourcesById.delete(id) });
    this.#hook = createHook({
      init: (id, type, _trigger, resource) => {
        if (!Object.hasOwn(resourceNames, type)) return;
        const parentResource = executionAsyncResource();
        // Ignore resources that an earlier test's leaked timer opens, such as when that timer
        // re-arms itself.
        if (isTimer(parentResource) && !this.#testResources.has(parentResource)) return;
        this.#testResources.add(resource);
        if (this.#isIgnoring) return;
        if (!isTimer(resource) || this.#resourcesById.size > unprunedMax)
          this.#destroyHook.enable();
        this.#resourcesById.set(id, { type, resource, origin: new Error('opened') });
      },
    }).enable();
  }

  pending(): readonly string[] {
    return this.#openResources().map(({ type, resource, location: sourceLocation }) => {
      const isRepeated = type === 'Timeout' && typeof resource._repeat === 'number';
      return `${isRepeated ? 'setInterval' : resourceNames[type]}${sourceLocation}`;
    });
  }

  get isDueSoon(): boolean {
    return this.#openResources().some(({ type }) => type !== 'Timeout');
  }

  ignore<T>(open: () => T): T {
    this.#isIgnoring = true;
    try {
      return open();
    } finally {
      this.#isIgnoring = false;
    }
  }

  stop(): void {
    this.#hook.disable();
    this.#destroyHook.disable();
    this.#resourcesById.clear();
  }

  #openResources(): readonly OpenResource[] {
    for (const [id, openResource] of this.#resourcesById) {
      // A timer has a flag of its own, so it needs no `destroy` hook.
      if (openResource.resource._destroyed === true) this.#resourcesById.delete(id);
      else if (openResource.location === undefined) {
        openResource.location = locationIn(openResource.origin.stack ?? '', openResource.type);
        if (openResource.location === undefined) this.#resourcesById.delete(id);
      }
    }
    return [...this.#resourcesById.values()];
  }
}

/** Returns where a resource was opened, or undefined if the test runner or Node opened it. */
function locationIn(stack: string, type: string): string | undefined {
  const frames = stack.split('\n').slice(2);
  const isFromConsole = frames.some((frame) => frame.includes('node:internal/console'));
  const callerFrames = frames.filter((frame) => !platformFrame.test(frame));
  const [innermost] = callerFrames;
  if (isFromConsole || (innermost !== undefined && testRunnerFrame.test(innermost)))
    return undefined;
  const isTimer = type === 'Timeout' || type === 'Immediate';
  if (innermost === undefined) return isTimer ? undefined : '';
  const userFrame =
    callerFrames.find((frame) => !/[\\/]node_modules[\\/]/u.test(frame)) ?? innermost;
  const position = /\(?(?:async )?((?:file:\/\/)?[^\s()]+:\d+:\d+)\)?$/u.exec(
    userFrame.trim(),
  )?.[1];
  return position === undefined ? '' : ` at ${position}`;
}
