/** Tests the page of a run in a real browser: keys, pointer, links and themes. */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { type Browser, chromium, type Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { hangTimeoutMs } from '../../properties/support/eventually.js';
import { brokenFilm, eventfulFilm } from './pageFilms.fixture.js';
import { toHtml } from './toHtml.js';

const executablePath = process.env['CHROMIUM'] ?? '/usr/bin/chromium';
const isWithoutBrowser = !existsSync(executablePath);
if (isWithoutBrowser) {
  console.warn(
    'Chromium was not found (set CHROMIUM to its path): skipping the tests of the run page',
  );
}
/** Options for polling asynchronous effects in the browser. */
const pollOptions = { timeout: hangTimeoutMs };
const folder = mkdtempSync(path.join(tmpdir(), 'raftchart-page-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

describe('the browser code', () => {
  it('passes the type check', () => {
    const root = fileURLToPath(new URL('../..', import.meta.url));
    const compiler = path.join(root, 'node_modules/typescript/bin/tsc');
    const args = [compiler, '-p', 'sim/page/browser'];
    const { stdout, status } = spawnSync(process.execPath, args, { cwd: root, encoding: 'utf8' });
    expect([stdout, status]).toEqual(['', 0]);
  });
});

/** Browser script: redraws, and returns the texts that overflow the right edge of the canvas. */
const findClippedTexts = `new Promise((resolve) => {
  const cut = [];
  const { prototype } = CanvasRenderingContext2D;
  const fillText = prototype.fillText;
  prototype.fillText = function (said, x, y) {
    const end = this.textAlign === 'left' ? x + this.measureText(said).width : x;
    if (end > this.canvas.clientWidth - 13) cut.push(said);
    return fillText.call(this, said, x, y);
  };
  dispatchEvent(new Event('resize'));
  requestAnimationFrame(() => requestAnimationFrame(() => resolve(cut)));
})`;

/** Browser script: pans for 20 frames, and returns the mean number of canvas calls per frame. */
const measurePanning = `new Promise((resolve) => {
  let [calls, frames] = [0, 0];
  const { prototype } = CanvasRenderingContext2D;
  for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(prototype))) {
    if (typeof value !== 'function') continue;
    prototype[name] = function (...words) {
      calls++;
      return value.apply(this, words);
    };
  }
  const frame = () => {
    if (frames++ >= 20) return resolve(calls / 20);
    const turned = new WheelEvent('wheel', { deltaX: frames % 2 ? 9 : -7, cancelable: true });
    document.getElementById('lanes').dispatchEvent(turned);
    requestAnimationFrame(frame);
  };
  requestAnimationFrame(frame);
})`;

describe.skipIf(isWithoutBrowser)('the page', () => {
  const command = 'npx raftchart replay schedule.json';
  const futures = { of: 4, moments: [0, 1, 2, 3].map((n) => ({ at: n * 300, broken: n })) };
  let browser: Browser;
  /** The page of the failing run, shared by tests that need no special browser options. */
  let failurePage: Page;
  /** All network requests, console messages and errors of the pages. */
  const problems: string[] = [];

  beforeAll(async () => {
    writeFileSync(path.join(folder, 'broken.html'), toHtml(brokenFilm(), { command, futures }));
    writeFileSync(path.join(folder, 'big.html'), toHtml(eventfulFilm()));
    browser = await chromium.launch({ executablePath, args: ['--no-sandbox'] });
    failurePage = await openPage('broken.html');
  });
  afterAll(async () => {
    await browser?.close();
  });

  async function openPage(
    name: string,
    pageOptions: Parameters<Browser['newPage']>[0] = {},
  ): Promise<Page> {
    const page = await browser.newPage({ viewport: { width: 1_300, height: 850 }, ...pageOptions });
    page.setDefaultTimeout(hangTimeoutMs);
    page.on('pageerror', (error) => problems.push(String(error)));
    page.on('console', (message) => problems.push(message.text()));
    page.on('request', (request) => {
      if (!/^(?:file|data):/u.test(request.url())) problems.push(request.url());
    });
    const [file, hash = ''] = name.split('#');
    const url = pathToFileURL(path.join(folder, file!)).href;
    await page.goto(hash === '' ? url : `${url}#${hash}`);
    return page;
  }

  const cursorOf = async (page: Page) =>
    Number(await page.getByRole('slider').getAttribute('aria-valuenow'));
  const panelOf = (page: Page) => page.getByRole('complementary');
  const screenshot = (page: Page, name: string) =>
    page.screenshot({ path: path.join(process.env['SCREENSHOTS'] ?? folder, `${name}.png`) });

  it('starts with the violated invariant, the detail and the replay command', async () => {
    const page = failurePage;
    await page.keyboard.press('b');
    expect(await page.getByRole('heading', { level: 1 }).textContent()).toBe(
      'Leader Completeness is violated',
    );
    expect(await page.getByRole('banner').textContent()).toContain('without entry');
    expect(await page.getByText(command).isVisible()).toBe(true);
    expect(await panelOf(page).textContent()).toContain('LEADS');
    await screenshot(page, 'broken-light');
  });

  it('copies the command and the schedule', async () => {
    const page = await openPage('broken.html', {
      permissions: ['clipboard-read', 'clipboard-write'],
    });
    const clipboardText = () => page.evaluate<string>('navigator.clipboard.readText()');
    await page.getByRole('button', { name: 'Copy', exact: true }).click();
    await expect.poll(clipboardText, pollOptions).toBe(command);
    await page.getByText('Schedule', { exact: true }).click();
    await page.getByRole('button', { name: 'Copy the schedule' }).click();
    await expect
      .poll(async () => JSON.parse(await clipboardText()), pollOptions)
      .toMatchObject({ servers: 3, seed: 1 });
    await page.close();
  });

  it('navigates with keys: by event, by server, by milestone and to causes', async () => {
    const page = failurePage;
    await page.keyboard.press('b');
    const last = await cursorOf(page);
    await page.keyboard.press('ArrowLeft');
    expect(await cursorOf(page)).toBe(last - 1);
    await page.keyboard.press('b');
    expect(await cursorOf(page)).toBe(last);
    await page.keyboard.press('c');
    const cause = await cursorOf(page);
    expect(cause).toBeLessThan(last);
    expect(await panelOf(page).textContent()).toContain(`event ${cause} of`);
    await page.keyboard.press('Home');
    expect(await cursorOf(page)).toBe(1);
    await page.keyboard.press('Shift+ArrowRight');
    expect(await panelOf(page).textContent()).toContain('LEADS');
    expect(await page.locator('.state.active').allTextContents()).toContain('establishing');
    await page.keyboard.press('Shift+ArrowRight');
    expect(await panelOf(page).getByRole('heading', { level: 2 }).textContent()).toMatch(
      /^s2: fault/u,
    );
    await page.keyboard.press('ArrowDown');
    expect(await panelOf(page).getByRole('heading', { level: 2 }).textContent()).toMatch(/^s2: /u);
  });

  it('opens and closes the list of keys', async () => {
    const page = failurePage;
    await page.keyboard.press('b');
    await page.keyboard.press('?');
    expect(await page.getByRole('dialog').isVisible()).toBe(true);
    await screenshot(page, 'keys');
    await page.keyboard.press('Escape');
    expect(await page.getByRole('dialog').isVisible()).toBe(false);
  });

  it('searches', async () => {
    const page = failurePage;
    await page.keyboard.press('b');
    await page.keyboard.press('/');
    await page.keyboard.type('leads s3');
    expect(await page.getByRole('status').textContent()).toMatch(/^\d+ of \d+$/u);
    expect(await panelOf(page).textContent()).toContain('LEADS');
    await page.keyboard.press('Escape');
    await page.keyboard.press('ArrowLeft');
    expect(await panelOf(page).textContent()).not.toContain('LEADS');
  });

  it('opens at the event that a link names', async () => {
    const page = await openPage('big.html#t=5000');
    const link = panelOf(page).getByRole('link');
    const number = await cursorOf(page);
    const href = await link.getAttribute('href');
    const [, at] = /^#t=([\d.]+)&event=(\d+)$/u.exec(href!)!;
    expect(Number(at)).toBeLessThanOrEqual(5_000);
    expect(Number(at)).toBeGreaterThan(4_900);
    await page.keyboard.press('End');
    await page.evaluate(`location.hash = ${JSON.stringify(href)}`);
    await expect.poll(() => cursorOf(page), pollOptions).toBe(number);
    await page.close();
  });

  it('moves the cursor to a clicked event', async () => {
    const page = failurePage;
    await page.keyboard.press('b');
    const box = (await page.getByRole('slider').boundingBox())!;
    const [x, y] = [box.x + box.width / 2, box.y + 110];
    await page.mouse.click(x, y);
    const before = await cursorOf(page);
    await page.mouse.wheel(0, -600);
    await page.mouse.click(x + 200, y);
    expect(await cursorOf(page)).not.toBe(before);
    await page.mouse.move(x + 200, y);
    await screenshot(page, 'pointer');
  });

  it('follows the preferred colour scheme, and toggles it on request', async () => {
    const page = await openPage('broken.html', { colorScheme: 'dark' });
    const backgroundColour = () =>
      page.evaluate<string>('getComputedStyle(document.documentElement).backgroundColor');
    const dark = await backgroundColour();
    await screenshot(page, 'broken-dark');
    await page.keyboard.press('t');
    const light = await backgroundColour();
    expect([dark, light]).toEqual(['rgb(13, 17, 23)', 'rgb(255, 255, 255)']);
    await page.close();
  });

  it('fits on a phone', async () => {
    const page = await openPage('broken.html', { viewport: { width: 390, height: 800 } });
    const width = await page.evaluate<number>('document.documentElement.scrollWidth');
    expect(width).toBeLessThanOrEqual(390);
    expect(await page.evaluate(findClippedTexts)).toEqual([]);
    await screenshot(page, 'telephone');
    await page.close();
  });

  it('grows with the screen', async () => {
    const page = await openPage('broken.html', { viewport: { width: 1_300, height: 600 } });
    const heightOf = async () => (await page.getByRole('slider').boundingBox())!.height;
    const before = await heightOf();
    await page.setViewportSize({ width: 1_900, height: 1_300 });
    await expect.poll(heightOf, pollOptions).toBeGreaterThan(before * 1.3);
    await screenshot(page, 'wide');
    await page.close();
  });

  it('pans over thousands of events with fewer than two canvas calls for each', async () => {
    const page = await openPage('big.html');
    const events = Number(await page.getByRole('slider').getAttribute('aria-valuemax'));
    expect(events).toBeGreaterThan(5_000);
    await screenshot(page, 'big');
    const callsPerFrame = await page.evaluate<number>(measurePanning);
    await page.close();
    expect(callsPerFrame).toBeGreaterThan(0);
    expect(callsPerFrame).toBeLessThan(2 * events);
  });

  it('made no network requests, and logged no errors', () => {
    expect(problems).toEqual([]);
  });
});
