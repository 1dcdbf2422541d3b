/** Compiles each expression of a Lua function to a closure that takes the function's frame. */
import { type Cell, type Frame, type Site, thread } from './callStack.js';
import { Closure, type Prototype } from './closure.js';
import { LuaSyntaxError } from './lexer.js';
import { allocate, allocateString } from './meter.js';
import { arithmetic, call, concat, equals, index, isLess, lengthOf, rawSet } from './operators.js';
import { pausedCallee } from './pausing.js';
import type {
  ArithmeticOperator,
  Binary,
  Call,
  ComparisonOperator,
  Expression,
  FunctionBody,
  TableConstructor,
  Unary,
  Variable,
} from './syntax.js';
import { firstOf, isTrue, nils, type Results, Table, type Value } from './values.js';

export type Evaluate<T = Value> = (frame: Frame) => T;

/** The maximum depth of the syntax tree. The parser does not limit chains such as `a + b + …`. */
const nestingMax = 500;
/** JavaScript stack frames per Lua call: `callForValue`, `call`, `Closure.call` and a block. */
export const callFrames = 4;

/** The number of temporary slots of one node. */
const temporariesPerNode = 3;

/** Returns the index of the part of a node in which a frame has paused. */
type FindPart = (frame: Frame) => number;

const firstPart: FindPart = () => 0;

export abstract class ExpressionCompiler {
  /** The cost, in metered steps, of the nodes that were compiled since the current block began. */
  protected steps = 0;
  /** Maps each captured variable of an enclosing function to its index in `Frame.upvalues`. */
  readonly upvalues = new Map<Variable, number>();
  protected readonly locals = new Set<Variable>();
  protected slotCount: number;
  /** The nesting depth of the current syntax node within this function. */
  protected nesting = 0;
  /** The number of points compiled so far: the blocks and calls in which a script can pause. */
  protected pointCount = 0;
  readonly #debtSlots = new Map<number, number>();
  /** The first temporary slot for each nesting depth. Only one node of a depth runs at a time. */
  readonly #temporarySlots = new Map<number, number>();
  /** For each compiled part that contains points, their numbers `[from, to)`. */
  readonly #pointsOfParts = new Map<unknown, readonly [from: number, to: number]>();

  /** `outerNesting` is the nesting depth at which this function is defined in the chunk. */
  constructor(
    protected readonly chunk: string,
    protected readonly body: FunctionBody,
    private readonly outerNesting: number,
  ) {
    this.slotCount = body.slotCount;
  }

  protected abstract compileInner(
    body: FunctionBody,
    outerNesting: number,
  ): [Prototype, Iterable<Variable>];

  /** Adds a node's cost and increments `nesting`. The caller must decrement it afterwards. */
  protected enter(line: number): void {
    this.steps++;
    if (this.outerNesting + ++this.nesting <= nestingMax) return;
    throw new LuaSyntaxError(`${this.chunk}:${line}: function or expression too complex`);
  }

  protected site(line: number, callee?: string, isMethodCall = false): Site {
    return { chunk: this.chunk, line, nesting: this.nesting, callee, isMethodCall };
  }

  /** Describes an operand for error messages, if it has a name. */
  protected describe(node: Expression): string | undefined {
    if (node.kind === 'parentheses') return this.describe(node.inner);
    const name = nameOf(node);
    if (name === undefined) return undefined;
    if (node.kind !== 'variable') return `${node.kind === 'index' ? 'field' : 'global'} '${name}'`;
    return `${this.locals.has(node.variable) ? 'local' : 'upvalue'} '${name}'`;
  }

