/**
 * Escape analysis of a function's source: what does it do with the parts of its arguments, and of
 * its free variables?
 *
 * The analysis follows property names, destructuring and declarations. It knows a few forms that
 * only read a value; in any other form the value escapes. It ignores scopes, so a shadowed name
 * can only add uses.
 */
import { isActor } from './childActors.js';

/** In a path, stands for each item of an array. */
export const eachItem = '*';

/** A path starts with a free variable or an argument's position, as in `['0', 'context']`. */
type Path = readonly string[];

export interface ArgumentUse {
  readonly path: Path;
  /**
   * With `copy`, only the value's members escape. With `call`, the method `name` is called. With
   * `write`, the member `name` is assigned.
   */
  readonly kind: 'read' | 'escape' | 'copy' | 'call' | 'write';
  readonly name?: string;
  /** Whether the use is a mere read of such a value, whatever its `kind`. */
  readonly isReadOf?: ((value: object) => boolean) | undefined;
  /** If the value escapes as a whole argument of a free function: that function, and where. */
  readonly callee?: { readonly path: Path; readonly position: number } | undefined;
}

interface Token {
  readonly text: string;
  /** The position of the enclosing bracket, or -1. */
  readonly parent: number;
  /** For a bracket, the position of its counterpart. */
  partner?: number;
}

