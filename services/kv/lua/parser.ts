/** A recursive-descent parser for Lua 5.1, with the same error messages as the original. */
import { Lexer, type Token } from './lexer.js';
import {
  type Assignment,
  asAppend,
  type BinaryOperator,
  type Block,
  type Expression,
  type FunctionBody,
  type Statement,
  type TableConstructor,
  type Target,
  type Variable,
} from './syntax.js';

const nestingMax = 200;
const localsMax = 200;
const unaryPriority = 8;
/** The left and right binding power of each binary operator. */
const priorities = new Map<string, readonly [number, number]>([
  ['or', [1, 1]],
  ['and', [2, 2]],
  ...['<', '>', '<=', '>=', '~=', '=='].map((name) => [name, [3, 3]] as const),
  ['..', [5, 4]],
  ...['+', '-'].map((name) => [name, [6, 6]] as const),
  ...['*', '/', '%'].map((name) => [name, [7, 7]] as const),
  ['^', [10, 9]],
]);
const blockEnds = new Set(['else', 'elseif', 'end', 'until', '<eof>']);

/** The parser's state for one Lua function. */
interface Scope {
  readonly line: number;
  /** The index of this function's first variable in the parser's list of variables in scope. */
  readonly firstVariable: number;
  slotCount: number;
  loopDepth: number;
  isVararg: boolean;
  usesVarargs: boolean;
}

/** Parses a chunk as the body of a vararg function. Throws `LuaSyntaxError`. */
export function parse(source: string, chunk: string): FunctionBody {
  return new Parser(new Lexer(source, chunk)).chunk();
}

class Parser {
  #token: Token;
  #lookahead: Token | undefined;
  /** The line of the last consumed token. */
  #line = 1;
  #nesting = 0;
  #scope = newScope(0, 0);
  /** The visible variables of all enclosing functions, innermost last. */
  readonly #visibleVariables: Variable[] = [];
  /** For each name, the indexes of its declarations in `#visibleVariables`. */
  readonly #offsetsByName = new Map<string, number[]>();

  constructor(private readonly lexer: Lexer) {
    this.#token = lexer.next();
  }

  chunk(): FunctionBody {
    this.#scope.isVararg = true;
    const block = this.#statements();
    this.#expect('<eof>');
    const { slotCount } = this.#scope;
    return { parameters: [], isVararg: true, arg: undefined, slotCount, block };
  }

  #fail(message: string): never {
    return this.lexer.fail(message, this.#token.text);
  }

