/** The syntax tree of a chunk. The parser has already resolved each name to its variable. */

export interface Variable {
  readonly name: string;
  /** The variable's index in the stack frame of the function that declares it. */
  readonly slot: number;
  /** Whether an inner function refers to the variable. */
  isCaptured: boolean;
  /** Whether the variable is the target of a statement `x = x .. y`. */
  isAppendedTo: boolean;
}

export interface FunctionBody {
  readonly parameters: readonly Variable[];
  readonly isVararg: boolean;
  /** The implicit local `arg` of a vararg function (from Lua 5.0). It is nil if `...` is used. */
  readonly arg: { readonly variable: Variable; readonly isTable: boolean } | undefined;
  readonly slotCount: number;
  readonly block: Block;
}

export type ArithmeticOperator = '+' | '-' | '*' | '/' | '%' | '^';
export type ComparisonOperator = '==' | '~=' | '<' | '<=' | '>' | '>=';
export type BinaryOperator = ArithmeticOperator | ComparisonOperator | '..' | 'and' | 'or';

interface Node<Kind extends string> {
  readonly kind: Kind;
  /** The source line that is reported if this node raises an error. */
  readonly line: number;
}

export interface Binary extends Node<'binary'> {
  readonly operator: BinaryOperator;
  readonly left: Expression;
  readonly right: Expression;
}

export interface Unary extends Node<'unary'> {
  readonly operator: '-' | 'not' | '#';
  readonly operand: Expression;
}

export interface Call extends Node<'call'> {
  /** The function to call, or for a method call the object that has the method. */
  readonly callee: Expression;
  readonly method: string | undefined;
  readonly args: readonly Expression[];
}

export interface Index extends Node<'index'> {
  readonly object: Expression;
  readonly key: Expression;
}

export interface TableConstructor extends Node<'table'> {
  readonly fields: readonly { readonly key?: Expression; readonly value: Expression }[];
}

export type Target =
  | (Node<'variable'> & { readonly variable: Variable })
  | (Node<'global'> & { readonly name: string })
  | Index;

export type Expression =
  | (Node<'constant'> & { readonly value: undefined | boolean | number | string })
  | (Node<'function'> & { readonly body: FunctionBody })
  | (Node<'parentheses'> & { readonly inner: Expression })
  | Node<'varargs'>
  | Target
  | Binary
  | Unary
  | Call
  | TableConstructor;

export interface Assignment extends Node<'assign'> {
  readonly targets: readonly Target[];
  readonly values: readonly Expression[];
}

export interface Declaration extends Node<'local'> {
  readonly variables: readonly Variable[];
  readonly values: readonly Expression[];
}

export interface Conditional extends Node<'if'> {
  readonly branches: readonly { readonly condition: Expression; readonly block: Block }[];
  readonly otherwise: Block | undefined;
}

export interface ConditionLoop extends Node<'while' | 'repeat'> {
  readonly condition: Expression;
  readonly block: Block;
}

export interface ForLoop extends Node<'numericFor' | 'genericFor'> {
  readonly variables: readonly Variable[];
  readonly values: readonly Expression[];
  readonly block: Block;
}

export type Statement =
  | (Node<'do'> & { readonly block: Block })
  | (Node<'return'> & { readonly values: readonly Expression[] })
  | Node<'break'>
  | Assignment
  | Declaration
  | Conditional
  | ConditionLoop
  | ForLoop
  | Call;

export type Block = readonly Statement[];

/** If the statement is `x = x .. y` for a local `x`, returns `x` and the concatenation. */
export function asAppend({ targets, values }: Assignment): [Variable, Binary] | undefined {
  const [target, value] = [targets[0]!, values[0]!];
  if (targets.length > 1 || values.length > 1 || target.kind !== 'variable') return undefined;
  if (value.kind !== 'binary' || value.operator !== '..') return undefined;
  const isSame = value.left.kind === 'variable' && value.left.variable === target.variable;
  return isSame ? [target.variable, value] : undefined;
}
