/**
 * Makes each error that the package creates name its source in the first frame of its stack:
 *
 *     at actors/cluster.ts:120 (file:///…/dist/chunks/actors.js:9000:40)
 *
 * A source map would need a flag of Node, or a change of the whole process. Instead, the error is
 * constructed by a function that has the source's path and line as its name.
 */
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import type { Plugin } from 'rolldown';
import { parseAst } from 'rolldown/parseAst';

const helper = `
function errorAt(source) {
\treturn { [source]: (Class, ...args) => new Class(...args) }[source];
}
`;

const construction = /(?<=\bthrow )new (\w+)\(|\bnew (\w*Error)\(/gu;

/**
 * The first counts the frames of its errors. The others are parts of users' machines, whose
 * functions are drawn and compared by their text.
 */
const exempt = /^testing\/nodeLeaks\.|\/recipes\/|\/sendToInstance\./u;

export function errorOrigins(modules: string): Plugin {
  return {
    name: 'error-origins',
    transform: {
      filter: { code: /throw new |Error\(/u },
      handler(code, id) {
        const name = path.relative(modules, id).replaceAll(path.sep, '/').replace(/js$/u, 'ts');
        const file = path.join(modules, '..', name);
        if (exempt.test(name) || !existsSync(file)) return undefined;
        return withOrigins(code, readFileSync(file, 'utf8'), name);
      },
    },
    renderChunk: (code) => (code.includes('errorAt("') ? code + helper : code),
  };
}

/** The compiler only removes types and comments, so both have the errors in the same order. */
export function withOrigins(compiled: string, source: string, name: string): string {
  const program = parseAst(compiled);
  const lines = source
    .split('\n')
    .flatMap((line, index) =>
      /^\s*(?:\/?\*|\/\/)/u.test(line) ? [] : (line.match(construction) ?? []).map(() => index + 1),
    );
  const hasLines = lines.length === compiled.match(construction)?.length;
  return compiled.replaceAll(construction, (text, thrown, created, offset: number) => {
    const origin = hasLines ? `${name}:${lines.shift()}` : name;
    return isNewAt(program, offset) ? `errorAt("${origin}")(${thrown ?? created}, ` : text;
  });
}

/** Whether a `new` expression starts at the offset, and not a part of a string, for example. */
function isNewAt(node: { type: string; start: number; end: number }, offset: number): boolean {
  if (node.type === 'NewExpression' && node.start === offset) return true;
  const children = Object.values(node).flat() as unknown as (typeof node | null)[];
  return children.some(
    (child) => child && child.start <= offset && offset < child.end && isNewAt(child, offset),
  );
}
