import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { compilerFor } from './nodeCompiler.js';

const folder = mkdtempSync(path.join(tmpdir(), 'raftchart-compiler-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

it('resolves paths and baseUrl as TypeScript does, so a folder hides no package', async () => {
  const compilerOptions = { baseUrl: 'src', paths: { '@/*': ['gone/*', 'redis/*'] } };
  const files = {
    'tsconfig.json': Buffer.from(
      `// für\n${JSON.stringify({ extends: 'not-installed', compilerOptions })}`,
      'latin1',
    ),
    'node_modules/redis/index.js': "exports.a = 'package';",
    'src/redis/keys.ts': "export const b: string = 'file';",
    'src/main.ts': `import { a } from 'redis';
      import { b } from 'redis/keys';
      const computed = await import(\`@/\${'keys'}\`);
      export const all = [a, b, require('@/keys.js').b, computed.b];`,
  };
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(path.dirname(path.join(folder, name)), { recursive: true });
    writeFileSync(path.join(folder, name), text);
  }
  const main = path.join(folder, 'src/main.ts');
  const { all } = await compilerFor(main).import(main);
  expect(all).toEqual(['package', 'file', 'file', 'file']);
});
