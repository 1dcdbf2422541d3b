/**
 * Rewrites a function so that it reports its values and conditions to `Unknowns`. A proxy alone
 * cannot see `if (value)` or `value === 1`.
 */
import { isAssigned, keyOf, parse, type Syntax } from './nodeSyntax.js';

/** The variable through which rewritten code reaches its `Unknowns`. */
export const trackerName = '$unknowns';

const valueType = /^(?:Identifier|TemplateLiteral|\w*(?:Member|Call|New|Binary|Unary)Expression)$/u;
const clockOrRandom = /^(?:Math\.random\(\)|(?:Date|performance)\.now\(\)|new Date(?:\(\))?)$/u;
const comparison = /^(?:[=!]==?|[<>]=?)$/u;
/** Matches a test that gives the same result whenever it has the same operands. */
const repeatableTest =
  /^[^(]*(?:\.(?:isArray|isInteger|includes|startsWith|endsWith|test)\([^(]*)?$/u;

const rewritten = new Map<string, string>();
const synchronous = new Map<string, string>();

/** Throws if `source` is not an expression. */
export function instrument(source: string): string {
  if (rewritten.has(source)) return rewritten.get(source)!;
  const characters = source.split('');
  parse(source).traverse({
    enter(path: Syntax) {
      if (path.node.async !== true) return;
      // The error of an async function does not reach its caller, so its body is left out.
      const { start, end, body } = path.node;
      erase(characters, source, 'async', start);
      characters.fill('', body.extra?.parenStart ?? body.start, end);
      characters[end - 1] = `{ return ${trackerName}.call('', []); }`;
      path.skip();
    },
    exit(path: Syntax) {
      if (!path.isExpression() || !canWrap(path)) return;
      const { start, end } = path.node;
      if (comparison.test(path.node.operator)) rewriteComparison(path, characters, source);
      for (const [method, ...args] of reportsOf(path)) {
        characters[start] = ` ${trackerName}.${method}(${trackerName}.uses, (${characters[start]}`;
        characters[end - 1] += `), ${args.join()})`;
      }
      if (path.key !== 'test' || !path.parentPath.isLoop()) return;
      characters[start] =
        ` ${trackerName}.repeat(${trackerName}.tested.length, (${characters[start]}`;
      characters[end - 1] += `), '${rewritten.size} ${start}')`;
    },
  });
  return rewritten.set(source, characters.join('')).get(source)!;
}

/** Turns `a !== b` into `!compare(uses, [a, b], condition, (a, b) => a === b)`. */
function rewriteComparison(path: Syntax, characters: string[], source: string): void {
  const { start, end, left, right, operator } = path.node;
  const between = source.slice(left.end, right.start).replaceAll(/\/\/.*|\/\*[^]*?\*\//gu, '');
  characters.fill('', left.end, right.start)[left.end] = between.replace(operator, ',');
  const call = `${operator.startsWith('!') ? '!' : ''}${trackerName}.compare`;
  const positive = operator.replace('!', '=');
  const text = [path.get('left').getSource(), positive, path.get('right').getSource()].join(' ');
  characters[start] = ` ${call}(${trackerName}.uses, [${characters[start]}`;
  characters[end - 1] += `], ${conditionOf(path, text)}, (a, b) => a ${positive} b)`;
}

/** Returns the quoted name of a condition. A function's repetitions of one test share it. */
function conditionOf(path: Syntax, text: string): string {
  const names = text.match(/(?<![\w$.'"])[\w$]+/gu) ?? [];
  const bindings = names.flatMap((name) => path.scope.getBinding(name) ?? []);
  const isRepeatable =
    (path.isBinaryExpression() || path.node.callee !== undefined) &&
    repeatableTest.test(text) &&
    bindings.length > 0 &&
    bindings.every((it) => it.constant);
  const identity = isRepeatable ? bindings.map((it) => it.identifier.start) : [path.node.start];
  return JSON.stringify([rewritten.size, ...identity, text].join());
}

/** Removes `async` and `await`, so that all of an expression's code runs at once. */
export function withoutAsync(source: string): string {
  if (!source.includes('async')) return source;
  if (synchronous.has(source)) return synchronous.get(source)!;
  const characters = source.split('');
  parse(source).traverse({
    enter({ node }: Syntax) {
      if (node.async === true) erase(characters, source, 'async', node.start);
      if (node.await === true || node.type === 'AwaitExpression')
        erase(characters, source, 'await', node.start);
    },
  });
  return synchronous.set(source, characters.join('')).get(source)!;
}

function erase(characters: string[], source: string, keyword: string, from: number): void {
  const start = source.indexOf(keyword, from);
  characters.fill('', start, start + keyword.length);
}

/** Removes the traces of the rewriting from the message of an error. */
export function withoutTracker(message: string): string {
  return message.replaceAll(/\$unknowns\.\w+/gu, '');
}

/** Whether a call around an expression leaves its meaning unchanged. */
function canWrap(path: Syntax): boolean {
  const { key, node, parent } = path;
  if (/^(?:callee|tag|quasi|label)$/u.test(key) || parent.shorthand === true) return false;
  if (isAssigned(path) || (path.isIdentifier() && !path.isReferencedIdentifier())) return false;
  if (path.find((it: Syntax) => it.key === 'callee' && it.parentPath.isNewExpression()))
    return false;
  if (key !== 'object' || parent.optional === true) return true;
  return node.computed === true
    ? path.isMemberExpression()
    : !/^(?:Optional|Identifier|Member)/u.test(node.type);
}

/** Returns the methods that see an expression, innermost first, with their further arguments. */
function reportsOf(path: Syntax): string[][] {
  const reports: string[][] = [];
  const text = path.getSource().replaceAll(/__vi\w+__\./gu, '');
  const label = JSON.stringify(text.replace(/^\(0, ?([^)]+)\)/u, '$1').replaceAll(/\s+/gu, ' '));
  const [, root] = /^([\w$]+)[\w$.?]*$/u.exec(text) ?? [];
  if (clockOrRandom.test(text)) reports.push(['readSource', text.includes('Date') ? '' : '0.5']);
  else if (valueType.test(path.type)) {
    if (root !== undefined && path.scope.getBinding(root) === undefined)
      reports.push(['readOutside', label.replaceAll('?', '')]);
    reports.push(['derive', label, JSON.stringify(operationOf(path))]);
  }
  const test = testOf(path);
  if (test !== undefined) reports.push(['decide', conditionOf(path, `${text} ${test}`), test]);
  if (path.key === 'discriminant')
    reports.push(['select', conditionOf(path, text), `() => [${casesOf(path.parentPath).join()}]`]);
  if (path.parentPath.isExpressionStatement() && path.getFunctionParent() !== null)
    reports.push(['discard']);
  return reports;
}

/** Returns the name of the function that an expression calls. An index counts as `at`. */
function operationOf({ node }: Syntax): string {
  if (node.computed === true) return 'at';
  const callee = node.callee?.expressions?.at(-1) ?? node.callee;
  if (callee === undefined) return '';
  const holder = callee.object?.name;
  return holder === 'assert' ? holder : (callee.name ?? keyOf({ node: callee }) ?? '');
}

function casesOf(statement: Syntax): string[] {
  return statement
    .get('cases')
    .filter(({ node }: Syntax) => node.test !== null)
    .map((it: Syntax) => it.get('test').getSource());
}

/** If an expression is a condition, returns the source of the test that its value takes. */
function testOf({ key, parent }: Syntax): string | undefined {
  const isLeft = key === 'left';
  if (isLeft && parent.operator === '??') return 'it => it != null';
  const isCondition =
    (key === 'test' && parent.type !== 'SwitchCase') ||
    (isLeft && parent.type === 'LogicalExpression') ||
    (key === 'object' && parent.optional === true) ||
    parent.operator === '!';
  return isCondition ? 'it => !!it' : undefined;
}
