/**
 * Compiles a chunk to closures: one for each node of the syntax tree. This file has the statements,
 * and `expressions.ts` the expressions.
 *
 * On entry a block charges one step for each of its nodes, except for those of inner blocks. Every
 * loop and every call enters a block, so no script runs without being charged, or without a chance
 * to pause (`pausing.ts`).
 */
import { type Frame, fail, thread } from './callStack.js';
import { Closure, completion, type Execute, type Prototype } from './closure.js';
import { hasNoExit, reachableTurnsMax } from './endlessLoops.js';
import { callFrames, type Evaluate, ExpressionCompiler, isMultiValued } from './expressions.js';
import {
  allocate,
  allocateString,
  charge,
  LimitExceeded,
  meter,
  pin,
  shortStringMax,
} from './meter.js';
import { call, concat, setIndex, toNumber, toText } from './operators.js';
import { parse } from './parser.js';
import { finishResuming, pauseInBlock } from './pausing.js';
import {
  type Assignment,
  asAppend,
  type Binary,
  type Block,
  type Conditional,
  type ConditionLoop,
  type Declaration,
  type Expression,
  type ForLoop,
  type FunctionBody,
  type Statement,
  type Target,
  type Variable,
} from './syntax.js';
import { isTrue, listOf, Table, type Value } from './values.js';

type StoreValue = (frame: Frame, value: Value) => void;

/** An assignment's target. `object` and `key` are evaluated before the assigned values. */
interface Destination {
  readonly object: Evaluate;
  readonly key: Evaluate;
  readonly store: (frame: Frame, value: Value, object: Value, key: Value) => void;
}

const { normal } = completion;
const noOp = (): undefined => undefined;

/** The cost of compiling, in metered steps per byte of source. */
export const compileStepsPerByte = 16;

/** Compiles a chunk. `chunk` is its name in messages. Throws `LuaSyntaxError`. */
export function compile(source: string, chunk: string): Prototype {
  return new FunctionCompiler(chunk, parse(source, chunk), 0).compile();
}

class FunctionCompiler extends ExpressionCompiler {
  compile(): Prototype {
    const { parameters, isVararg, arg, block } = this.body;
    const prologue: Execute[] = [];
    for (const variable of parameters) {
      const initialize = this.#declare(variable);
      if (!variable.isCaptured) continue;
      prologue.push((frame) => {
        initialize(frame, frame.slots[variable.slot] as Value);
        return normal;
      });
    }
    if (arg !== undefined) {
      const initialize = this.#declare(arg.variable);
      prologue.push((frame) => {
        const table = arg.isTable ? new Table(frame.varargs.slice()) : undefined;
        table?.set('n', frame.varargs.length);
        initialize(frame, table);
        return normal;
      });
    }
    const body = this.#block(block, prologue);
    const { slotCount } = this;
    const callSteps = 8 + ((slotCount - this.temporaryCount) >> 2);
    return { parameterCount: parameters.length, isVararg, slotCount, callSteps, body };
  }

  protected compileInner(body: FunctionBody, nesting: number): [Prototype, Iterable<Variable>] {
    const inner = new FunctionCompiler(this.chunk, body, nesting);
    return [inner.compile(), inner.upvalues.keys()];
  }

  #block(block: Block, statements: Execute[] = []): Execute {
    const outerSteps = this.steps;
    const point = this.pointCount++;
    this.steps = 2;
    this.nesting++;
    for (const statement of block) {
      this.enter(statement.line);
      statements.push(this.withPoints(this.pointCount, this.#statement(statement)));
      this.nesting--;
    }
    this.nesting--;
    const { steps } = this;
    this.steps = outerSteps;
    const findPart = this.partFinder(statements);
    return this.withPoints<Execute>(point, (frame) => {
      let first = 0;
      if (thread.isResuming && frame.point !== point) first = findPart(frame);
      else {
        if (thread.isResuming) finishResuming();
        else if (meter.stepsLeft < meter.blockPauseAt) pauseInBlock(frame, point);
        charge(steps);
      }
      for (let i = first; i < statements.length; i++) {
        const completionKind = statements[i]!(frame);
        if (completionKind !== normal) return completionKind;
      }
      return normal;
    });
  }

  #statement(node: Statement): Execute {
    switch (node.kind) {
      case 'local':
        return this.#local(node);
      case 'assign':
        return this.#assign(node);
      case 'call': {
        const evaluate = this.results(node);
        return (frame) => {
          evaluate(frame);
          return normal;
        };
      }
      case 'do':
        return this.#block(node.block);
      case 'if':
        return this.#if(node);
      case 'while':
      case 'repeat':
        return this.#conditionLoop(node);
      case 'numericFor':
        return this.#numericFor(node);
      case 'genericFor':
        return this.#genericFor(node);
      case 'break':
        return () => completion.break;
      default:
        return this.#return(node.values);
    }
  }

