/** The port that measures synchronous code and interrupts it, and its adapter for Node. */
import { type Clock, systemClock } from '../../../actors/time/clock.js';

export interface Interrupter {
  /**
   * Calls `work`, and returns whether it finished within `timeoutMs`. Otherwise `work` is stopped
   * at an arbitrary point, where not even its `finally` blocks run.
   */
  run(work: () => void, timeoutMs: number): boolean;
  /** Monotonic time in ms, on the clock of `timeoutMs`. */
  nowMs(): number;
  /** The processor time used so far, in ms. It lags behind `nowMs` on an overloaded machine. */
  usedMs(): number;
}

interface CpuUsage {
  readonly user: number;
  readonly system: number;
}

interface NodeVm {
  createContext(globals: object): object;
  readonly Script: new (
    source: string,
  ) => { runInContext(context: object, options: { readonly timeout: number }): unknown };
}

interface NodeProcess {
  /** Loads a built-in Node module without an import. Available since Node 20.16. */
  getBuiltinModule?(id: 'node:vm'): NodeVm | undefined;
  cpuUsage?(): CpuUsage;
  /** Available since Node 22.19. */
  threadCpuUsage?(): CpuUsage;
}

/** Returns an interrupter that lets all work finish, and finds no step slow. */
export function withoutInterruptions(clock: Clock): Interrupter {
  const run = (work: () => void) => {
    work();
    return true;
  };
  return { run, nowMs: () => clock.monotonicMs(), usedMs: () => 0 };
}

let nodeInterrupter: Interrupter | undefined;

/** Returns the platform's interrupter, or undefined if it has none, as in a browser. */
export function systemInterrupter(): Interrupter | undefined {
  const { process } = globalThis as { readonly process?: NodeProcess };
  const vm = process?.getBuiltinModule?.('node:vm');
  if (vm === undefined || process?.cpuUsage === undefined) return undefined;
  return (nodeInterrupter ??= createNodeInterrupter(vm, process));
}

/** Node starts a thread for each timeout, which costs as much as several steps. */
function createNodeInterrupter(vm: NodeVm, host: NodeProcess): Interrupter {
  const clock = systemClock();
  const slot: { work: (() => void) | undefined } = { work: undefined };
  const context = vm.createContext({ slot });
  const script = new vm.Script('slot.work()');
  return {
    run(work, timeoutMs) {
      slot.work = work;
      try {
        if (timeoutMs === Number.POSITIVE_INFINITY) work();
        else script.runInContext(context, { timeout: Math.min(Math.ceil(timeoutMs), 2 ** 31) });
        return true;
      } catch (error) {
        if (Reflect.get(Object(error), 'code') === 'ERR_SCRIPT_EXECUTION_TIMEOUT') return false;
        throw error;
      } finally {
        slot.work = undefined;
      }
    },
    nowMs: () => clock.monotonicMs(),
    usedMs() {
      const { user, system } = host.threadCpuUsage?.() ?? host.cpuUsage!();
      return (user + system) / 1_000;
    },
  };
}
