import { expect, it } from 'vitest';
import { publicDeclarations } from './publicDeclarations.js';

it('keeps what the entry points refer to, with its comments and overloads', () => {
  const files: Record<string, string> = {
    'index.d.ts': "export { f as g } from './lib/f.js';",
    'lib/f.d.ts': `/// <reference lib="dom" />
import type { Hidden } from './hidden.js';
import type { A as Local, C } from '../types.js';
/** Internal (§5). */
export declare const hidden: Hidden | C;
/** Public. */
export declare function f(/** Not C. */ a: Local): 'C';
export declare function f(): import("../types.js").B;`,
    'types.d.ts': "export * from './more.js';\nexport type A = 1;",
    'more.d.ts': 'type D = 4;\nexport type B = D;\nexport type C = 3;',
  };
  expect(Object.fromEntries(publicDeclarations(['index.d.ts'], (file) => files[file]!))).toEqual({
    'index.d.ts': `${files['index.d.ts']}\nexport {};\n`,
    'lib/f.d.ts': `/// <reference lib="dom" />
import type { A as Local } from '../types.js';
/** Public. */
export declare function f(/** Not C. */ a: Local): 'C';
export declare function f(): import("../types.js").B;
export {};\n`,
    'types.d.ts': `${files['types.d.ts']}\nexport {};\n`,
    'more.d.ts': 'type D = 4;\nexport type B = D;\nexport {};\n',
  });
});
