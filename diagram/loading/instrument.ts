/**
 * A Babel plugin that prepares an application's module for the search for machines. It
 *
 * - removes the imports, which the runner supplies on first use;
 * - guards each top-level statement, so that one failure does not stop the rest;
 * - routes operators and branches through {@link Hooks}, so that a placeholder is never mistaken
 *   for `true`;
 * - records the lines of object literals;
 * - reports the result of each call of `createMachine`, and adds a function that evaluates the call
 *   alone, with the statements that it needs (a program slice).
 *
 * Functions that XState would call later stay unchanged, because diagrams show their source.
 * Every other function carries its original source, which `diagram/functionSource.ts` reads.
 */
import { parameterReason } from './placeholder.js';

/** The functions that instrumented code calls, through the variable {@link hooksName}. */
export interface Hooks {
  /** Remembers a value as `last`, and returns whether it is a placeholder. */
  isUnknown(value: unknown): boolean;
  readonly last: unknown;
  /** Applies an operator. The result is a placeholder named `text` if an operand is one. */
  operate(
    text: string,
    operator: (a: unknown, b: unknown) => unknown,
    operands: unknown[],
  ): unknown;
  /** Returns the condition of a statement, or false if it is unknown. */
  test(value: unknown, line: number, isStructural: boolean): unknown;
  /** Returns the result of `run`, or a placeholder named `name` if it throws. */
  attempt(run: () => unknown, name: string, line: number, isStructural: boolean): unknown;
  unknown(name: string, reason: string): unknown;
  /** Returns the `this` of a slice. `classes` names the class of the object in each field. */
  self(classes: Readonly<Record<string, string>>): unknown;
  /** Returns a computed key of `after`, or its source text if the value is unknown. */
  delay(value: unknown, text: string): unknown;
  /** Records the line of an object literal and of its keys, given as JSON. Returns the object. */
  literal(value: object, place: string): object;
  runsActors(): boolean;
  created(site: number, value: unknown): unknown;
  slices(slices: readonly (() => Promise<void>)[]): void;
}

export const hooksName = '$raftchart';

/** A name that a module imports or re-exports. `imported` is `*` for a namespace. */
export interface Link {
  readonly source: string;
  readonly imported: string;
}

/** A call of `createMachine`, or of a factory. */
export interface Site {
  /** The name of the variable or function around the call. */
  readonly name: string | undefined;
  readonly line: number;
  /** The field that gets the machine, and the names by which its class is declared or exported. */
  readonly field: { readonly name: string; readonly owners: readonly string[] } | undefined;
}

/** What the plugin has found in a module. */
export class ModuleFacts {
  readonly sources = new Set<string>();
  readonly imports = new Map<string, Link>();
  readonly reexports = new Map<string, Link>();
  readonly sites: Site[] = [];
  /** The names of the factories whose calls are sites too. */
  readonly factories: readonly string[];

  constructor(factories: readonly string[]) {
    this.factories = factories;
  }
}

/** A node of Babel's syntax tree, with the fields that this file reads. */
interface Node {
  type: string;
  readonly start?: number;
  readonly end?: number;
  readonly loc?: { readonly start: { readonly line: number } };
  readonly name?: string;
  readonly operator?: string;
  readonly exportKind?: string;
  value?: unknown;
  readonly optional?: boolean;
  readonly computed?: boolean;
  readonly properties?: readonly Node[];
  readonly id?: Node | null;
  key?: Node;
  readonly callee?: Node;
  readonly object?: Node;
  readonly arguments?: readonly Node[];
  readonly expressions?: readonly Node[];
  readonly source?: Node | null;
  readonly local?: Node;
  readonly imported?: Node;
  readonly exported?: Node;
  readonly left?: Node;
  readonly right?: Node;
  readonly argument?: Node;
  readonly consequent?: Node;
  readonly alternate?: Node;
  readonly params?: readonly Node[];
  readonly declarations?: readonly Node[];
  declaration?: Node | null;
  property?: Node;
  specifiers?: readonly Node[];
  init?: Node | null;
  test?: Node | null;
  body?: Node | readonly Node[];
}