  #advance(): Token {
    const token = this.#token;
    this.#line = token.line;
    this.#token = this.#lookahead ?? this.lexer.next();
    this.#lookahead = undefined;
    return token;
  }

  #isAt(kind: string): boolean {
    return this.#token.kind === kind;
  }

  #accept(kind: string): boolean {
    if (!this.#isAt(kind)) return false;
    this.#advance();
    return true;
  }

  #expect(kind: string): Token {
    if (!this.#isAt(kind)) this.#fail(`'${kind}' expected`);
    return this.#advance();
  }

  #expectClosing(kind: string, opening: string, line: number): void {
    if (!this.#isAt(kind) && line !== this.#token.line) {
      this.#fail(`'${kind}' expected (to close '${opening}' at line ${line})`);
    }
    this.#expect(kind);
  }

  #name(): string {
    return this.#expect('<name>').text;
  }

  #enterLevel(): void {
    if (++this.#nesting >= nestingMax) this.lexer.fail('chunk has too many syntax levels');
  }

  #declare(name: string): Variable {
    const scope = this.#scope;
    const slot = this.#visibleVariables.length - scope.firstVariable;
    if (slot >= localsMax) {
      const owner = scope.line === 0 ? 'main function' : `function at line ${scope.line}`;
      this.lexer.fail(`${owner} has more than ${localsMax} local variables`);
    }
    scope.slotCount = Math.max(scope.slotCount, slot + 1);
    const offsets = this.#offsetsByName.get(name) ?? [];
    this.#offsetsByName.set(name, offsets);
    offsets.push(this.#visibleVariables.length);
    const variable = { name, slot, isCaptured: false, isAppendedTo: false };
    this.#visibleVariables.push(variable);
    return variable;
  }

  /** Removes all but the first `count` variables from scope. */
  #truncateScope(count: number): void {
    while (this.#visibleVariables.length > count)
      this.#offsetsByName.get(this.#visibleVariables.pop()!.name)!.pop();
  }

  #resolve(name: string): Target {
    const offset = this.#offsetsByName.get(name)?.at(-1);
    if (offset === undefined) return { kind: 'global', name, line: this.#line };
    const variable = this.#visibleVariables[offset]!;
    if (offset < this.#scope.firstVariable) variable.isCaptured = true;
    return { kind: 'variable', variable, line: this.#line };
  }

  #block(): Block {
    const count = this.#visibleVariables.length;
    const block = this.#statements();
    this.#truncateScope(count);
    return block;
  }

  #statements(): Block {
    const block: Statement[] = [];
    this.#enterLevel();
    for (let isLast = false; !isLast && !blockEnds.has(this.#token.kind); this.#accept(';')) {
      isLast = this.#isAt('return') || this.#isAt('break');
      this.#statement(block);
    }
    this.#nesting--;
    return block;
  }

  #statement(block: Statement[]): void {
    const { kind, line } = this.#token;
    if (kind !== 'local') return void block.push(this.#otherStatement(kind, line));
    this.#advance();
    if (this.#accept('function')) {
      const name = this.#name();
      block.push({ kind, variables: [this.#declare(name)], values: [], line });
      const targets = [this.#resolve(name)];
      block.push({ kind: 'assign', targets, values: [this.#function(this.#token.line)], line });
      return;
    }
    const names = this.#names(this.#name());
    const values = this.#accept('=') ? this.#expressions() : [];
    block.push({ kind, variables: names.map((name) => this.#declare(name)), values, line });
  }

  #otherStatement(kind: string, line: number): Statement {
    switch (kind) {
      case 'if':
        return this.#if(line);
      case 'while': {
        this.#advance();
        const condition = this.#expression();
        return { kind, condition, block: this.#loopBody(kind, line), line };
      }
      case 'do': {
        this.#advance();
        const block = this.#block();
        this.#expectClosing('end', kind, line);
        return { kind, block, line };
      }
      case 'for':
        return this.#for(line);
      case 'repeat':
        return this.#repeat(line);
      case 'function':
        return this.#functionStatement(line);
      case 'return': {
        this.#advance();
        const isEmpty = blockEnds.has(this.#token.kind) || this.#isAt(';');
        return { kind, values: isEmpty ? [] : this.#expressions(), line };
      }
      case 'break':
        this.#advance();
        if (this.#scope.loopDepth === 0) this.#fail('no loop to break');
        return { kind, line };
      default:
        return this.#callOrAssignment();
    }
  }

  #names(first: string): string[] {
    const names = [first];
    while (this.#accept(',')) names.push(this.#name());
    return names;
  }

  #if(line: number): Statement {
    const branches = [];
    do {
      this.#advance();
      const condition = this.#expression();
      this.#expect('then');
      branches.push({ condition, block: this.#block() });
    } while (this.#isAt('elseif'));
    const otherwise = this.#accept('else') ? this.#block() : undefined;
    this.#expectClosing('end', 'if', line);
    return { kind: 'if', branches, otherwise, line };
  }

  #loopBody(opening: string, line: number): Block {
    this.#expect('do');
    this.#scope.loopDepth++;
    const block = this.#block();
    this.#scope.loopDepth--;
    this.#expectClosing('end', opening, line);
    return block;
  }

  #for(line: number): Statement {
    this.#advance();
    const first = this.#name();
    const isNumeric = this.#accept('=');
    if (!isNumeric && !this.#isAt(',') && !this.#isAt('in')) this.#fail("'=' or 'in' expected");
    const names = isNumeric ? [first] : this.#names(first);
    const values = isNumeric ? [this.#expression()] : [];
    this.#expect(isNumeric ? ',' : 'in');
    do values.push(this.#expression());
    while ((!isNumeric || values.length < 3) && this.#accept(','));
    const count = this.#visibleVariables.length;
    const variables = names.map((name) => this.#declare(name));
    const block = this.#loopBody('for', line);
    this.#truncateScope(count);
    return { kind: isNumeric ? 'numericFor' : 'genericFor', variables, values, block, line };
  }

  #repeat(line: number): Statement {
    this.#advance();
    const count = this.#visibleVariables.length;
    this.#scope.loopDepth++;
    const block = this.#statements();
    this.#scope.loopDepth--;
    this.#expectClosing('until', 'repeat', line);
    const condition = this.#expression();
    this.#truncateScope(count);
    return { kind: 'repeat', condition, block, line };
  }

  #functionStatement(line: number): Statement {
    this.#advance();
    let target = this.#resolve(this.#name());
    while (this.#accept('.')) target = this.#field(target);
    const isMethod = this.#accept(':');
    if (isMethod) target = this.#field(target);
    return { kind: 'assign', targets: [target], values: [this.#function(line, isMethod)], line };
  }

  #callOrAssignment(): Statement {
    const first = this.#suffixedExpression();
    if (first.kind === 'call') return first;
    const targets = [this.#asTarget(first)];
    while (this.#accept(',')) targets.push(this.#asTarget(this.#suffixedExpression()));
    this.#expect('=');
    const values = this.#expressions();
    const assignment: Assignment = { kind: 'assign', targets, values, line: this.#line };
    const appendedVariable = asAppend(assignment)?.[0];
    if (appendedVariable !== undefined) appendedVariable.isAppendedTo = true;
    return assignment;
  }

  #asTarget(node: Expression): Target {
    if (node.kind === 'variable' || node.kind === 'global' || node.kind === 'index') return node;
    return this.#fail('syntax error');
  }

  #function(line: number, isMethod = false): Expression {
    const outer = this.#scope;
    const scope = (this.#scope = newScope(line, this.#visibleVariables.length));
    const parameters = isMethod ? [this.#declare('self')] : [];
    this.#expect('(');
    if (!this.#isAt(')')) {
      do {
        if (this.#accept('...')) scope.isVararg = true;
        else if (this.#isAt('<name>')) parameters.push(this.#declare(this.#name()));
        else this.#fail("<name> or '...' expected");
      } while (!scope.isVararg && this.#accept(','));
    }
    const variable = scope.isVararg ? this.#declare('arg') : undefined;
    this.#expect(')');
    const block = this.#statements();
    this.#expectClosing('end', 'function', line);
    this.#truncateScope(scope.firstVariable);
    this.#scope = outer;
    const { isVararg, slotCount } = scope;
    const arg = variable && { variable, isTable: !scope.usesVarargs };
    return { kind: 'function', body: { parameters, isVararg, arg, slotCount, block }, line };
  }

  #expressions(): Expression[] {
    const list = [this.#expression()];
    while (this.#accept(',')) list.push(this.#expression());
    return list;
  }

  /** Parses an expression whose binary operators bind more tightly than `limit`. */
  #expression(limit = 0): Expression {
    this.#enterLevel();
    const { kind } = this.#token;
    let left: Expression;
    if (kind === '-' || kind === 'not' || kind === '#') {
      this.#advance();
      const operand = this.#expression(unaryPriority);
      left = { kind: 'unary', operator: kind, operand, line: this.#line };
    } else {
      left = this.#simpleExpression();
    }
    for (;;) {
      const priority = priorities.get(this.#token.kind);
      if (priority === undefined || priority[0] <= limit) break;
      const operator = this.#advance().kind as BinaryOperator;
      const right = this.#expression(priority[1]);
      left = { kind: 'binary', operator, left, right, line: this.#line };
    }
    this.#nesting--;
    return left;
  }

  #simpleExpression(): Expression {
    const { kind, line } = this.#token;
    switch (kind) {
      case '<number>':
      case '<string>':
        return { kind: 'constant', value: this.#advance().value, line };
      case 'nil':
      case 'true':
      case 'false':
        this.#advance();
        return { kind: 'constant', value: kind === 'nil' ? undefined : kind === 'true', line };
      case '...':
        if (!this.#scope.isVararg) this.#fail("cannot use '...' outside a vararg function");
        this.#scope.usesVarargs = true;
        this.#advance();
        return { kind: 'varargs', line };
      case '{':
        return this.#table();
      case 'function':
        this.#advance();
        return this.#function(this.#token.line);
      default:
        return this.#suffixedExpression();
    }
  }

  #primaryExpression(): Expression {
    const { line } = this.#token;
    if (this.#isAt('<name>')) return this.#resolve(this.#name());
    if (!this.#accept('(')) this.#fail('unexpected symbol');
    const inner = this.#expression();
    this.#expectClosing(')', '(', line);
    return { kind: 'parentheses', inner, line };
  }

  #suffixedExpression(): Expression {
    for (let node = this.#primaryExpression(); ;) {
      if (this.#accept('.')) {
        node = this.#field(node);
      } else if (this.#accept('[')) {
        const key = this.#expression();
        this.#expect(']');
        node = { kind: 'index', object: node, key, line: this.#line };
      } else if (this.#isAt(':') || this.#isAt('(') || this.#isAt('{') || this.#isAt('<string>')) {
        const method = this.#accept(':') ? this.#name() : undefined;
        const { line } = this.#token;
        node = { kind: 'call', callee: node, method, args: this.#arguments(), line };
      } else {
        return node;
      }
    }
  }

  #field(object: Expression): Target {
    const key = this.#nameAsString();
    return { kind: 'index', object, key, line: key.line };
  }

  #nameAsString(): Expression {
    return { kind: 'constant', value: this.#name(), line: this.#line };
  }

  #arguments(): Expression[] {
    if (this.#isAt('{') || this.#isAt('<string>')) return [this.#simpleExpression()];
    if (!this.#isAt('(')) this.#fail('function arguments expected');
    const { line } = this.#token;
    if (line !== this.#line) this.#fail('ambiguous syntax (function call x new statement)');
    this.#advance();
    const args = this.#isAt(')') ? [] : this.#expressions();
    this.#expectClosing(')', '(', line);
    return args;
  }

  #table(): Expression {
    const { line } = this.#advance();
    const fields: TableConstructor['fields'][number][] = [];
    while (!this.#isAt('}')) {
      let key: Expression | undefined;
      if (this.#accept('[')) {
        key = this.#expression();
        this.#expect(']');
      } else if (this.#isAt('<name>') && (this.#lookahead = this.lexer.next()).kind === '=') {
        key = this.#nameAsString();
      }
      if (key !== undefined) this.#expect('=');
      fields.push({ key, value: this.#expression() });
      if (!this.#accept(',') && !this.#accept(';')) break;
    }
    this.#expectClosing('}', '{', line);
    return { kind: 'table', fields, line };
  }
}

function newScope(line: number, firstVariable: number): Scope {
  return { line, firstVariable, slotCount: 0, loopDepth: 0, isVararg: false, usesVarargs: false };
}
