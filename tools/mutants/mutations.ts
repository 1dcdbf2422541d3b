/**
 * Mechanical mutations of a module:
 *
 * - `negate`: the condition of an `if`, a loop or a `?:`, or an equality outside such a condition
 * - `drop`: a call or assignment that is a statement, a `throw`, a `break`, a `continue`, or an
 *   early `return`
 * - `bound`: `<` becomes `<=`, `>` becomes `>=`, and the reverse
 */
import { createHash } from 'node:crypto';
import { lineAt, oneLine, type SyntaxNode, visitNodes } from '../search/measuredCode.js';

export interface Mutation {
  /** Unique in the module. It depends only on the mutated code and on the names around it. */
  readonly key: string;
  readonly kind: 'negate' | 'drop' | 'bound';
  readonly start: number;
  readonly end: number;
  readonly line: number;
  readonly code: string;
  readonly replacement: string;
}

const otherBounds: Readonly<Record<string, string>> = {
  '<': '<=',
  '<=': '<',
  '>': '>=',
  '>=': '>',
};

export function mutationsOf(text: string): Mutation[] {
  const mutations: Mutation[] = [];
  const occurrences = new Map<string, number>();
  visitNodes(text, (node, parents) => {
    const { start, end } = node;
    const add = (kind: Mutation['kind'], replacement: string): void => {
      const code = oneLine(text.slice(start, end));
      const names = parents.flatMap(({ id, key }) => (id ?? key)?.name ?? []);
      const place = [kind, code.replaceAll(' ', ''), ...names].join(' ');
      occurrences.set(place, (occurrences.get(place) ?? 0) + 1);
      const key = digestOf(`${place} ${occurrences.get(place)}`).slice(0, 8);
      mutations.push({ key, kind, start, end, line: lineAt(text, start), code, replacement });
    };
    if (isNegatable(node, parents)) add('negate', `!(${text.slice(start, end)})`);
    if (isDroppable(node, parents)) add('drop', ';');
    if (node.type === 'BinaryExpression' && node.operator in otherBounds) {
      const rest = text
        .slice(node.left.end, end)
        .replace(node.operator, otherBounds[node.operator]!);
      add('bound', text.slice(start, node.left.end) + rest);
    }
  });
  return mutations;
}

export function applyMutation(text: string, { start, end, replacement }: Mutation): string {
  return text.slice(0, start) + replacement + text.slice(end);
}

export function digestOf(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}

function isNegatable(node: SyntaxNode, parents: readonly SyntaxNode[]): boolean {
  if (parents[0]?.test === node) return parents[0].type !== 'SwitchCase';
  if (node.operator !== '===' && node.operator !== '!==') return false;
  return !parents.some((parent, n) => parents[n + 1]?.test === parent);
}

function isDroppable(node: SyntaxNode, [parent, grandparent]: readonly SyntaxNode[]): boolean {
  // The compiler adds `_a = Name` after some classes.
  if (node.type === 'ExpressionStatement')
    return node.expression.callee?.type !== 'Super' && node.expression.left?.name !== '_a';
  if (node.type !== 'ReturnStatement')
    return /^(?:Throw|Break|Continue)Statement$/u.test(node.type);
  return parent?.type === 'IfStatement' || grandparent?.type === 'IfStatement';
}
