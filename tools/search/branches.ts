/** Finds the branches of a module: the code that may not run although its parent does. */
import { lineAt, oneLine, type SyntaxNode, visitNodes } from './measuredCode.js';

export interface Branch {
  readonly start: number;
  readonly end: number;
  readonly line: number;
  /** The branch's first line, with a `»` where the branch begins. */
  readonly excerpt: string;
}

/** For each type of node, the fields that hold its branches. */
const branchFields: Readonly<Record<string, readonly string[]>> = {
  ArrowFunctionExpression: ['body'],
  CatchClause: ['body'],
  ConditionalExpression: ['consequent', 'alternate'],
  ForInStatement: ['body'],
  ForOfStatement: ['body'],
  ForStatement: ['body'],
  FunctionDeclaration: ['body'],
  FunctionExpression: ['body'],
  IfStatement: ['consequent', 'alternate'],
  LogicalExpression: ['right'],
  WhileStatement: ['body'],
};

/** Returns the branches of a module. Each comes before those that it contains. */
export function branchesOf(text: string): Branch[] {
  const branches: Branch[] = [];
  visitNodes(text, (node, [parent]) => {
    const end = parent && branchEnd(node, parent);
    if (end === undefined) return;
    const { start } = node;
    const before = text.slice(text.lastIndexOf('\n', start) + 1, start);
    const excerpt = oneLine(`${before}»${text.slice(start, Math.min(end, start + 60))}`);
    branches.push({ start, end, line: lineAt(text, start), excerpt });
  });
  return branches;
}

/** Returns the end of the branch that begins with `node`, if one does. */
function branchEnd(node: SyntaxNode, parent: SyntaxNode): number | undefined {
  if (branchFields[parent.type]?.some((field) => parent[field] === node)) return node.end;
  if (parent.type === 'SwitchCase' && parent.consequent[0] === node) return parent.end;
  if (parent.type !== 'BlockStatement') return undefined;
  // The rest of a block is the `else` of an early exit.
  const previous: SyntaxNode | undefined = parent.body[parent.body.indexOf(node) - 1];
  return previous?.type === 'IfStatement' && exits(previous.consequent) ? parent.end : undefined;
}

function exits(node: SyntaxNode | undefined): boolean {
  if (node?.type === 'BlockStatement') return exits(node.body.at(-1));
  return /^(?:Return|Throw|Break|Continue)Statement$/u.test(node?.type ?? '');
}
