/**
 * Tree shaking for declaration files. The compiler declares every export of every module, but the
 * package needs only what the types of its entry points refer to.
 *
 * The files are not merged: each keeps its source's path, no type is renamed, and an entry point
 * for browsers needs none of Node's types.
 */
import path from 'node:path';
import { parseAst } from 'rolldown/parseAst';

type Statement = ReturnType<typeof parseAst>['body'][number];

/** A top-level statement, or one specifier of an import or export. */
interface Span {
  readonly start: number;
  readonly end: number;
}

/** Stands for every export of a module. */
const all = '*';

const commentOrString = /\/\*.*?\*\/|"(?:\\.|[^"\n])*"|'(?:\\.|[^'\n])*'/su;
/** Matches `import("module").Name`, or an identifier. */
const reference = /import\(["']([^"']+)["']\)(?:\.([\w$]+))?|([\w$]+)/u;
const token = new RegExp(`${commentOrString.source}|${reference.source}`, 'gsu');

/** Returns the needed part of each needed file. Paths are relative, and end in `.d.ts`. */
export function publicDeclarations(
  entries: readonly string[],
  read: (file: string) => string,
): Map<string, string> {
  const modules = new Map<string, DeclarationModule>();
  const requests: [file: string, name: string][] = entries.map((file) => [file, all]);
  for (const [file, name] of requests) {
    const onImport = (source: string, imported: string): void => {
      if (!source.startsWith('.')) return;
      requests.push([path.posix.join(file, '..', source).replace(/\.js$/u, '.d.ts'), imported]);
    };
    if (!modules.has(file)) modules.set(file, new DeclarationModule(read(file), onImport));
    modules.get(file)!.keepExport(name);
  }
  return new Map([...modules].map(([file, module]) => [file, module.keptText()]));
}

class DeclarationModule {
  readonly #text: string;
  readonly #statements: readonly Statement[];
  readonly #onImport: (source: string, name: string) => void;
  readonly #kept = new Set<Span>();
  readonly #seenExports = new Set<string>();
  readonly #seenLocals = new Set<string>();

  constructor(text: string, onImport: (source: string, name: string) => void) {
    this.#text = text;
    this.#statements = parseAst(text, { lang: 'dts' }).body;
    this.#onImport = onImport;
  }

  keepExport(name: string): void {
    if (this.#seenExports.has(name)) return;
    this.#seenExports.add(name);
    const isWanted = (exported: string) => name === all || name === exported;
    for (const statement of this.#statements) {
      if (statement.type === 'ExportAllDeclaration') {
        this.#kept.add(statement);
        this.#onImport(statement.source.value, statement.exported ? all : name);
      }
      if (statement.type !== 'ExportNamedDeclaration') continue;
      for (const local of declaredNames(statement).filter(isWanted)) this.#keepLocal(local);
      for (const specifier of statement.specifiers) {
        if (!isWanted(this.#textOf(specifier.exported))) continue;
        this.#kept.add(statement).add(specifier);
        if (statement.source) this.#onImport(statement.source.value, this.#textOf(specifier.local));
        else this.#keepLocal(this.#textOf(specifier.local));
      }
    }
  }

  /** Scopes are ignored, so a property that has the name of a declaration keeps that too. */
  #keepLocal(name: string): void {
    if (this.#seenLocals.has(name)) return;
    this.#seenLocals.add(name);
    for (const statement of this.#statements) {
      if (statement.type === 'ImportDeclaration') {
        const specifier = statement.specifiers.find(({ local }) => local.name === name);
        if (specifier === undefined) continue;
        this.#kept.add(statement).add(specifier);
        const imported = 'imported' in specifier ? this.#textOf(specifier.imported) : all;
        this.#onImport(statement.source.value, imported);
      } else if (declaredNames(statement).includes(name)) {
        this.#kept.add(statement);
        for (const [, source, imported = all, local] of this.#textOf(statement).matchAll(token)) {
          if (source !== undefined) this.#onImport(source, imported);
          if (local !== undefined) this.#keepLocal(local);
        }
      }
    }
  }

  /** Each statement comes with the comments in front of it. */
  keptText(): string {
    const parts = this.#statements.map((statement, index) => {
      const comments = this.#text.slice(this.#statements[index - 1]?.end ?? 0, statement.start);
      if (!this.#kept.has(statement)) return (comments.match(/^\/\/\/.*$/gmu) ?? []).join('\n');
      const specifiers: readonly Span[] = 'specifiers' in statement ? statement.specifiers : [];
      const names = specifiers.filter((it) => this.#kept.has(it)).map((it) => this.#textOf(it));
      const code = this.#textOf(statement);
      if (names.length === specifiers.length) return comments + code;
      return comments + code.replace(/\{.*\}/su, () => `{ ${names.join(', ')} }`);
    });
    // Without an export list, a declaration file exports even its private declarations.
    return `${parts.join('').trimStart()}\nexport {};\n`;
  }

  #textOf({ start, end }: Span): string {
    return this.#text.slice(start, end);
  }
}

function declaredNames(statement: Statement): string[] {
  const node = statement.type === 'ExportNamedDeclaration' ? statement.declaration : statement;
  if (node === null) return [];
  const declarations = node.type === 'VariableDeclaration' ? node.declarations : [node];
  return declarations.flatMap((it) =>
    'id' in it && it.id?.type === 'Identifier' ? it.id.name : [],
  );
}