type Template = (code: string, options: object) => (parts: object) => Node;

interface Babel {
  readonly template: { readonly expression: Template; readonly statement: Template };
  readonly types: {
    readonly VISITOR_KEYS: Readonly<Record<string, readonly string[]>>;
    cloneNode(node: Node): Node;
    valueToNode(value: unknown): Node;
    traverseFast(node: Node, visit: (node: Node) => void): void;
    getOuterBindingIdentifiers(node: Node): Readonly<Record<string, Node>>;
  };
}

/** Matches code that seems to build states or transitions. */
const structuralPattern = /\bstates\b|\b(?:target|initial|on)\s*(?::|=[^=])|\.on\s*[.[]/u;
const machineKeyPattern = /^(?:states|initial|on|invoke|context|entry|after|always)$/u;
const functionPattern = /Function(?:Expression|Declaration)$|Method$/u;
const branchPattern = /^(?:If|While|DoWhile|For)Statement$/u;
const actionPattern =
  /^(?:Expression|If|For|ForIn|ForOf|While|Switch|Throw|Block|Labeled)Statement$/u;

/** Returns the plugin for one module. The plugin fills `facts`. */
export function instrumentPlugin(source: string, facts: ModuleFacts): unknown {
  return (babel: Babel) => ({
    visitor: {
      Program: ({ node }: { readonly node: Node }) =>
        new Instrumenter(babel, source, facts).run(node),
    },
  });
}

class Instrumenter {
  readonly #babel: Babel;
  readonly #source: string;
  readonly #facts: ModuleFacts;
  /** For each site, the reporting call and its ancestors, innermost first. */
  readonly #calls: { readonly call: Node; readonly ancestors: readonly Node[] }[] = [];
  #importsXstate = false;

  constructor(babel: Babel, source: string, facts: ModuleFacts) {
    this.#babel = babel;
    this.#source = source;
    this.#facts = facts;
  }

  run(program: Node): void {
    this.#babel.types.traverseFast(program, (node) => {
      const source = node.callee?.name === 'require' ? node.arguments![0] : node.source;
      this.#importsXstate ||= /\bxstate\b/u.test(nameOf(source));
    });
    const body = program.body as Node[];
    const statements = body
      .filter((node) => !this.#takeImport(node))
      .filter((node) => !this.#takeReexports(node))
      .map((node) => this.#rewrite(node, [], false));
    const elements = this.#calls.map(({ call, ancestors }) => this.#slice(call, ancestors));
    const slices = this.#statement('HOOKS.slices(%%list%%)', {
      list: { type: 'ArrayExpression', elements },
    });
    // Babel holds a reference to the array, so the array itself must change.
    body.length = 0;
    for (const node of statements) body.push(this.#guarded(node));
    // The slices come last in the text, which keeps the line numbers, and are hoisted.
    body.push(this.#statement(`function ${hooksName}Slices() { %%slices%% }`, { slices }));
    body.unshift(this.#statement(`${hooksName}Slices()`, {}));
  }

  #takeImport({ type, source, specifiers = [] }: Node): boolean {
    if (type !== 'ImportDeclaration') return false;
    this.#facts.sources.add(nameOf(source));
    for (const specifier of specifiers) {
      const implicit = specifier.type === 'ImportDefaultSpecifier' ? 'default' : '*';
      const imported = specifier.imported ? nameOf(specifier.imported) : implicit;
      this.#facts.imports.set(nameOf(specifier.local), { source: nameOf(source), imported });
    }
    return true;
  }

  /** Removes the re-exports from a statement. Returns whether nothing is left of it. */
  #takeReexports(node: Node): boolean {
    if (node.type !== 'ExportNamedDeclaration' || node.declaration) return false;
    node.specifiers = node.specifiers!.filter(({ local, exported, exportKind }) => {
      if (node.exportKind === 'type' || exportKind === 'type') return false;
      const link = node.source
        ? { source: nameOf(node.source), imported: local ? nameOf(local) : '*' }
        : this.#facts.imports.get(nameOf(local));
      if (link !== undefined) this.#facts.reexports.set(nameOf(exported), link);
      return link === undefined;
    });
    return node.specifiers.length === 0;
  }

  /** Instruments a subtree. `isCallback` holds inside a function that XState calls later. */
  #rewrite(node: Node, ancestors: readonly Node[], isCallback: boolean): Node {
    if (/^TS(?:EnumDeclaration|Type\w+(?<!Assertion)|Interface\w+)$/u.test(node.type)) return node;
    const isFunction = functionPattern.test(node.type);
    const staysUnchanged = isCallback || (isFunction && this.#isCallback(node, ancestors[0]));
    const isSite = this.#isSite(node);
    const context =
      isSite && node.arguments![0]?.properties?.find(({ key }) => key?.name === 'context');
    const keyText = node.computed && node.key && this.#textOf(node.key);
    const path = [node, ...ancestors];
    const fields = node as unknown as Record<string, Node | (Node | null)[] | null | undefined>;
    for (const key of this.#babel.types.VISITOR_KEYS[node.type] ?? []) {
      const child = fields[key];
      const visit = (item: Node) => this.#rewrite(item, path, staysUnchanged);
      if (Array.isArray(child)) {
        for (const [i, item] of child.entries()) child[i] = item && visit(item);
      } else if (child) fields[key] = visit(child);
    }
    if (
      context &&
      context.value &&
      /^(?:create)?Machine$/u.test(nameOf(node.callee!.property ?? node.callee))
    )
      this.#skipContext(context);
    if (isSite) return this.#reported(node, ancestors);
    if (
      node.type === 'AwaitExpression' &&
      !ancestors.some(({ type }) => functionPattern.test(type))
    )
      return this.#unknown(this.#textOf(node), 'it needs a top-level await');
    if (staysUnchanged) return node;
    if (keyText && ancestors[1]?.key?.name === 'after')
      node.key = hookCall('delay', node.key!, keyText.replaceAll(/\s+/gu, ' '));
    if (isFunction && node.body) this.#keepSource(node);
    return node.type === 'ObjectExpression' ? withLines(node) : this.#withUnknowns(node);
  }

  /** No chart depends on its context, whose initial value may need much of the application. */
  #skipContext(property: Node): void {
    const unknown = this.#unknown('the context', 'it is not computed for a chart');
    const parts = { value: property.value, unknown };
    property.value = this.#expression('HOOKS.runsActors() ? %%value%% : %%unknown%%', parts);
  }

  #keepSource(node: Node): void {
    const value = `raftchart-source:${encodeURIComponent(this.#textOf(node))}`;
    const argument = { type: 'StringLiteral', value };
    const expression = { type: 'UnaryExpression', operator: 'void', prefix: true, argument };
    const body = node.body as Node;
    if (body.type === 'BlockStatement')
      (body.body as Node[]).unshift({ type: 'ExpressionStatement', expression } as Node);
    else node.body = { type: 'SequenceExpression', expressions: [expression, body] };
  }

  #isSite({ type, callee, arguments: [config] = [] }: Node): boolean {
    if (type !== 'CallExpression') return false;
    const { imports, factories } = this.#facts;
    // Compilers write the call of an import as `(0, xstate.createMachine)(config)`.
    const called = callee!.expressions?.at(-1) ?? callee!;
    const names = [(called.property ?? called).name, imports.get(called.name ?? '')?.imported];
    if (factories.some((name) => names.includes(name))) return true;
    const name = names.find((item) => item === 'createMachine' || item === 'Machine');
    if (name === undefined || config === undefined || config.type.endsWith('Literal')) return false;
    if (this.#importsXstate) return true;
    // Other libraries have functions of these names, for example to start a virtual machine.
    if (config.properties === undefined) return name === 'createMachine';
    return config.properties.some(({ key }) => !key || machineKeyPattern.test(nameOf(key)));
  }

  #isCallback(node: Node, parent: Node | undefined): boolean {
    const isInConfig =
      node.type === 'ObjectMethod' ||
      /^(?:ObjectProperty|ArrayExpression)$/u.test(parent?.type ?? '') ||
      /^(?:and|or|not|assign|enqueueActions)$/u.test(parent?.callee?.name ?? '');
    return isInConfig && !/\bstates\s*:|createMachine/u.test(this.#textOf(node));
  }

  /** Makes an operator yield a placeholder for an unknown operand, and a statement skip it. */
  #withUnknowns(node: Node): Node {
    const { type, operator = '', test, left, right, argument, consequent, alternate } = node;
    const ifKnown = 'HOOKS.isUnknown(%%test%%) ? HOOKS.last : HOOKS.last';
    if (type === 'ConditionalExpression')
      return this.#expression(`${ifKnown} ? %%a%% : %%b%%`, { test, a: consequent, b: alternate });
    if (type === 'LogicalExpression' && operator === '&&')
      return this.#expression(`${ifKnown} && %%right%%`, { test: left, right });
    if (type === 'UnaryExpression' && ['!', 'typeof'].includes(operator))
      return this.#operation(node, `${operator} a`, [argument]);
    if (type === 'BinaryExpression' && left?.type !== 'PrivateName')
      return this.#operation(node, `a ${operator} b`, [left, right]);
    if (branchPattern.test(type) && test) {
      const code = 'HOOKS.test(%%test%%, %%line%%, %%isStructural%%)';
      node.test = this.#expression(code, { test, ...this.#placeOf(node) });
    }
    return node;
  }

  #operation(node: Node, code: string, elements: readonly unknown[]): Node {
    return this.#expression(`HOOKS.operate(%%text%%, (a, b) => ${code}, %%operands%%)`, {
      text: this.#babel.types.valueToNode(this.#textOf(node).slice(0, 60)),
      operands: { type: 'ArrayExpression', elements },
    });
  }

  #reported(node: Node, ancestors: readonly Node[]): Node {
    const names = ancestors.flatMap(({ type, id, key }) => {
      if (type === 'ExportDefaultDeclaration') return 'default';
      return (/Method$|^ClassProperty$/u.test(type) ? key : id)?.name ?? [];
    });
    // The outermost name is the one by which a user knows a factory.
    const name = names.findLast((item) => item !== 'default') ?? names[0];
    const fieldName = assignedFieldOf(ancestors[0]);
    const field = fieldName === undefined ? undefined : { name: fieldName, owners: names };
    const site = this.#facts.sites.push({ name, line: node.loc?.start.line ?? 0, field }) - 1;
    const call = this.#expression(`HOOKS.created(${site}, %%node%%)`, { node });
    this.#calls.push({ call, ancestors });
    return call;
  }

  /** Returns a function that evaluates a call outside the functions that enclose it. */
  #slice(call: Node, ancestors: readonly Node[]): Node {
    const needed = this.#namesIn(call);
    let body = [this.#statement('%%call%%;', { call })];
    for (const [i, ancestor] of ancestors.entries()) {
      const before =
        ancestor.type === 'BlockStatement'
          ? this.#neededBefore(ancestor.body as Node[], ancestors[i - 1], needed)
          : (ancestor.params ?? []).flatMap((parameter) => this.#declared(parameter, needed));
      if (before.length > 0) body = [...before, { type: 'BlockStatement', body }];
    }
    // The loop gives a `break` or `continue` among the statements something to refer to.
    const code = '() => (async function () { do { %%body%% } while (false); }).call(%%self%%)';
    const classes = this.#babel.types.valueToNode(classesOfFields(ancestors));
    const self = this.#expression('HOOKS.self(%%classes%%)', { classes });
    const slice = this.#babel.types.cloneNode(this.#expression(code, { body, self }));
    this.#babel.types.traverseFast(slice, (node) => {
      if (node.type === 'Super') node.type = 'ThisExpression';
      if (node.property?.type === 'PrivateName') node.property = node.property.id!;
    });
    return slice;
  }

  /** Returns the statements before `last` that declare or may change a needed local name. */
  #neededBefore(block: readonly Node[], last: Node | undefined, needed: Set<string>): Node[] {
    const declaredBy = (node: Node) =>
      node.type.endsWith('Declaration')
        ? Object.keys(this.#babel.types.getOuterBindingIdentifiers(node))
        : [];
    const end = block.indexOf(last!);
    const candidates = block.filter((node, i) => i < end || node.type === 'FunctionDeclaration');
    const locals = new Set(candidates.flatMap(declaredBy));
    const isNeeded = (node: Node) =>
      node.type.endsWith('Declaration')
        ? declaredBy(node).some((name) => needed.has(name))
        : [...this.#namesIn(node)].some((name) => needed.has(name) && locals.has(name));
    const kept = new Set<Node>();
    for (let size = -1; size < kept.size;) {
      size = kept.size;
      for (const node of candidates.filter((item) => !kept.has(item) && isNeeded(item))) {
        kept.add(node);
        for (const name of this.#namesIn(node)) needed.add(name);
      }
    }
    return candidates
      .filter((node) => kept.has(node) && node !== last)
      .map((node) => this.#guarded(this.#babel.types.cloneNode(node), node));
  }

  /** Declares a parameter as a variable, with its default value or else a placeholder. */
  #declared(parameter: Node, needed: Set<string>): Node[] {
    if (parameter.type === 'TSParameterProperty' || parameter.name === 'this') return [];
    const id = parameter.left ?? parameter.argument ?? parameter;
    for (const name of this.#namesIn(parameter)) needed.add(name);
    const init = parameter.right ?? this.#argumentFor(id);
    const declarations = [{ type: 'VariableDeclarator', id, init }];
    return [{ type: 'VariableDeclaration', kind: 'let', declarations } as Node];
  }

  /** Returns an argument that leaves out what is optional, and has placeholders for the rest. */
  #argumentFor({ name = 'options', optional, properties }: Node): Node {
    if (optional) return this.#babel.types.valueToNode(undefined);
    if (properties?.every(({ key, computed }) => key && !computed) !== true)
      return this.#unknown(name, parameterReason);
    const required = properties.flatMap(({ key, value }) =>
      (value as Node).type === 'AssignmentPattern'
        ? []
        : { type: 'ObjectProperty', key, value: this.#argumentFor(value as Node) },
    );
    return { type: 'ObjectExpression', properties: required };
  }

  /** Keeps an error in a statement from stopping the statements after it. */
  #guarded(node: Node, original = node): Node {
    const text = this.#textOf(original);
    const place = this.#placeOf(original);
    const attempt = (code: string, part: Node, name: string) =>
      this.#expression(`HOOKS.attempt(() => ${code}, %%name%%, %%line%%, %%isStructural%%)`, {
        ...place,
        part,
        name: this.#babel.types.valueToNode(name),
        // A failed declaration leaves a placeholder, which shows whether a machine depends on it.
        ...(name !== '' && { isStructural: this.#babel.types.valueToNode(false) }),
      });
    if (this.#leavesStatement(node, text)) return node;
    if (actionPattern.test(node.type))
      return this.#statement('%%call%%;', { call: attempt('{ %%part%% }', node, '') });
    for (const declarator of (node.declaration ?? node).declarations ?? []) {
      const { id, init } = declarator;
      // A function or class must stay the initializer, or it would lose its name.
      if (init && !/Function|Class|Literal$/u.test(init.type))
        declarator.init = attempt('%%part%%', init, id?.name ?? 'a variable');
    }
    return node;
  }

  /** Whether a statement has a jump, `await` or `var` that would not work inside a function. */
  #leavesStatement(node: Node, text: string): boolean {
    if (!/\b(?:await|var|break|continue)\b/u.test(text)) return false;
    const leaves = (item: Node, isInLoop: boolean): boolean => {
      if (functionPattern.test(item.type)) return false;
      if (item.type === 'AwaitExpression') return true;
      if (/^(?:Break|Continue)/u.test(item.type)) return !isInLoop;
      if (item !== node && (item as { kind?: string }).kind === 'var') return true;
      const isLoop = isInLoop || /^(?:For|While|DoWhile|Switch)/u.test(item.type);
      const fields = item as unknown as Record<string, Node | (Node | null)[] | null>;
      return (this.#babel.types.VISITOR_KEYS[item.type] ?? [])
        .flatMap((key) => fields[key])
        .some((child) => child && leaves(child, isLoop));
    };
    return leaves(node, false);
  }

  #placeOf(node: Node): { readonly line: Node; readonly isStructural: Node } {
    const { types } = this.#babel;
    const text = this.#textOf(node);
    const isStructural = structuralPattern.test(text) && !text.includes('createMachine');
    return {
      line: types.valueToNode(node.loc?.start.line ?? 0),
      isStructural: types.valueToNode(isStructural),
    };
  }

  #namesIn(root: Node): Set<string> {
    const names = new Set<string>();
    this.#babel.types.traverseFast(root, ({ type, name }) => {
      if (type === 'Identifier') names.add(name!);
    });
    return names;
  }

  #unknown(name: string, reason: string): Node {
    const args = [name.slice(0, 60), reason].map((text) => this.#babel.types.valueToNode(text));
    return this.#expression('HOOKS.unknown(%%args%%)', { args });
  }

  #textOf({ start = 0, end = 0 }: Node): string {
    return this.#source.slice(start, end);
  }

  #expression(code: string, parts: object): Node {
    return build(this.#babel.template.expression, code, parts);
  }

  #statement(code: string, parts: object): Node {
    return build(this.#babel.template.statement, code, parts);
  }
}