const namePattern = /^[\p{ID_Start}_$]/u;
const codeToken = new RegExp(
  [
    /\s+|\/\/.*|\/\*[^]*?\*\//u,
    /'(?:\\[^]|[^'\\\n])*'|"(?:\\[^]|[^"\\\n])*"/u,
    /(?<=(?:[(,=:[!&|?;>]|\breturn)\s*)\/(?:\\.|\[(?:\\.|[^\]\\\n])*\]|[^/\\[\n])+\//u,
    /[\p{ID_Continue}$]+|\.\.\.|\?\.|=>|[=!]==?|\+\+|--/u,
    /(?:\*\*|<<|>>>?|&&|\|\||\?\?|[-+*/%&|^<>])=?|[^]/u,
  ]
    .map(({ source }) => source)
    .join('|'),
  'uy',
);
/** Matches a template's text, up to its end or its next expression. */
const templateText = /(?:\\[^]|[^\\])*?(?:`|\$\{|$)/uy;
const assignment = /^(?:\+\+|--|(?:\*\*|<<|>>>?|&&|\|\||\?\?|[-+*/%&|^])?=)$/u;
const readingCall =
  /(?:^| )(?:console \. \w+|JSON \. stringify|Object \. keys|structuredClone|String|if)$/u;
const readsState = /^getSnapshot \( \) \. (?:(?:value|status)\b(?! \()|(?:matches|hasTag) \()/u;
const keywords = new Set(
  `async await break case catch class const continue default delete do else extends false finally
  for function if in instanceof let new null of return super switch throw true try typeof undefined
  var void while yield`.split(/\s+/u),
);
/** The longest chain of declarations that is followed. */
const aliasesMax = 3;

function tokensOf(source: string): Token[] {
  const tokens: Token[] = [];
  const open: number[] = [];
  let offset = 0;
  const take = (pattern: RegExp): string => {
    pattern.lastIndex = offset;
    const text = pattern.exec(source)?.[0] ?? '';
    offset += text.length;
    return text;
  };
  const add = (text: string): void => {
    const partner = /^[)\]}]$/u.test(text) ? open.pop() : undefined;
    const token: Token = { text, parent: open.at(-1) ?? -1 };
    if (partner !== undefined) [token.partner, tokens[partner]!.partner] = [partner, tokens.length];
    if (/^(?:[([{]|\$\{)$/u.test(text)) open.push(tokens.length);
    tokens.push(token);
  };
  while (offset < source.length) {
    const text = take(codeToken);
    const isTemplate = text === '`' || (text === '}' && tokens[open.at(-1) ?? -1]?.text === '${');
    if (!/^(?:\s|\/[/*])/u.test(text)) add(text === '?.' ? '.' : text);
    if (isTemplate && take(templateText).endsWith('${')) add('${');
  }
  return tokens;
}

class Analysis {
  readonly uses: ArgumentUse[] = [];
  readonly #tokens: readonly Token[];
  readonly #bindings: { name: string; path: Path; depth: number }[] = [];
  /** The positions of the names that declare a binding. */
  readonly #declarations = new Set<number>();
  /** The positions between which each local name is visible. */
  readonly #locals: { name: string; from: number; to: number }[] = [];

  constructor(source: string, subject: 'arguments' | 'free variables') {
    this.#tokens = tokensOf(source);
    for (const at of this.#tokens.keys()) this.#declareLocals(at);
    if (subject === 'arguments') this.#bindArguments(source);
    else for (const at of this.#tokens.keys()) if (this.#isFree(at)) this.#addFreeUse(at);
    for (const { name, path, depth } of this.#bindings)
      for (const at of this.#tokens.keys())
        if (this.#text(at) === name && this.#isVariable(at)) this.#addUse(at, path, depth);
  }

  /** Notes the names of a declaration or parameter list, if one starts at a position. */
  #declareLocals(from: number): void {
    const { text, parent, partner: last = from } = this.#tokens[from]!;
    const [before, after] = [this.#text(from - 1), this.#text(last + 1)];
    const startsBody =
      text === '(' && after === '{' && !/^(?:if|for|while|switch|await)$/u.test(before);
    if (!startsBody && after !== '=>' && before !== 'function' && !this.#isDeclarator(from)) return;
    const block = this.#text(parent - 1) === 'for' ? this.#tokens[parent]!.parent : parent;
    const to = this.#tokens[block]?.partner ?? this.#tokens.length;
    for (let at = from; at <= last; at++)
      if (at === from || (!/^[=.]$/u.test(this.#text(at - 1)) && this.#text(at + 1) !== ':'))
        this.#locals.push({ name: this.#text(at), from, to });
  }

  #isDeclarator(at: number): boolean {
    const { parent } = this.#tokens[at]!;
    const start =
      this.#text(at - 1) === ','
        ? this.#tokens
            .slice(parent + 1, at)
            .findLast((it) => it.parent === parent && /^(?:;|const|let|var)$/u.test(it.text))
        : this.#tokens[at - 1];
    return /^(?:const|let|var)$/u.test(start?.text ?? '');
  }

  #isFree(at: number): boolean {
    const text = this.#text(at);
    const isMethodName = at === 0 && this.#text(1) === '(';
    if (!namePattern.test(text) || keywords.has(text) || isMethodName) return false;
    return (
      this.#isVariable(at) &&
      !this.#locals.some(({ name, from, to }) => name === text && from <= at && at <= to)
    );
  }

  #addFreeUse(at: number): void {
    const name = this.#text(at);
    if (!/^[.[]$/u.test(this.#text(at + 1)) && this.#isAssigned(at, at + 1))
      this.uses.push({ path: [], kind: 'write', name });
    else this.#addUse(at, [name], 0);
  }

  #calleeOf(start: number, end: number): ArgumentUse['callee'] {
    const { parent } = this.#tokens[start]!;
    const around = this.#text(parent) + this.#text(start - 1) + this.#text(end);
    if (!/^\([(,][,)]$/u.test(around)) return undefined;
    // Compilers call an import as `(0, module.name)(…)`.
    const isWrapped = this.#text(parent - 1) === ')';
    let at = parent - (isWrapped ? 2 : 1);
    const path = [this.#text(at)];
    for (; this.#text(at - 1) === '.'; at -= 2) path.unshift(this.#text(at - 2));
    if (isWrapped && [3, 2, 1].map((n) => this.#text(at - n)).join('') !== '(0,') return undefined;
    const earlier = this.#tokens.slice(parent, start).filter((it) => it.parent === parent);
    if (!this.#isFree(at) || earlier.some(({ text }) => text === '...')) return undefined;
    return { path, position: earlier.filter(({ text }) => text === ',').length };
  }

  #bindArguments(source: string): void {
    const start = this.#tokens.findIndex(({ text }) => text === '(' || text === '=>');
    if (start < 0 || source.includes('[native code]')) this.uses.push({ path: [], kind: 'escape' });
    else if (this.#text(start) === '=>') this.#bind(start - 1, ['0'], 0);
    else this.#bind(start, [], 0);
    this.#bindings.push({ name: 'arguments', path: [], depth: 0 });
    // A function that `enqueueActions` creates has these names from the enclosing function.
    for (const name of ['context', 'self', 'system'])
      if (!this.#bindings.some((binding) => binding.name === name))
        this.#bindings.push({ name, path: ['0', name], depth: 0 });
  }

  #text(at: number): string {
    return this.#tokens[at]?.text ?? '';
  }

  #isVariable(at: number): boolean {
    const isKey = /^[{,]$/u.test(this.#text(at - 1)) && this.#text(at + 1) === ':';
    return !isKey && this.#text(at - 1) !== '.' && !this.#declarations.has(at);
  }

  /** Binds the name, destructuring pattern or parameter list that starts at a position. */
  #bind(start: number, path: Path, depth: number): void {
    const { text, partner } = this.#tokens[start]!;
    if (partner === undefined) {
      this.#declarations.add(start);
      this.#bindings.push({ name: text, path, depth });
      return;
    }
    const items = [...this.#tokens.keys()].filter(
      (at) =>
        this.#tokens[at]!.parent === start && (at === start + 1 || this.#text(at - 1) === ','),
    );
    for (const [index, at] of items.entries()) {
      const key = this.#text(at);
      if (text === '(' && key !== '...') this.#bind(at, [String(index)], depth);
      else if (text === '{' && namePattern.test(key))
        this.#bind(this.#text(at + 1) === ':' ? at + 2 : at, [...path, key], depth);
      else this.uses.push({ path, kind: 'copy' });
    }
  }

  #addUse(start: number, root: Path, depth: number): void {
    const path = [...root];
    let end = start + 1;
    for (; this.#text(end) === '.' && namePattern.test(this.#text(end + 1)); end += 2)
      path.push(this.#text(end + 1));
    const isMember = path.length > root.length;
    const [before, after] = [this.#text(start - 1), this.#text(end)];
    const holder = path.slice(0, -1);
    const endsValue = /^[,;)\]}]$/u.test(after);
    const pattern = this.#tokens[start - 2]?.partner ?? start - 2;
    const isDeclared = before === '=' && /^(?:const|let|var)$/u.test(this.#text(pattern - 1));
    if (isMember && this.#isAssigned(start, end))
      this.uses.push({ path: holder, kind: 'write', name: path.at(-1)! });
    else if (isMember && this.#text(after === '.' ? end + 1 : end) === '(')
      this.uses.push({
        path: holder,
        kind: 'call',
        name: path.at(-1)!,
        isReadOf: this.#followCall(end, holder, depth),
      });
    else if (before === 'of' && after === ')' && this.#isDeclarator(pattern))
      this.uses.push({ path, kind: 'escape', isReadOf: this.#bindItems(pattern, path, depth) });
    else if (isDeclared && endsValue && depth < aliasesMax) this.#bind(pattern, path, depth + 1);
    else if (before === '...' && endsValue) this.uses.push({ path, kind: 'copy' });
    else if (this.#isOnlyRead(start, end)) this.uses.push({ path, kind: 'read' });
    else if (after === '[' && /^[,;)}]?$/u.test(this.#text(this.#tokens[end]!.partner! + 1)))
      this.uses.push({ path, kind: this.#isAssigned(start, end) ? 'escape' : 'copy' });
    else this.uses.push({ path, kind: 'escape', callee: this.#calleeOf(start, end) });
  }

  /** Follows a method's call from its bracket. Returns the receivers that it only reads. */
  #followCall(open: number, receiver: Path, depth: number): ArgumentUse['isReadOf'] {
    const textFrom = (at: number) =>
      this.#tokens
        .slice(at, at + 6)
        .map(({ text }) => text)
        .join(' ');
    if (readsState.test(textFrom(open - 1))) return isActor;
    if (!/^(?:forEach|map|flatMap|some|every) \(/u.test(textFrom(open - 1))) return undefined;
    const item = open + (this.#text(open + 1) === '(' ? 2 : 1);
    const rest = textFrom((this.#tokens[item]?.partner ?? item) + 1);
    // A third parameter would be the array itself.
    return /^(?:(?:, \w+ )?\) )?=>/u.test(rest)
      ? this.#bindItems(item, receiver, depth)
      : undefined;
  }

  #bindItems(pattern: number, array: Path, depth: number): ArgumentUse['isReadOf'] {
    if (depth >= aliasesMax) return undefined;
    this.#bind(pattern, [...array, eachItem], depth + 1);
    return Array.isArray;
  }

  #isAssigned(start: number, end: number): boolean {
    if (assignment.test(this.#text(end)) || /^(?:\+\+|--|delete)$/u.test(this.#text(start - 1)))
      return true;
    // The target may stand in brackets, as in `[context.a, context.b] = pair`.
    for (let at = this.#tokens[start]!.parent; at >= 0; at = this.#tokens[at]!.parent) {
      const isIndex = this.#text(at) === '[' && namePattern.test(this.#text(at - 1));
      if (!isIndex && assignment.test(this.#text(this.#tokens[at]!.partner! + 1))) return true;
    }
    return false;
  }

  #isOnlyRead(start: number, end: number): boolean {
    const [before, after] = [this.#text(start - 1), this.#text(end)];
    if (/^[.[(`]$/u.test(after)) return false;
    if (/^(?:[=!]==?|!|typeof)$/u.test(before) || /^(?:[=!]==?|&&|\?)$/u.test(after)) return true;
    if (!/^(?:[(,:[]|\$?\{)$/u.test(before) || !/^[,)\]}]$/u.test(after)) return false;
    let { parent } = this.#tokens[start]!;
    // An object or array literal passes the value on to the call around it.
    while (/^[(,:][[{]$/u.test(this.#text(parent - 1) + this.#text(parent)))
      parent = this.#tokens[parent]!.parent;
    const callee = [3, 2, 1].map((distance) => this.#text(parent - distance)).join(' ');
    return this.#text(parent) === '${' || (this.#text(parent) === '(' && readingCall.test(callee));
  }
}

export function isNative(code: object): boolean {
  return /\{\s*\[native code\]\s*\}$/u.test(Function.prototype.toString.call(code));
}

/** Whether a function's own source has a `throw` statement. */
export function hasThrow(code: unknown): boolean {
  const tokens = typeof code === 'function' ? tokensOf(Function.prototype.toString.call(code)) : [];
  return tokens.some(
    ({ text }, at) =>
      text === 'throw' && tokens[at - 1]?.text !== '.' && tokens[at + 1]?.text !== ':',
  );
}

/** Returns each use of a variable that a function does not declare, including `this`. */
export function freeUsesOf(code: object): readonly ArgumentUse[] {
  return new Analysis(Function.prototype.toString.call(code), 'free variables').uses;
}

const usesByFunction = new WeakMap<object, readonly ArgumentUse[]>();

/** Returns each use of a function's arguments. */
export function argumentUsesOf(code: object): readonly ArgumentUse[] {
  if (!usesByFunction.has(code)) {
    const isLogger = Object.values(console).includes(code);
    const source = Function.prototype.toString.call(code);
    usesByFunction.set(code, isLogger ? [] : new Analysis(source, 'arguments').uses);
  }
  return usesByFunction.get(code)!;
}
