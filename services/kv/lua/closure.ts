/** A Lua function at run time: compiled code and the variables that it has captured. */
import { type Cell, Frame, thread } from './callStack.js';
import { charge } from './meter.js';
import { reenterFrame } from './pausing.js';
import { LuaFunction, nils, type Results, type Value } from './values.js';

/** How a statement ended. */
export const completion = { normal: 0, break: 1, return: 2, tailCall: 3 } as const;
export type Completion = (typeof completion)[keyof typeof completion];

export type Execute = (frame: Frame) => Completion;

/** The compiled code of a function. It has no state, so all runs share it. */
export interface Prototype {
  readonly parameterCount: number;
  readonly isVararg: boolean;
  readonly slotCount: number;
  /** The cost of a call, in metered steps. */
  readonly callSteps: number;
  readonly body: Execute;
}

const noValues: readonly Value[] = [];

export class Closure extends LuaFunction {
  constructor(
    readonly prototype: Prototype,
    readonly upvalues: readonly Cell[],
  ) {
    super();
  }

  call(args: Value[]): Results {
    const caller = thread.frame;
    let frame = thread.isResuming ? reenterFrame() : this.#enter(caller, args);
    let completionKind = this.prototype.body(frame);
    // Tail calls run in this loop, so they do not grow the stack.
    while (completionKind === completion.tailCall) {
      const callee = frame.tailCallee as Closure;
      frame = callee.#enter(caller, frame.results as Value[]);
      frame.isTailCall = true;
      completionKind = callee.prototype.body(frame);
    }
    thread.frame = caller;
    return completionKind === completion.return ? frame.results : [];
  }

  #enter(caller: Frame, args: Value[]): Frame {
    const { parameterCount, isVararg, slotCount, callSteps } = this.prototype;
    charge(callSteps);
    const slots = nils(slotCount);
    for (let slot = 0; slot < parameterCount && slot < args.length; slot++)
      slots[slot] = args[slot];
    const varargs = isVararg ? args.slice(parameterCount) : noValues;
    return (thread.frame = new Frame(caller, this, slots, this.upvalues, varargs));
  }
}
