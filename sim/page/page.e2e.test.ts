/** The page of a run in a real browser: with keys, pointer, links, in light and dark. */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { type Browser, chromium, type Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { patienceMs } from '../../properties/support/eventually.js';
import { brokenFilm, eventfulFilm } from './pageFilms.fixture.js';
import { toHtml } from './toHtml.js';

const executablePath = process.env['CHROMIUM'] ?? '/usr/bin/chromium';
const isWithoutBrowser = !existsSync(executablePath);
if (isWithoutBrowser) {
  console.warn(
    'there is no Chromium here (or where CHROMIUM says): the page of a run is not tried',
  );
}
/** For what comes about in the browser by and by. */
const patiently = { timeout: patienceMs };
const folder = mkdtempSync(path.join(tmpdir(), 'raftchart-page-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

describe('what runs in the browser', () => {
  it('has right types', () => {
    const root = fileURLToPath(new URL('../..', import.meta.url));
    const compiler = path.join(root, 'node_modules/typescript/bin/tsc');
    const words = [compiler, '-p', 'sim/page/browser'];
    const { stdout, status } = spawnSync(process.execPath, words, { cwd: root, encoding: 'utf8' });
    expect([stdout, status]).toEqual(['', 0]);
  });
});

/** In the page: draws once more, and answers what words go beyond the right edge of the run. */
const cutWords = `new Promise((resolve) => {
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

/** In the page: pans frame by frame, and answers how often the canvas was called for each frame. */
const panning = `new Promise((resolve) => {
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
  /** For tests that need no look of their own: the one of the broken run. */
  let broken: Page;
  /** What a page asked for, complained of or threw. */
  const faults: string[] = [];

  beforeAll(async () => {
    writeFileSync(path.join(folder, 'broken.html'), toHtml(brokenFilm(), { command, futures }));
    writeFileSync(path.join(folder, 'big.html'), toHtml(eventfulFilm()));
    browser = await chromium.launch({ executablePath, args: ['--no-sandbox'] });
    broken = await opened('broken.html');
  });
  afterAll(async () => {
    await browser?.close();
  });

  async function opened(name: string, look: Parameters<Browser['newPage']>[0] = {}): Promise<Page> {
    const page = await browser.newPage({ viewport: { width: 1_300, height: 850 }, ...look });
    page.setDefaultTimeout(patienceMs);
    page.on('pageerror', (error) => faults.push(String(error)));
    page.on('console', (message) => faults.push(message.text()));
    page.on('request', (request) => {
      if (!/^(?:file|data):/u.test(request.url())) faults.push(request.url());
    });
    const [file, hash = ''] = name.split('#');
    const url = pathToFileURL(path.join(folder, file!)).href;
    await page.goto(hash === '' ? url : `${url}#${hash}`);
    return page;
  }

  const valueOf = async (page: Page) =>
    Number(await page.getByRole('slider').getAttribute('aria-valuenow'));
  const panelOf = (page: Page) => page.getByRole('complementary');
  const picture = (page: Page, name: string) =>
    page.screenshot({ path: path.join(process.env['SCREENSHOTS'] ?? folder, `${name}.png`) });

  it('says first which law was broken, how, and what plays it again', async () => {
    const page = broken;
    await page.keyboard.press('b');
    expect(await page.getByRole('heading', { level: 1 }).textContent()).toBe(
      'Leader Completeness is broken',
    );
    expect(await page.getByRole('banner').textContent()).toContain('without entry');
    expect(await page.getByText(command).isVisible()).toBe(true);
    expect(await panelOf(page).textContent()).toContain('LEADS');
    await picture(page, 'broken-light');
  });

  it('copies the command and the schedule', async () => {
    const page = await opened('broken.html', {
      permissions: ['clipboard-read', 'clipboard-write'],
    });
    const pasted = () => page.evaluate<string>('navigator.clipboard.readText()');
    await page.getByRole('button', { name: 'Copy', exact: true }).click();
    await expect.poll(pasted, patiently).toBe(command);
    await page.getByText('The schedule', { exact: true }).click();
    await page.getByRole('button', { name: 'Copy the schedule' }).click();
    await expect
      .poll(async () => JSON.parse(await pasted()), patiently)
      .toMatchObject({ servers: 3, seed: 1 });
    await page.close();
  });

  it('goes by keys: event by event, by server, by turn, and to causes', async () => {
    const page = broken;
    await page.keyboard.press('b');
    const last = await valueOf(page);
    await page.keyboard.press('ArrowLeft');
    expect(await valueOf(page)).toBe(last - 1);
    await page.keyboard.press('b');
    expect(await valueOf(page)).toBe(last);
    await page.keyboard.press('c');
    const cause = await valueOf(page);
    expect(cause).toBeLessThan(last);
    expect(await panelOf(page).textContent()).toContain(`event ${cause} of`);
    await page.keyboard.press('Home');
    expect(await valueOf(page)).toBe(1);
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

  it('shows its keys, and takes them away again', async () => {
    const page = broken;
    await page.keyboard.press('b');
    await page.keyboard.press('?');
    expect(await page.getByRole('dialog').isVisible()).toBe(true);
    await picture(page, 'keys');
    await page.keyboard.press('Escape');
    expect(await page.getByRole('dialog').isVisible()).toBe(false);
  });

  it('searches', async () => {
    const page = broken;
    await page.keyboard.press('b');
    await page.keyboard.press('/');
    await page.keyboard.type('leads s3');
    expect(await page.getByRole('status').textContent()).toMatch(/^\d+ of \d+$/u);
    expect(await panelOf(page).textContent()).toContain('LEADS');
    await page.keyboard.press('Escape');
    await page.keyboard.press('ArrowLeft');
    expect(await panelOf(page).textContent()).not.toContain('LEADS');
  });

  it('opens where a link leads', async () => {
    const page = await opened('big.html#t=5000');
    const link = panelOf(page).getByRole('link');
    const number = await valueOf(page);
    const href = await link.getAttribute('href');
    const [, at] = /^#t=([\d.]+)&event=(\d+)$/u.exec(href!)!;
    expect(Number(at)).toBeLessThanOrEqual(5_000);
    expect(Number(at)).toBeGreaterThan(4_900);
    await page.keyboard.press('End');
    await page.evaluate(`location.hash = ${JSON.stringify(href)}`);
    await expect.poll(() => valueOf(page), patiently).toBe(number);
    await page.close();
  });

  it('tells what the pointer is at, and goes where it is clicked', async () => {
    const page = broken;
    await page.keyboard.press('b');
    const box = (await page.getByRole('slider').boundingBox())!;
    const [x, y] = [box.x + box.width / 2, box.y + 110];
    await page.mouse.click(x, y);
    const before = await valueOf(page);
    await page.mouse.wheel(0, -600);
    await page.mouse.click(x + 200, y);
    expect(await valueOf(page)).not.toBe(before);
    await page.mouse.move(x + 200, y);
    await picture(page, 'pointer');
  });

  it('has the colours that its reader wants, and turns them on demand', async () => {
    const page = await opened('broken.html', { colorScheme: 'dark' });
    const paper = () =>
      page.evaluate<string>('getComputedStyle(document.documentElement).backgroundColor');
    const dark = await paper();
    await picture(page, 'broken-dark');
    await page.keyboard.press('t');
    const light = await paper();
    expect([dark, light]).toEqual(['rgb(13, 17, 23)', 'rgb(255, 255, 255)']);
    await page.close();
  });

  it('fits on a telephone', async () => {
    const page = await opened('broken.html', { viewport: { width: 390, height: 800 } });
    const width = await page.evaluate<number>('document.documentElement.scrollWidth');
    expect(width).toBeLessThanOrEqual(390);
    expect(await page.evaluate(cutWords)).toEqual([]);
    await picture(page, 'telephone');
    await page.close();
  });

  it('grows with the screen', async () => {
    const page = await opened('broken.html', { viewport: { width: 1_300, height: 600 } });
    const heightOf = async () => (await page.getByRole('slider').boundingBox())!.height;
    const before = await heightOf();
    await page.setViewportSize({ width: 1_900, height: 1_300 });
    await expect.poll(heightOf, patiently).toBeGreaterThan(before * 1.3);
    await picture(page, 'wide');
    await page.close();
  });

  it('pans through thousands of events with two strokes at most for each', async () => {
    const page = await opened('big.html');
    const events = Number(await page.getByRole('slider').getAttribute('aria-valuemax'));
    expect(events).toBeGreaterThan(5_000);
    await picture(page, 'big');
    const strokes = await page.evaluate<number>(panning);
    await page.close();
    expect(strokes).toBeGreaterThan(0);
    expect(strokes).toBeLessThan(2 * events);
  });

  it('has asked nobody for anything, and complained of nothing', () => {
    expect(faults).toEqual([]);
  });
});
