/** Tests the page of a run in a real browser: keys, pointer, links and themes. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { hangTimeoutMs } from '../../testSupport/eventually.js';
import { needs } from '../../testSupport/programs.js';
import {
  axeFindings,
  chromiumProgram,
  launchChromium,
  SharedPage,
} from '../testSupport/browser.fixture.js';
import { brokenFilm, eventfulFilm, wrongResultFilm } from '../testSupport/pageFilms.fixture.js';
import type { PageRun } from './runViewModel.js';
import { toHtml } from './toHtml.js';

/** Options for polling asynchronous effects in the browser. */
const pollOptions = { timeout: hangTimeoutMs };
const folder = mkdtempSync(path.join(tmpdir(), 'raftchart-page-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

/** Browser script: redraws, and returns the texts that overflow the right edge of the canvas. */
const findClippedTexts = `(() => {
  const [drawn, cut] = [[], []];
  const { prototype } = CanvasRenderingContext2D;
  const fillText = prototype.fillText;
  prototype.fillText = function (text, x, y) {
    drawn.push(text);
    if (x + this.measureText(text).width > this.canvas.clientWidth) cut.push(text);
    return fillText.call(this, text, x, y);
  };
  document.getElementById('lanes').dispatchEvent(new WheelEvent('wheel', { deltaX: -1 }));
  return { drawn, cut };
})()`;

/** Browser script: pans for four frames, and returns the mean number of canvas calls per frame. */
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
    if (frames++ >= 4) return resolve(calls / 4);
    const turned = new WheelEvent('wheel', { deltaX: frames % 2 ? 9 : -7, cancelable: true });
    document.getElementById('lanes').dispatchEvent(turned);
    requestAnimationFrame(frame);
  };
  requestAnimationFrame(frame);
})`;

describe('the page', needs(chromiumProgram), () => {
  const command = 'npx raftchart replay schedule.json';
  const futures = { of: 4, moments: [0, 1, 2, 3].map((n) => ({ at: n * 300, broken: n })) };
  let browser: Browser;
  let tab: SharedPage;

  beforeAll(async () => {
    writeFileSync(path.join(folder, 'broken.html'), toHtml(brokenFilm(), { command, futures }));
    writeFileSync(path.join(folder, 'wrong.html'), toHtml(wrongResultFilm()));
    writeFileSync(path.join(folder, 'big.html'), toHtml(eventfulFilm()));
    writeFileSync(path.join(folder, 'empty.html'), toHtml(eventfulFilm(0)));
    browser = await launchChromium();
    tab = new SharedPage(browser, { permissions: ['clipboard-read', 'clipboard-write'] });
  });
  afterAll(() => browser?.close());

  const open = (name: string, options?: Pick<BrowserContextOptions, 'viewport' | 'colorScheme'>) =>
    tab.open(`${pathToFileURL(folder).href}/${name}`, options);
  const cursorOf = async (page: Page) =>
    Number(await page.getByRole('slider').getAttribute('aria-valuenow'));
  const panelOf = (page: Page) => page.getByRole('complementary');
  const headingOf = (page: Page) => panelOf(page).getByRole('heading', { level: 2 }).textContent();

  it('starts with the violated invariant, the detail and the replay command', async () => {
    const page = await open('broken.html');
    expect(await page.getByRole('heading', { level: 1 }).textContent()).toBe(
      'Leader Completeness is violated',
    );
    expect(await page.getByRole('banner').textContent()).toContain('without entry');
    expect(await page.getByText(command).isVisible()).toBe(true);
    expect(await panelOf(page).textContent()).toMatch(/LEADS.*3 of 4 forks/u);

    const clipboardText = () => page.evaluate<string>('navigator.clipboard.readText()');
    await page.getByRole('button', { name: 'Copy', exact: true }).click();
    await expect.poll(clipboardText, pollOptions).toBe(command);
    await page.getByText('Schedule', { exact: true }).click();
    await page.getByRole('button', { name: 'Copy the schedule' }).click();
    await expect
      .poll(async () => JSON.parse(await clipboardText()), pollOptions)
      .toMatchObject({ servers: 3, seed: 1 });
    expect(await axeFindings(page)).toEqual([]);
  });

  it('navigates with keys: by event, by server, by milestone and to causes', async () => {
    const page = await open('broken.html');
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
    expect(await panelOf(page).getByRole('img').getAttribute('aria-label')).toMatch(
      /^Statechart of s\d: leader\.establishing$/u,
    );
    await page.keyboard.press('Shift+ArrowRight');
    expect(await headingOf(page)).toMatch(/^s2: fault/u);
    await page.keyboard.press('ArrowDown');
    expect(await headingOf(page)).toMatch(/^s2: (?!fault)/u);

    await page.keyboard.press('?');
    await page.getByRole('dialog').waitFor();
    expect(await axeFindings(page, 'dialog')).toEqual([]);
    await page.keyboard.press('Escape');
    expect(await page.getByRole('dialog').isVisible()).toBe(false);
  });

  it('searches', async () => {
    const page = await open('broken.html');
    await page.keyboard.press('Home');
    await page.keyboard.press('/');
    await page.keyboard.type('leads s3');
    expect(await page.getByRole('status').textContent()).toMatch(/^\d+ of \d+$/u);
    expect(await panelOf(page).textContent()).toContain('LEADS');
    await page.keyboard.press('Escape');
    await page.keyboard.press('ArrowLeft');
    expect(await panelOf(page).textContent()).not.toContain('LEADS');
  });

  it('goes to the wrong result of a history that is not linearizable', async () => {
    const page = await open('wrong.html');
    expect(await page.getByRole('banner').textContent()).toContain('in a result for client 0');
    await page.keyboard.press('End');
    await page.keyboard.press('b');
    expect(await panelOf(page).textContent()).toMatch(/result: 99.*no linearization explains/u);
  });

  it('searches guards and changes', async () => {
    const page = await open('wrong.html');
    const { events } = JSON.parse((await page.locator('#run').textContent())!) as PageRun;
    const { guard } = events.flatMap(({ guards = [] }) => guards).at(-1)!;
    for (const query of [guard, 'votedFor']) {
      await page.getByRole('searchbox').fill(query);
      expect(await page.getByRole('status').textContent()).toMatch(/^\d+ of \d+$/u);
      expect(await panelOf(page).locator('dl').textContent()).toContain(query);
    }
  });

  it('selects the step or the request under the pointer, and grows with the screen', async () => {
    const page = await open('broken.html', { viewport: { width: 1_300, height: 600 } });
    const boxOf = async () => (await page.getByRole('slider').boundingBox())!;
    const { height: heightBefore } = await boxOf();
    await page.setViewportSize({ width: 1_300, height: 900 });
    await expect
      .poll(async () => (await boxOf()).height, pollOptions)
      .toBeGreaterThan(heightBefore * 1.3);
    await page.keyboard.press('0');
    const { x, y, width, height } = await boxOf();
    const { endMs, bars } = JSON.parse((await page.locator('#run').textContent())!);
    // The lanes have margins of 56 and 18 px. The row of the one client is above the overview.
    const requestX = x + 56 + ((width - 74) * bars[2].from) / endMs;
    await page.mouse.click(requestX, y + height - 53);
    expect(await panelOf(page).textContent()).toContain(`requested 1 at ${bars[2].from} ms`);
    const middleLaneY = y + 24 + (height - 96) / 2;
    await page.mouse.click(requestX, middleLaneY);
    expect(await headingOf(page)).toMatch(/^s2: /u);
    await page.mouse.move(requestX + 0.1, middleLaneY);
    expect(await page.getByRole('tooltip').allInnerTexts()).toEqual([
      expect.stringMatching(/^s2: /u),
    ]);

    const clickLeft = () => page.mouse.click(x + 70, middleLaneY).then(() => cursorOf(page));
    const beforeZoom = await clickLeft();
    await page.mouse.move(requestX, middleLaneY);
    await page.mouse.wheel(0, -600);
    await expect.poll(clickLeft, pollOptions).toBeGreaterThan(beforeZoom);
  });

  it('fits a phone, follows the colour scheme, and toggles it on request', async () => {
    const viewport = { width: 360, height: 740 };
    const page = await open('broken.html', { viewport, colorScheme: 'dark' });
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(360);
    expect(await page.evaluate(findClippedTexts)).toEqual({
      drawn: expect.arrayContaining(['s1', 'client 0', 'isolate s3']),
      cut: [],
    });
    expect(await axeFindings(page)).toEqual([]);
    const background = () => page.evaluate('getComputedStyle(document.body).backgroundColor');
    const dark = await background();
    await page.keyboard.press('t');
    expect([dark, await background()]).toEqual(['rgb(16, 21, 29)', 'rgb(246, 247, 249)']);
  });

  it('opens 10,000 events at a link, and pans them with less than a canvas call each', async () => {
    const page = await open('big.html#t=5000');
    const number = await cursorOf(page);
    const href = await panelOf(page).getByRole('link').getAttribute('href');
    const [, at] = /^#t=([\d.]+)&event=(\d+)$/u.exec(href!)!;
    expect(Number(at)).toBeLessThanOrEqual(5_000);
    expect(Number(at)).toBeGreaterThan(4_900);
    await page.keyboard.press('End');
    const eventCount = await cursorOf(page);
    await page.evaluate(`location.hash = ${JSON.stringify(href)}`);
    await expect.poll(() => cursorOf(page), pollOptions).toBe(number);

    await page.keyboard.press('0');
    const callsPerFrame = await page.evaluate<number>(measurePanning);
    expect(eventCount).toBeGreaterThan(9_000);
    expect(callsPerFrame).toBeGreaterThan(100);
    expect(callsPerFrame).toBeLessThan(eventCount);
  });

  it('shows a run that has hardly begun', async () => {
    const page = await open('empty.html');
    for (const key of ['End', 'ArrowUp', 'c', 'b', '+', 'n']) await page.keyboard.press(key);
    expect(await page.getByRole('heading', { level: 1 }).textContent()).toBe('All invariants held');
  });
});
