/**
 * Finds the tests of a release that need only its public API, and points their imports at the
 * package `raftchart`.
 *
 * A test qualifies if it and its helpers import at least one value from the product, and an entry
 * point exports each such value. Imports of types do not count, because the tests are not compiled.
 */
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { parseAst } from 'rolldown/parseAst';

/** Returns the entry point that exports a value of a source file under the same name, if any. */
export type EntryFinder = (file: string, name: string) => Promise<string | undefined>;

interface PortedFile {
  readonly text: string;
  readonly helpers: readonly string[];
  readonly usesPackage: boolean;
}

const helperPattern = /\.(?:fixture|contract|fuzz)\.ts$|\/testSupport\/|^examples\//u;

/** Returns the new text of each test that qualifies, and of its helpers, by path below `root`. */
export async function portTests(
  root: string,
  tests: readonly string[],
  entryOf: EntryFinder,
): Promise<Map<string, string>> {
  const ported = new Map<string, PortedFile | undefined>();
  const texts = new Map<string, string>();
  for (const test of tests) {
    // The loop also visits the helpers that it adds.
    const needed = new Set([test]);
    for (const file of needed) {
      if (!ported.has(file)) ported.set(file, await portFile(root, file, entryOf));
      for (const helper of ported.get(file)?.helpers ?? []) needed.add(helper);
    }
    const files = [...needed].map((file) => ported.get(file));
    if (files.includes(undefined) || !files.some((file) => file?.usesPackage)) continue;
    for (const file of needed) texts.set(file, ported.get(file)!.text);
  }
  return texts;
}

/** Returns undefined if the file imports a value of the product that is not public. */
async function portFile(
  root: string,
  file: string,
  entryOf: EntryFinder,
): Promise<PortedFile | undefined> {
  let text = readFileSync(path.join(root, file), 'utf8');
  // A dynamic import may load a private source, unless it names a package.
  if (/\bimport\((?!'\w)/u.test(text)) return undefined;
  const helpers: string[] = [];
  let usesPackage = false;
  // Replacing from the end keeps the positions of the other statements valid.
  for (const node of parseAst(text, { lang: 'ts' }).body.toReversed()) {
    if (!('source' in node) || !node.source) continue;
    if ((node.type === 'ImportDeclaration' ? node.importKind : node.exportKind) === 'type')
      continue;
    usesPackage ||= /^raftchart\b/u.test(node.source.value);
    if (!node.source.value.startsWith('.')) continue;
    const target = sourceOf(root, path.posix.join(path.posix.dirname(file), node.source.value));
    if (helperPattern.test(target)) {
      helpers.push(target);
      continue;
    }
    if (node.type !== 'ImportDeclaration') return undefined;
    let imports = '';
    for (const specifier of node.specifiers) {
      if (specifier.type !== 'ImportSpecifier' || !('name' in specifier.imported)) return undefined;
      if (specifier.importKind === 'type') continue;
      const entry = await entryOf(target, specifier.imported.name);
      if (entry === undefined) return undefined;
      imports += `import { ${text.slice(specifier.start, specifier.end)} } from '${entry}';`;
      usesPackage = true;
    }
    text = text.slice(0, node.start) + imports + text.slice(node.end);
  }
  return { text, helpers, usesPackage };
}

/** An import names a TypeScript file by the extension of its output. */
function sourceOf(root: string, imported: string): string {
  return existsSync(path.join(root, imported)) ? imported : imported.replace(/\.js$/u, '.ts');
}