function withLines(literal: Node): Node {
  const keyLines = literal.properties!.flatMap(({ key, computed, loc }) =>
    key && !computed ? [[nameOf(key), loc?.start.line]] : [],
  );
  return hookCall('literal', literal, JSON.stringify([literal.loc?.start.line, keyLines]));
}

/** Builds a call of a hook. A template would be too slow for every object of a module. */
function hookCall(name: keyof Hooks, argument: Node, value: string): Node {
  const object = { type: 'Identifier', name: hooksName };
  const callee = { type: 'MemberExpression', object, property: { type: 'Identifier', name } };
  return {
    type: 'CallExpression',
    callee,
    arguments: [argument, { type: 'StringLiteral', value }],
  };
}

/** Parsed templates, by their code. */
const templates = new Map<string, (parts: object) => Node>();

function build(template: Template, code: string, parts: object): Node {
  if (!templates.has(code)) {
    const options = { syntacticPlaceholders: true };
    templates.set(
      code,
      template(
        code.replaceAll('HOOKS', () => hooksName),
        options,
      ),
    );
  }
  return templates.get(code)!(parts);
}

/** Returns the text of an identifier or a string literal. */
function nameOf(node: Node | null | undefined): string {
  return node?.name ?? String(node?.value);
}

/** Returns the field that a node such as `machine = …` or `this.machine = …` assigns. */
function assignedFieldOf(node: Node | undefined): string | undefined {
  const { type = '', key, left, computed } = node ?? {};
  if (/^Class(?:Private)?Property$/u.test(type) && !computed) return (key?.id ?? key)?.name;
  const isOfThis = type === 'AssignmentExpression' && left?.object?.type === 'ThisExpression';
  return isOfThis && !left.computed ? left.property?.name : undefined;
}

/** Returns `{ upload: 'Upload' }` if the enclosing class has the field `upload = new Upload()`. */
function classesOfFields(ancestors: readonly Node[]): Readonly<Record<string, string>> {
  const members = (ancestors.find(({ type }) => type === 'ClassBody')?.body ?? []) as Node[];
  const entries = members.flatMap((member) => {
    const [field, init] = [assignedFieldOf(member), member.value as Node | null | undefined];
    const name = init?.type === 'NewExpression' ? init.callee?.name : undefined;
    return field === undefined || name === undefined ? [] : [[field, name] as const];
  });
  return Object.fromEntries(entries);
}