  /**
   * Returns the frame slot that holds a variable's deferred memory charge (its debt), if it has
   * one. Charging for every allocation would make a loop of `x = x .. y` cost quadratic memory,
   * although JavaScript joins strings lazily. So that statement is charged only for `y`, and
   * records the full length as a debt. The next use of `x` other than an append pays it.
   */
  protected debtSlotOf({ slot, isAppendedTo, isCaptured }: Variable): number | undefined {
    if (!isAppendedTo || isCaptured) return undefined;
    if (!this.#debtSlots.has(slot)) this.#debtSlots.set(slot, this.slotCount++);
    return this.#debtSlots.get(slot);
  }

  protected get temporaryCount(): number {
    return temporariesPerNode * this.#temporarySlots.size;
  }

  /** Returns the first of the slots in which the current node keeps values during a pause. */
  protected temporaries(): number {
    if (!this.#temporarySlots.has(this.nesting)) {
      this.#temporarySlots.set(this.nesting, this.slotCount);
      this.slotCount += temporariesPerNode;
    }
    return this.#temporarySlots.get(this.nesting)!;
  }

  /** Records that `part` contains the points that were compiled since `firstPoint`. */
  protected withPoints<T>(firstPoint: number, part: T): T {
    if (this.pointCount > firstPoint) this.#pointsOfParts.set(part, [firstPoint, this.pointCount]);
    return part;
  }

  protected partFinder(parts: readonly unknown[]): FindPart {
    if (!parts.some((part) => this.#pointsOfParts.has(part))) return firstPart;
    const ranges = parts.map((part) => this.#pointsOfParts.get(part));
    return ({ point }) =>
      ranges.findIndex((range) => range && range[0] <= point && point < range[1]);
  }

  /**
   * Whether the script can pause in a part after the first, so that earlier values must be kept.
   */
  #pausesAfterFirst(parts: readonly unknown[]): boolean {
    return parts.some((part, index) => index > 0 && this.#pointsOfParts.has(part));
  }

  /** Compiles a node that evaluates all of its operands in order, before it does anything else. */
  protected withOperands<const O extends readonly Evaluate[], T>(
    operands: O,
    compileNode: (operands: O) => Evaluate<T>,
  ): Evaluate<T> {
    if (!this.#pausesAfterFirst(operands)) return compileNode(operands);
    const [first, findPart] = [this.temporaries(), this.partFinder(operands)];
    const kept = operands.map(
      (_, i): Evaluate =>
        (frame) =>
          frame.slots[first + i] as Value,
    );
    const finish = compileNode(kept as readonly Evaluate[] as O);
    return (frame) => {
      for (let i = thread.isResuming ? findPart(frame) : 0; i < operands.length; i++)
        frame.slots[first + i] = operands[i]!(frame);
      return finish(frame);
    };
  }

  /** Compiles the evaluation of `parts` in order. The values of `rest` are appended to theirs. */
  protected collect(parts: readonly Evaluate[], rest?: Evaluate<Results>): Evaluate<Value[]> {
    const mustKeepValues = this.#pausesAfterFirst([...parts, rest]);
    if (!mustKeepValues && rest === undefined && parts.length <= 3) {
      const [a, b, c] = parts as [Evaluate, Evaluate?, Evaluate?];
      if (b === undefined) return (frame) => [a(frame)];
      if (c === undefined) return (frame) => [a(frame), b(frame)];
      return (frame) => [a(frame), b(frame), c(frame)];
    }
    const slot = mustKeepValues ? this.temporaries() : -1;
    const findPart = mustKeepValues ? this.partFinder([...parts, rest]) : undefined;
    return (frame) => {
      const first = thread.isResuming && findPart !== undefined ? findPart(frame) : 0;
      const values = first > 0 ? (frame.slots[slot] as Value[]) : nils(parts.length);
      if (slot >= 0) frame.slots[slot] = values;
      for (let i = first; i < parts.length; i++) values[i] = parts[i]!(frame);
      return rest === undefined ? values : appendAll(values, rest(frame));
    };
  }

  protected cellOf(variable: Variable): Evaluate<Cell> {
    const { slot } = variable;
    if (this.locals.has(variable)) return (frame) => frame.slots[slot] as Cell;
    const position = this.#upvalueIndex(variable);
    return (frame) => frame.upvalues[position]!;
  }

  #upvalueIndex(variable: Variable): number {
    const position = this.upvalues.get(variable) ?? this.upvalues.size;
    this.upvalues.set(variable, position);
    return position;
  }

  /** Compiles an expression whose result is truncated to exactly one value. */
  protected value(node: Expression): Evaluate {
    this.enter(node.line);
    const evaluate = this.withPoints(this.pointCount, this.#value(node));
    this.nesting--;
    return evaluate;
  }

  /** Compiles an expression and keeps all its values. A call, for example, may return several. */
  protected results(node: Expression): Evaluate<Results> {
    if (node.kind === 'varargs') return (frame) => appendAll([], frame.varargs);
    if (node.kind !== 'call') return this.value(node);
    this.enter(node.line);
    const evaluate = this.withPoints(this.pointCount, this.call(node, call));
    this.nesting--;
    return evaluate;
  }

  /**
   * Compiles an expression list. Only its last expression may yield several values. Each evaluation
   * returns a new array.
   */
  protected list(nodes: readonly Expression[]): Evaluate<Value[]> {
    const last = nodes.at(-1);
    if (last === undefined) return () => [];
    const endsWithMultiValue = isMultiValued(last);
    const firstPoint = this.pointCount;
    this.nesting++;
    const fixed = (endsWithMultiValue ? nodes.slice(0, -1) : nodes).map((node) => this.value(node));
    const rest = endsWithMultiValue ? this.results(last) : undefined;
    const evaluate = this.withPoints(firstPoint, this.collect(fixed, rest));
    this.nesting--;
    return evaluate;
  }

  /** Compiles a call. At run time, `invoke` receives the evaluated callee and arguments. */
  protected call<T>(
    { callee, method, args, line }: Call,
    invoke: (callee: Value, args: Value[], frames: number, name: string | undefined) => T,
  ): Evaluate<T> {
    this.steps += 4;
    const target = this.value(callee);
    const targetName = this.describe(callee);
    const list = this.list(args);
    const frames = this.nesting + callFrames;
    const site = this.site(line, method ?? nameOf(callee), method !== undefined);
    const point = this.pointCount++;
    const slot = this.#pausesAfterFirst([target, list]) ? this.temporaries() : -1;
    const findPart = this.partFinder([target, list]);
    if (method === undefined) {
      return (frame) => {
        const { isResuming } = thread;
        if (isResuming && frame.point === point) return invoke(pausedCallee, [], frames, undefined);
        const isInArguments = isResuming && findPart(frame) > 0;
        const value = isInArguments ? (frame.slots[slot] as Value) : target(frame);
        if (slot >= 0) frame.slots[slot] = value;
        const values = list(frame);
        frame.site = site;
        frame.point = point;
        return invoke(value, values, frames, targetName);
      };
    }
    this.steps += 6;
    const methodName = `method '${method}'`;
    return (frame) => {
      const { isResuming } = thread;
      if (isResuming && frame.point === point) return invoke(pausedCallee, [], frames, undefined);
      const { slots } = frame;
      const isInArguments = isResuming && findPart(frame) > 0;
      const object = isInArguments ? (slots[slot] as Value) : target(frame);
      if (!isInArguments) frame.site = site;
      const value = isInArguments ? (slots[slot + 1] as Value) : index(object, method, targetName);
      if (slot >= 0) {
        slots[slot] = object;
        slots[slot + 1] = value;
      }
      const values = list(frame);
      values.unshift(object);
      frame.site = site;
      frame.point = point;
      return invoke(value, values, frames, methodName);
    };
  }

  #value(node: Expression): Evaluate {
    switch (node.kind) {
      case 'constant': {
        const { value } = node;
        return () => value;
      }
      case 'varargs':
        return (frame) => frame.varargs[0];
      case 'parentheses':
        return this.value(node.inner);
      case 'variable':
        return this.#variable(node.variable);
      case 'global': {
        const { name } = node;
        const site = this.site(node.line);
        return (frame) => indexAt(frame, site, thread.globals, name);
      }
      case 'index': {
        const [object, key] = [this.value(node.object), this.value(node.key)];
        const [site, name] = [this.site(node.line), this.describe(node.object)];
        if (node.key.kind !== 'constant') {
          return this.withOperands(
            [object, key],
            ([left, right]) =>
              (frame) =>
                indexAt(frame, site, left(frame), right(frame), name),
          );
        }
        const { value } = node.key;
        return (frame) => indexAt(frame, site, object(frame), value, name);
      }
      case 'call':
        return this.call(node, callForValue);
      case 'function':
        return this.#closure(node.body);
      case 'table':
        return this.#table(node);
      case 'unary':
        return this.#unary(node);
      default:
        return this.#binary(node);
    }
  }

  #variable(variable: Variable): Evaluate {
    const { slot } = variable;
    if (variable.isCaptured) {
      if (this.locals.has(variable)) return (frame) => (frame.slots[slot] as Cell).value;
      const position = this.#upvalueIndex(variable);
      return (frame) => frame.upvalues[position]!.value;
    }
    const debtSlot = this.debtSlotOf(variable);
    if (debtSlot === undefined) return (frame) => frame.slots[slot] as Value;
    return ({ slots }) => {
      if (slots[debtSlot] !== undefined) allocateString(slots[debtSlot] as number);
      slots[debtSlot] = undefined;
      return slots[slot] as Value;
    };
  }

  #closure(body: FunctionBody): Evaluate {
    const [prototype, captured] = this.compileInner(body, this.outerNesting + this.nesting + 1);
    const cells = Array.from(captured, (variable) => this.cellOf(variable));
    return (frame) => {
      allocate(96 + 48 * cells.length);
      return new Closure(
        prototype,
        cells.map((cell) => cell(frame)),
      );
    };
  }

  #table({ fields, line }: TableConstructor): Evaluate {
    if (fields.every(({ key }) => key === undefined)) {
      const list = this.list(fields.map(({ value }) => value));
      return (frame) => new Table(list(frame));
    }
    const site = this.site(line);
    const parts = fields.flatMap(({ key, value }, i) => {
      if (key !== undefined)
        return [this.value(key), this.value(value)].map((evaluate) => ({
          evaluate,
          isItem: false,
        }));
      const evaluate = i === fields.length - 1 ? this.results(value) : this.value(value);
      return [{ evaluate, isItem: true }];
    });
    const slot = this.temporaries();
    const findPart = this.partFinder(parts.map(({ evaluate }) => evaluate));
    return (frame) => {
      const { slots } = frame;
      const first = thread.isResuming ? findPart(frame) : 0;
      const items = (first > 0 ? slots[slot] : (slots[slot] = [])) as Value[];
      const pairs = (first > 0 ? slots[slot + 1] : (slots[slot + 1] = [])) as Value[];
      for (let i = first; i < parts.length; i++) {
        const { evaluate, isItem } = parts[i]!;
        if (isItem) appendAll(items, evaluate(frame));
        else pairs.push(evaluate(frame) as Value);
      }
      const itemCount = items.length;
      const table = new Table(items);
      frame.site = site;
      for (let i = 0; i < pairs.length; i += 2) {
        const key = pairs[i];
        // A positional item overrides an explicit field with the same index.
        if (Number.isInteger(key) && (key as number) >= 1 && (key as number) <= itemCount) continue;
        rawSet(table, key, pairs[i + 1]);
      }
      return table;
    };
  }

  #unary({ operator, operand: node, line }: Unary): Evaluate {
    const site = this.site(line);
    const name = this.describe(node);
    let operand = this.value(node);
    if (operator === 'not') return (frame) => !isTrue(operand(frame));
    if (operator === '#' && node.kind === 'variable' && !node.variable.isCaptured) {
      // `#x` reads the length without flattening the string, so skip the deferred memory charge.
      const { slot } = node.variable;
      operand = (frame) => frame.slots[slot] as Value;
    }
    return (frame) => {
      const value = operand(frame);
      if (operator === '-' && typeof value === 'number') return -value;
      frame.site = site;
      return operator === '#' ? lengthOf(value, name) : arithmetic('negate', value, value, name);
    };
  }