  /** Compiles a declaration. The returned function creates a fresh instance of the variable. */
  #declare(variable: Variable): StoreValue {
    const { slot } = variable;
    this.steps++;
    this.locals.add(variable);
    if (!variable.isCaptured) return (frame, value) => void (frame.slots[slot] = value);
    return (frame, value) => {
      allocate(32);
      frame.slots[slot] = { value };
    };
  }

  #local({ variables, values }: Declaration): Execute {
    if (variables.length === 1 && values.length <= 1) {
      const value = values[0] === undefined ? noOp : this.value(values[0]);
      return compileStore(this.#declare(variables[0]!), value);
    }
    const list = this.list(values);
    const stores = variables.map((variable) => this.#declare(variable));
    return (frame) => {
      storeAll(frame, stores, list(frame));
      return normal;
    };
  }

  #variableStore(variable: Variable): StoreValue {
    const { slot } = variable;
    if (!variable.isCaptured) return (frame, value) => void (frame.slots[slot] = value);
    const cell = this.cellOf(variable);
    return (frame, value) => void (cell(frame).value = value);
  }

  #destination(target: Target, line: number): Destination {
    this.steps += 2;
    if (target.kind === 'variable') {
      return { object: noOp, key: noOp, store: this.#variableStore(target.variable) };
    }
    const isGlobal = target.kind === 'global';
    const site = this.site(line);
    const objectName = isGlobal ? undefined : this.describe(target.object);
    return {
      object: isGlobal ? () => thread.globals : this.value(target.object),
      key: isGlobal ? () => target.name : this.value(target.key),
      store(frame, value, object, key) {
        frame.site = site;
        setIndex(object, key, value, objectName);
      },
    };
  }

  #assign(node: Assignment): Execute {
    const { targets, values, line } = node;
    const append = asAppend(node);
    if (append !== undefined && !append[0].isCaptured) return this.#append(append[0], append[1]);
    if (targets.length === 1 && values.length === 1) {
      const target = targets[0]!;
      const value = this.value(values[0]!);
      if (target.kind === 'variable')
        return compileStore(this.#variableStore(target.variable), value);
      const { object, key, store } = this.#destination(target, line);
      return this.withOperands([object, key, value], ([tableOf, nameOf, valueOf]) => (frame) => {
        const table = tableOf(frame);
        const name = nameOf(frame);
        store(frame, valueOf(frame), table, name);
        return normal;
      });
    }
    this.steps += 4 * targets.length;
    const destinations = targets.map((target) => this.#destination(target, line));
    const list = this.list(values);
    const parts = destinations.flatMap(({ object, key }) => [object, key]);
    const [slot, findPart] = [this.temporaries(), this.partFinder([...parts, list])];
    return (frame) => {
      const first = thread.isResuming ? findPart(frame) : 0;
      const operands = (first > 0 ? frame.slots[slot] : (frame.slots[slot] = [])) as Value[];
      for (let i = first; i < parts.length; i++) operands.push(parts[i]!(frame));
      const results = list(frame);
      for (let i = destinations.length - 1; i >= 0; i--) {
        destinations[i]!.store(frame, results[i], operands[2 * i], operands[2 * i + 1]);
      }
      return normal;
    };
  }

  /** Compiles `x = x .. y`, deferring the memory charge for `x` (see `debtSlotOf`). */
  #append(variable: Variable, node: Binary): Execute {
    const { slot } = variable;
    const debtSlot = this.debtSlotOf(variable)!;
    const right = this.value(node.right);
    const [leftName, rightName] = [this.describe(node.left), this.describe(node.right)];
    const site = this.site(node.line);
    return (frame) => {
      const { slots } = frame;
      const value = right(frame);
      const head = slots[slot] as Value;
      const tail = toText(value);
      if (typeof head === 'string' && tail !== undefined) {
        allocateString(tail.length);
        // The parts may add up to a long string, which is pinned only when it is used.
        pin(32 + (tail.length > shortStringMax ? 0 : tail.length));
        slots[slot] = head + tail;
        slots[debtSlot] = head.length + tail.length;
      } else {
        frame.site = site;
        if (typeof head === 'string') allocateString(head.length);
        slots[slot] = concat(head, value, leftName, rightName);
      }
      return normal;
    };
  }

  #if({ branches, otherwise }: Conditional): Execute {
    const conditions = branches.map(({ condition }) => this.value(condition));
    const blocks = branches.map(({ block }) => this.#block(block));
    const fallback = otherwise && this.#block(otherwise);
    const findPart = this.partFinder([...conditions, ...blocks, fallback]);
    return (frame) => {
      const first = thread.isResuming ? findPart(frame) : 0;
      if (first >= conditions.length)
        return (blocks[first - conditions.length] ?? fallback!)(frame);
      for (let i = first; i < conditions.length; i++) {
        if (isTrue(conditions[i]!(frame))) return blocks[i]!(frame);
      }
      return fallback === undefined ? normal : fallback(frame);
    };
  }

  #conditionLoop(loop: ConditionLoop): Execute {
    const { kind, condition, block } = loop;
    const isEndless = hasNoExit(loop);
    // Compile the body before the condition, which in `repeat` can use the body's variables.
    const body = this.#block(block);
    const stepsBefore = this.steps;
    const test = this.value(condition);
    const testSteps = this.steps - stepsBefore;
    const isWhile = kind === 'while';
    const findPart = this.partFinder([test, body]);
    return (frame) => {
      const startsWithTest = thread.isResuming ? findPart(frame) === 0 : isWhile;
      if (startsWithTest && isTrue(test(frame)) !== isWhile) return normal;
      for (;;) {
        const completionKind = body(frame);
        if (completionKind !== normal)
          return completionKind === completion.break ? normal : completionKind;
        charge(testSteps);
        if (isTrue(test(frame)) !== isWhile) return normal;
        if (isEndless) countEndlessTurn();
      }
    };
  }

  #numericFor(loop: ForLoop): Execute {
    const { variables, values, block, line } = loop;
    const mustCountToEnd = hasNoExit(loop);
    const operands = values.map((value) => this.value(value));
    if (operands.length < 3) operands.push(() => 1);
    const site = this.site(line);
    const initialize = this.#declare(variables[0]!);
    const body = this.#block(block);
    const [slot, findPart] = [this.temporaries(), this.partFinder([...operands, body])];
    return (frame) => {
      const { slots } = frame;
      const first = thread.isResuming ? findPart(frame) : 0;
      for (let i = first; i < 3; i++) slots[slot + i] = operands[i]!(frame);
      if (first < 3) frame.site = site;
      const start = toNumber(slots[slot] as Value) ?? fail("'for' initial value must be a number");
      const limit = toNumber(slots[slot + 1] as Value) ?? fail("'for' limit must be a number");
      const step = toNumber(slots[slot + 2] as Value) ?? fail("'for' step must be a number");
      // Store the numbers, because converting a string again after a pause would be charged again.
      slots[slot + 1] = limit;
      slots[slot + 2] = step;
      // Subtract the step and add it back, as Lua 5.1 does, to get the same rounding.
      let i = first < 3 ? start - step + step : start;
      const isEndless = mustCountToEnd && Math.abs((limit - i) / step) > reachableTurnsMax;
      for (; step > 0 ? i <= limit : i >= limit; i += step) {
        slots[slot] = i;
        if (!thread.isResuming) initialize(frame, i);
        const completionKind = body(frame);
        if (completionKind !== normal)
          return completionKind === completion.break ? normal : completionKind;
        if (isEndless) countEndlessTurn();
      }
      return normal;
    };
  }

  #genericFor({ variables, values, block, line }: ForLoop): Execute {
    const list = this.list(values);
    const site = this.site(line, '(for generator)');
    const frames = this.nesting + callFrames;
    const stores = variables.map((variable) => this.#declare(variable));
    const body = this.#block(block);
    const [slot, findPart] = [this.temporaries(), this.partFinder([list, body])];
    return (frame) => {
      const { slots } = frame;
      if (!thread.isResuming || findPart(frame) === 0) {
        const initial = list(frame);
        for (let i = 0; i < 3; i++) slots[slot + i] = initial[i];
      }
      const [iterator, state] = [slots[slot] as Value, slots[slot + 1] as Value];
      for (;;) {
        if (!thread.isResuming) {
          frame.site = site;
          charge(4 + stores.length);
          thread.nativeCalls++;
          const results = listOf(call(iterator, [state, slots[slot + 2] as Value], frames));
          thread.nativeCalls--;
          if (results[0] === undefined) return normal;
          slots[slot + 2] = results[0];
          storeAll(frame, stores, results);
        }
        const completionKind = body(frame);
        if (completionKind !== normal)
          return completionKind === completion.break ? normal : completionKind;
      }
    };
  }

  #return(values: readonly Expression[]): Execute {
    const soleValue = values.length === 1 ? values[0] : undefined;
    if (soleValue?.kind === 'call') return this.call(soleValue, tailCall);
    const results =
      soleValue && !isMultiValued(soleValue) ? this.value(soleValue) : this.list(values);
    return (frame) => {
      frame.results = results(frame);
      return completion.return;
    };
  }
}

function countEndlessTurn(): void {
  if (--meter.endlessTurnsLeft < 0) throw new LimitExceeded('loop');
}

/** Makes a tail call. A library function is called directly, so its errors cite the `return`. */
function tailCall(callee: Value, args: Value[], frames: number, name?: string) {
  const { frame } = thread;
  if (!(callee instanceof Closure)) {
    frame.results = call(callee, args, frames, name);
    return completion.return;
  }
  frame.tailCallee = callee;
  frame.results = args;
  return completion.tailCall;
}

function compileStore(store: StoreValue, value: Evaluate): Execute {
  return (frame) => {
    store(frame, value(frame));
    return normal;
  };
}

function storeAll(frame: Frame, stores: readonly StoreValue[], values: readonly Value[]): void {
  for (let i = 0; i < stores.length; i++) stores[i]!(frame, values[i]);
}
