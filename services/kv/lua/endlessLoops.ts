/**
 * Recognizes loops that have no exit, such as `while true do end`, or a loop whose counter is never
 * incremented. They get a much lower limit than other code, which may need a billion steps for what
 * Redis does in a second.
 *
 * Such a loop calls only pure library functions, and assigns nothing that its condition reads, or
 * the conditions around its `break` and `return`. Once it has begun a second turn, only a
 * runtime error or a metamethod could end it. The answer decides results, so changing it needs a
 * new feature level. `repeatedState.ts` finds other endless scripts while they run.
 */
import type {
  Block,
  Call,
  ConditionLoop,
  Expression,
  ForLoop,
  Statement,
  Variable,
} from './syntax.js';

type Node = Expression | Statement;

/** A longer loop is not examined, so that compiling nested loops takes linear time. */
const nodesMax = 200;

const pureFunction =
  /^(?:to(?:string|number)|type|bit\.\w+|math\.(?!random)\w+|string\.(?!gsub)\w+)$/u;

/** A `for` loop with more turns than this cannot reach its end within any limit of steps. */
export const reachableTurnsMax = 10_000_000_000;

/** For a numeric `for`, returns whether only its counter can end it. */
export function hasNoExit(loop: ConditionLoop | ForLoop): boolean {
  const own = 'condition' in loop ? [loop.condition] : [];
  const nodes = descendantsOf([...own, ...loop.block]);
  if (nodes === undefined || nodes.some(hasUnknownEffect)) return false;
  const assigned = new Set<Variable>('variables' in loop ? loop.variables : []);
  const initialValues = new Map<Variable, readonly Expression[]>();
  let changesTables = false;
  for (const node of nodes) {
    if (node.kind === 'local')
      for (const variable of node.variables) initialValues.set(variable, node.values);
    if (node.kind === 'numericFor') assigned.add(node.variables[0]!);
    for (const target of node.kind === 'assign' ? node.targets : []) {
      if (target.kind === 'variable') assigned.add(target.variable);
      else changesTables = true;
    }
  }
  const inputs = new Set<Node>([...own, ...(exitConditions(loop.block) ?? [])]);
  for (const node of inputs) {
    if (node.kind === 'variable' ? assigned.has(node.variable) : changesTables && readsTable(node))
      return false;
    // Each turn creates another object.
    if (node.kind === 'table' || node.kind === 'function') return false;
    const sources = node.kind === 'variable' ? initialValues.get(node.variable) : childrenOf(node);
    for (const source of sources ?? []) inputs.add(source);
  }
  return true;
}

/**
 * Returns the expressions that decide whether a block takes an exit, or undefined if it has none.
 * The `break` of an inner loop counts too, because it can skip a `return`.
 */
function exitConditions(block: Block): Expression[] | undefined {
  const found = block.map((node): Expression[] | undefined => {
    if (node.kind === 'break' || node.kind === 'return') return [];
    const isIf = node.kind === 'if';
    if (!isIf && !('block' in node)) return undefined;
    const inner = exitConditions(
      isIf
        ? [...node.branches.flatMap((branch) => branch.block), ...(node.otherwise ?? [])]
        : node.block,
    );
    if (inner === undefined || node.kind === 'do') return inner;
    if (isIf) return [...inner, ...node.branches.map(({ condition }) => condition)];
    return [...inner, ...('condition' in node ? [node.condition] : node.values)];
  });
  return found.some(Boolean) ? found.flatMap((conditions) => conditions ?? []) : undefined;
}

const readsTable = (node: Node): boolean =>
  node.kind === 'index' || (node.kind === 'unary' && node.operator === '#');

function hasUnknownEffect(node: Node): boolean {
  if (node.kind === 'call') return !pureFunction.test(globalNameOf(node));
  return node.kind === 'genericFor';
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