  #binary(node: Binary): Evaluate {
    const { operator } = node;
    const operands = [this.value(node.left), this.value(node.right)] as const;
    if (operator === 'and' || operator === 'or') {
      const [left, right] = operands;
      const findPart = this.partFinder(operands);
      const needsRightIf = operator === 'and';
      return (frame) => {
        if (thread.isResuming && findPart(frame) > 0) return right(frame);
        const value = left(frame);
        return isTrue(value) === needsRightIf ? right(frame) : value;
      };
    }
    const [leftName, rightName] = [this.describe(node.left), this.describe(node.right)];
    const site = this.site(node.line);
    return this.withOperands(operands, ([left, right]): Evaluate => {
      switch (operator) {
        case '..':
          return (frame) => {
            const a = left(frame);
            const b = right(frame);
            frame.site = site;
            return concat(a, b, leftName, rightName);
          };
        case '==':
        case '~=':
        case '<':
        case '<=':
        case '>':
        case '>=':
          return compileComparison(operator, left, right, site);
        default:
          return compileArithmetic(operator, left, right, site, leftName, rightName);
      }
    });
  }
}

export const isMultiValued = ({ kind }: Expression): boolean =>
  kind === 'call' || kind === 'varargs';

function callForValue(callee: Value, args: Value[], frames: number, name?: string): Value {
  return firstOf(call(callee, args, frames, name));
}

