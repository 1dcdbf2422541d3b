/**
 * Recognizes loops that have no exit, such as `while true do end`, or a loop whose counter is never
 * incremented. They get a much lower limit than other code, which may need a billion steps for what
 * Redis does in a second.
 *
 * Such a loop has no `break` or `return`, calls only pure library functions, and assigns nothing
 * that its condition reads. Only an error or a metamethod could end it. The answer decides results,
 * so changing it needs a new feature level.
 */
import type { Call, ConditionLoop, Expression, Statement, Variable } from './syntax.js';

type Node = Expression | Statement;

/** A longer loop is not examined, so that compiling nested loops takes linear time. */
const nodesMax = 200;

const pureFunction =
  /^(?:to(?:string|number)|type|bit\.\w+|math\.(?!random)\w+|string\.(?!gsub)\w+)$/u;

export function hasNoExit({ condition, block }: ConditionLoop): boolean {
  const [inCondition, inBody] = [descendantsOf([condition]), descendantsOf(block)];
  if (inCondition === undefined || inBody === undefined) return false;
  if (inCondition.some(mayExit) || inBody.some(mayExit)) return false;
  const assigned = new Set<Variable>();
  let changesTables = false;
  for (const node of inBody) {
    if (node.kind === 'local') for (const variable of node.variables) assigned.add(variable);
    for (const target of node.kind === 'assign' ? node.targets : []) {
      if (target.kind === 'variable') assigned.add(target.variable);
      else changesTables = true;
    }
  }
  return !inCondition.some((node) =>
    node.kind === 'variable' ? assigned.has(node.variable) : changesTables && readsTable(node),
  );
}

const readsTable = (node: Node): boolean =>
  node.kind === 'index' || (node.kind === 'unary' && node.operator === '#');

function mayExit(node: Node): boolean {
  if (node.kind === 'call') return !pureFunction.test(globalNameOf(node));
  return node.kind === 'break' || node.kind === 'return' || node.kind === 'genericFor';
}

/** Returns a name such as `math.floor`. Globals and libraries are read-only, so it is reliable. */
function globalNameOf({ callee, method }: Call): string {
  if (method !== undefined) return '';
  if (callee.kind === 'global') return callee.name;
  if (callee.kind !== 'index') return '';
  const { object, key } = callee;
  return object.kind === 'global' && key.kind === 'constant' ? `${object.name}.${key.value}` : '';
}

function descendantsOf(roots: readonly Node[]): readonly Node[] | undefined {
  const nodes = [...roots];
  for (const node of nodes)
    for (const child of childrenOf(node)) if (nodes.push(child) > nodesMax) return undefined;
  return nodes;
}

function childrenOf(node: Node): readonly Node[] {
  switch (node.kind) {
    case 'parentheses':
      return [node.inner];
    case 'unary':
      return [node.operand];
    case 'binary':
      return [node.left, node.right];
    case 'index':
      return [node.object, node.key];
    case 'call':
      return node.args;
    case 'table':
      return node.fields.flatMap(({ key, value }) => (key ? [key, value] : [value]));
    case 'assign':
      return [...node.targets, ...node.values];
    case 'local':
      return node.values;
    case 'do':
      return node.block;
    case 'if':
      return [
        ...node.branches.flatMap(({ condition, block }) => [condition, ...block]),
        ...(node.otherwise ?? []),
      ];
    case 'while':
    case 'repeat':
      return [node.condition, ...node.block];
    case 'numericFor':
      return [...node.values, ...node.block];
    default:
      return [];
  }
}
