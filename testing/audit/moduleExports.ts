/** Finds the variable behind an import, in ES modules and in what compilers make of them. */
import { loadedScripts } from './nodeLoadedScripts.js';
import {
  type Binding,
  isAssigned,
  keyOf,
  type Script,
  type Syntax,
  scriptOf,
} from './nodeSyntax.js';

/** Whether a variable gets its last value before the code at `offset` exists. */
export function isSettled(binding: Binding, offset: number): boolean {
  const loopOf = (path: Syntax) => path.find((it: Syntax) => it.isLoop());
  const owner = binding.scope.getFunctionParent();
  return binding.constantViolations.every(
    (it: Syntax) =>
      it.scope.getFunctionParent() === owner &&
      it.node.end <= offset &&
      loopOf(it) === loopOf(binding.path),
  );
}

/** Whether a name is that of a compiled `enum`, whose members TypeScript lets no code assign. */
export function isEnum({ source }: Script, name: string): boolean {
  const head = String.raw`\((${name}\d*)\)?\s*(?:=>)?\s*[{(]\s*(?:cov_[^;]*;\s*)*\1\[(?:\1\[)?["']`;
  const end = String.raw`[^{}]*(?:\}\)?|\)\))\([^;\n]*\{\}`;
  return new RegExp(head + end, 'u').test(source);
}

/** Returns the script that an `import`, an `export` or a `require` names. */
export function importedBy(script: Script, statement: Syntax): Script | undefined {
  const specifier =
    statement.node.source?.value ?? /["'](.+?)["']/u.exec(statement.getSource())?.[1];
  const id = specifier && loadedScripts().resolve(specifier, script.id);
  return id ? scriptOf(id) : undefined;
}

export function scriptWithExports(exports: object): Script | undefined {
  const id = loadedScripts().ownerOf(exports);
  return id === undefined ? undefined : scriptOf(id);
}

/** Returns the name under which the other module exports an imported variable. */
export function importedNameOf({ path: { node } }: Binding): string {
  return node.imported?.name ?? 'default';
}

/** An export that is no `variable` keeps its value. */
export type ExportKind = 'constant' | 'enum' | 'variable';

/** Returns undefined if the export is not found. */
export function exportKindOf(script: Script | undefined, name: string): ExportKind | undefined {
  if (script === undefined) return undefined;
  const statements: Syntax[] = script.program
    .get('body')
    .filter((it: Syntax) => it.isExportDeclaration());
  if (statements.length === 0) return commonJsKindOf(script, name);
  for (const statement of statements) {
    const { declaration, specifiers = [], source } = statement.node;
    if (statement.isExportDefaultDeclaration()) {
      if (name !== 'default') continue;
      return declaration.id ? variableKindOf(script, declaration.id.name) : 'constant';
    }
    if (declaration && name in statement.get('declaration').getOuterBindingIdentifiers())
      return variableKindOf(script, name);
    const local = specifiers.find((it: any) => it.exported.name === name)?.local?.name;
    if (local === undefined) continue;
    return source
      ? exportKindOf(importedBy(script, statement), local)
      : variableKindOf(script, local);
  }
  for (const statement of statements.filter((it) => it.isExportAllDeclaration())) {
    const kind = exportKindOf(importedBy(script, statement), name);
    if (kind !== undefined) return kind;
  }
  return undefined;
}

function variableKindOf(script: Script, name: string): ExportKind | undefined {
  const binding = script.program.scope.getBinding(name);
  if (binding.kind === 'module')
    return exportKindOf(importedBy(script, binding.path.parentPath), importedNameOf(binding));
  if (isEnum(script, name)) return 'enum';
  return binding.constant === true ? 'constant' : 'variable';
}

function commonJsKindOf(script: Script, name: string): ExportKind | undefined {
  const writes: Syntax[] = [];
  script.program.traverse({
    MemberExpression(path: Syntax) {
      if (path.node.object.name === 'exports' && keyOf(path) === name && isAssigned(path))
        writes.push(path);
    },
  });
  if (writes.length === 0) return undefined;
  const runsAtLoad = ({ scope }: Syntax) =>
    scope.getFunctionParent() === (scope.getBinding('exports')?.scope ?? null);
  if (!writes.every(runsAtLoad)) return 'variable';
  return isEnum(script, name) ? 'enum' : 'constant';
}