function nameOf(node: Expression): string | undefined {
  if (node.kind === 'parentheses') return nameOf(node.inner);
  if (node.kind === 'variable') return node.variable.name;
  if (node.kind === 'global') return node.name;
  if (node.kind !== 'index') return undefined;
  return node.key.kind === 'constant' && typeof node.key.value === 'string' ? node.key.value : '?';
}

function appendAll(values: Value[], results: Results | readonly Value[]): Value[] {
  if (!Array.isArray(results)) {
    values.push(results as Value);
    return values;
  }
  allocate(16 * results.length);
  for (const value of results as Value[]) values.push(value);
  return values;
}

function indexAt(frame: Frame, site: Site, object: Value, key: Value, objectName?: string): Value {
  if (object instanceof Table) {
    const value = object.get(key);
    if (value !== undefined || object.metatable === undefined) return value;
  }
  frame.site = site;
  return index(object, key, objectName);
}

function compileComparison(
  operator: ComparisonOperator,
  left: Evaluate,
  right: Evaluate,
  site: Site,
): Evaluate {
  if (operator === '==' || operator === '~=') {
    const expected = operator === '==';
    return (frame) => {
      const a = left(frame);
      const b = right(frame);
      frame.site = site;
      return equals(a, b) === expected;
    };
  }
  const orEqual = operator.endsWith('=');
  const isSwapped = operator.startsWith('>');
  return (frame) => {
    const a = left(frame);
    const b = right(frame);
    frame.site = site;
    return isSwapped ? isLess(b, a, orEqual) : isLess(a, b, orEqual);
  };
}

function compileArithmetic(
  operator: ArithmeticOperator,
  left: Evaluate,
  right: Evaluate,
  site: Site,
  leftName: string | undefined,
  rightName: string | undefined,
): Evaluate {
  return (frame) => {
    const a = left(frame);
    const b = right(frame);
    if (typeof a === 'number' && typeof b === 'number') {
      if (operator === '+') return a + b;
      if (operator === '-') return a - b;
      if (operator === '*') return a * b;
      if (operator === '/') return a / b;
      if (operator === '%') return a - Math.floor(a / b) * b;
    }
    frame.site = site;
    return arithmetic(operator, a, b, leftName, rightName);
  };
}
