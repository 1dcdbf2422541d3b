import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { portTests } from './publicTests.js';

const importOf = (names: string, file: string) => `import { ${names} } from "./${file}.js";`;

it('ports only the tests that need the product, and nothing private of it', async () => {
  const files = {
    'direct.test.ts': importOf('open as begin, type Secret', 'product'),
    'indirect.test.ts': importOf('helper', 'public.fixture'),
    'public.fixture.ts': importOf('open', 'product'),
    'private.test.ts': importOf('open, secret', 'product'),
    'privateHelper.test.ts': importOf('open', 'product') + importOf('helper', 'private.fixture'),
    'private.fixture.ts': importOf('secret', 'product'),
    'unrelated.test.ts': importOf('type Secret', 'product'),
  };
  const root = mkdtempSync(path.join(tmpdir(), 'ported-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const [file, text] of Object.entries(files)) writeFileSync(path.join(root, file), text);
  const tests = Object.keys(files).filter((file) => file.includes('.test.'));
  const texts = await portTests(root, tests, async (file, name) =>
    file === 'product.ts' && name === 'open' ? 'entry' : undefined,
  );
  expect(Object.fromEntries(texts)).toEqual({
    'direct.test.ts': "import { open as begin } from 'entry';",
    'indirect.test.ts': files['indirect.test.ts'],
    'public.fixture.ts': "import { open } from 'entry';",
  });
});
