/**
 * Tests a page from its chart with Playwright, and runs the component's test in the same browser:
 * `node --test examples/testing/search/searchUnderPlaywright.test.js`. The variable `CHROMIUM`
 * names a browser to use instead of Playwright's own.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { after, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { chromium } from 'playwright-core';
import { paths } from 'raftchart/testing/charts';
import { build, preview } from 'vite';
import { events, loaded, loadFailed, searchChart } from './searchChart.js';

const root = fileURLToPath(new URL('.', import.meta.url));
const outDir = mkdtempSync(join(tmpdir(), 'search-'));
const input = ['index.html', 'componentTest.html'].map((name) => join(root, name));
const config = {
  root,
  logLevel: 'error',
  // Only the development build of React has `act`.
  define: { 'process.env.NODE_ENV': '"development"' },
  build: { outDir, minify: false, rolldownOptions: { input } },
  preview: { host: '127.0.0.1', port: 0 },
};
await build(config);
const server = await preview(config);
const [url] = server.resolvedUrls.local;
const browser = await chromium.launch({ executablePath: process.env.CHROMIUM });
const page = await browser.newPage();

after(async () => {
  await browser.close();
  await server.close();
  rmSync(outDir, { recursive: true });
});

/** Opens the page. Its requests stay pending until the chart sends their result. */
async function openSearch({ request }) {
  const status = page.getByRole('status');
  let onRequest;
  let onResponse;
  await page.route('**/results', async (route) => {
    const result = request('load').then(
      () => 200,
      () => 500,
    );
    onRequest();
    const code = await result;
    await Promise.all([page.waitForResponse('**/results'), route.fulfill({ status: code })]);
    onResponse();
  });
  await page.goto(url);
  return {
    async send({ type }) {
      if (type === loaded || type === loadFailed) {
        await new Promise((resolve) => (onResponse = resolve));
        // A late result changes nothing that a test could wait for, so let the page render.
        await page.evaluate(
          'new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))',
        );
        return;
      }
      const startsRequest = type === 'search' && (await status.textContent()) !== 'loading';
      const requested = startsRequest && new Promise((resolve) => (onRequest = resolve));
      await page.getByRole('button', { name: type }).dispatchEvent('click');
      await requested;
    },
    check: ({ value }) => status.filter({ hasText: value }).waitFor(),
    stop: () => page.unrouteAll(),
  };
}

// Steps in a browser are slow, so pairs of steps get a small budget.
for (const path of paths(searchChart, { events, pairStepsMax: 20 }))
  void test(`the page, after ${path.description}`, () => path.test(openSearch));

void test('the component follows its chart', async () => {
  await page.goto(`${url}componentTest.html`);
  assert.match(await page.locator('pre').textContent(), /^6 transitions taken/u);
});
