/** Parses scripts with a Babel plugin in jiti's `transform`, which also resolves variables. */
import { loadedScripts, type ScriptLocation } from './nodeLoadedScripts.js';

/** Babel's `NodePath` and `Binding`, for which jiti ships no types. */
export type Syntax = any;
export type Binding = any;

export interface Script {
  readonly id: string;
  readonly source: string;
  readonly program: Syntax;
  /** The functions and classes, by the offsets of their ends. */
  readonly functions: ReadonlyMap<number, readonly Syntax[]>;
}

const scripts = new Map<string, Script>();

let jiti: { transform(options: object): string } | undefined;

/** Returns the `Program` of a source. Throws if it cannot be parsed. */
export function parse(source: string): Syntax {
  // Any file of the package will do. This form keeps the build from inserting a URL for this one,
  // which a browser's bundler would look for.
  const { url } = import.meta;
  const require = process.getBuiltinModule('node:module').createRequire(url);
  jiti ??= require('jiti').createJiti(url, { fsCache: false, debug: false });
  let program: Syntax;
  const plugin = {
    manipulateOptions: (_: unknown, parser: object) =>
      Object.assign(parser, { errorRecovery: true, allowReturnOutsideFunction: true }),
    pre(file: { path: Syntax }) {
      program = file.path;
      throw new Error('parsed'); // Ends the transformation before it changes the tree.
    },
  };
  jiti!.transform({ source, filename: 'script.js', babel: { plugins: [plugin] } });
  if (program === undefined) throw new SyntaxError('a script cannot be parsed');
  return program;
}

/** Throws if the script cannot be parsed. */
export function scriptOf(id: string): Script {
  if (!scripts.has(id)) {
    const source = loadedScripts().sourceOf(id);
    const program = parse(source);
    const functions = new Map<number, Syntax[]>();
    program.traverse({
      'Function|Class'(path: Syntax) {
        functions.set(path.node.end, [...(functions.get(path.node.end) ?? []), path]);
      },
    });
    scripts.set(id, { id, source, program, functions });
  }
  return scripts.get(id)!;
}

/** Returns the definition of the function that has this text and location. */
export function definitionOf(text: string, location: ScriptLocation): Syntax {
  const { source, functions } = scriptOf(location.scriptId);
  const start = source.lastIndexOf(text, loadedScripts().offsetOf(location));
  // The text of a static method lacks the keyword.
  return functions.get(start + text.length)?.findLast(({ node }) => node.start <= start);
}

/** Returns the declaration of a variable in the surroundings of a function. */
export function bindingOf(
  name: string,
  text: string,
  location: ScriptLocation | undefined,
): Binding {
  return location && definitionOf(text, location)?.scope.getBinding(name);
}

/** Whether a function has the form of the argument of `enqueueActions`, which may be renamed. */
export function collectsActions({ listKey, node }: Syntax): boolean {
  const members: Syntax[] = node.params?.[0]?.properties ?? [];
  return listKey === 'arguments' && members.some(({ key }) => key?.name === 'enqueue');
}

/** Whether an expression is the argument of XState's `enqueue`. */
export function isEnqueued({ listKey, parent, parentPath }: Syntax): boolean {
  if (listKey !== 'arguments' || parent.callee.name !== 'enqueue') return false;
  const binding = parentPath.scope.getBinding('enqueue');
  return binding?.kind === 'param' && collectsActions(binding.scope.path);
}

/** Returns where a function uses a variable, `this` or `import` of its surroundings. */
export function outerReferencesOf(definition: Syntax): Syntax[] {
  const found: Syntax[] = [];
  const isInside = (path: Syntax) => path === definition || path?.isDescendant(definition) === true;
  const hasOuterThis = (path: Syntax) =>
    !isInside(
      path.findParent(
        (it: Syntax) => it.isClass() || (it.isFunction() && !it.isArrowFunctionExpression()),
      ),
    );
  definition.traverse({
    Identifier(path: Syntax) {
      const { name } = path.node;
      if (path.key === 'label' || !(path.isReferencedIdentifier() || isAssigned(path))) return;
      const owner = path.scope.getBinding(name)?.scope.path;
      if (name === 'arguments' ? hasOuterThis(path) : !isInside(owner)) found.push(path);
    },
    'ThisExpression|Super'(path: Syntax) {
      if (hasOuterThis(path)) found.push(path);
    },
    'Import|MetaProperty'(path: Syntax) {
      if (path.node.meta?.name !== 'new') found.push(path);
    },
  });
  return found;
}

/** Whether an expression is the target of an assignment, an increment or `delete`. */
export function isAssigned({ key, parent, parentPath }: Syntax): boolean {
  return (
    (key === 'left' && /^(?:Assignment|For)/u.test(parent.type)) ||
    /^(?:UpdateExpression|ArrayPattern|RestElement)$/u.test(parent.type) ||
    parent.operator === 'delete' ||
    (key === 'value' && parentPath.parent.type === 'ObjectPattern')
  );
}

/** Returns the name of a member access or of a property, unless it is computed. */
export function keyOf({ node }: Syntax): string | undefined {
  const key = node.property ?? node.key;
  if (/^(?:String|Numeric)Literal$/u.test(key?.type)) return String(key.value);
  return node.computed === true ? undefined : key?.name;
}

/** Returns the name that a call uses, such as `Object.keys`. Compilers write `(0, module.name)`. */
export function calleeNameOf({ node: { callee } }: Syntax): string {
  const { name, object, property } = callee.expressions?.at(-1) ?? callee;
  return name ?? `${object?.name}.${property?.name}`;
}
