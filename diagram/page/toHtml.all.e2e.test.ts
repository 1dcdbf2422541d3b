/** Explores the page of a large chart in Chromium, and compares its steps with XState's. */
import type { Browser, Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { createActor, createMachine, SimulatedClock } from 'xstate';
import { needs } from '../../testSupport/programs.js';
import { chromiumProgram, launchChromium, openPage } from '../../ui/testSupport/browser.fixture.js';
import { type Chart, chartOf } from '../chart.js';
import { diffCharts } from '../chartDiff.js';
import { withDepth } from '../subtree.js';
import { pipelineOf, wristwatch } from '../testSupport/largeCharts.fixture.js';
import { withActive } from '../withActive.js';
import { toHtml } from './toHtml.js';

/** Returns each active leaf as `parent.leaf`. */
function leavesOf(value: unknown, parent = ''): string[] {
  if (typeof value === 'string') return [`${parent}.${value}`];
  return Object.entries(value as object).flatMap(([name, child]) => leavesOf(child, name));
}

it('the page of a chart works offline', needs(chromiumProgram), async () => {
  const browser = await launchChromium();
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  const problems: string[] = [];
  page.on('pageerror', (error) => problems.push(error.message));
  page.on('request', (request) => problems.push(request.url()));
  await page.setContent(await toHtml(chartOf(wristwatch)));
  const button = (name: string) => page.getByRole('button', { name, exact: true });

  const guards = { bothDue: () => false, isRunning: () => false };
  const actor = createActor(wristwatch.provide({ guards }), {
    clock: new SimulatedClock(),
  }).start();
  // These events pass through parallel regions, and shallow and deep history.
  for (const type of 'batteryInserted d d a d a a a b b alarmDue anyButton a a a a a'.split(' ')) {
    await button(type)
      .or(button(`${type} [else]`))
      .click();
    actor.send({ type });
    const shown = (await page.textContent('#active'))!.split(', ');
    expect(shown.toSorted(), type).toEqual(leavesOf(actor.getSnapshot().value).toSorted());
  }

  const lap = page.locator('text:has(> .name)', { hasText: 'lap' });
  await button('stopwatch').click();
  expect(await lap.isVisible()).toBe(false);
  await page.fill('#search', 'lap');
  expect([await lap.isVisible(), await page.textContent('#found')]).toEqual([true, '1 of 1']);

  const viewBox = async () => (await page.getAttribute('svg', 'viewBox'))!.split(' ').map(Number);
  const before = await viewBox();
  await page.locator('#view').press('ArrowRight');
  expect((await viewBox())[0]).toBeGreaterThan(before[0]!);
  await button('Zoom in').click();
  expect((await viewBox())[2]).toBeLessThan(before[2]!);

  // Each choice for an event has a button, also if two guards have the same source.
  const above = (least: number) => () => least > 9;
  const choices = [{ guard: above(1), target: 'b' }, { guard: above(2), target: 'c' }, 'd'];
  const states = { a: { on: { go: choices } }, b: {}, c: {}, d: {} };
  await page.setContent(await toHtml(chartOf(createMachine({ initial: 'a', states } as never))));
  for (const [guard, target] of Object.entries({
    'least > 9': 'b',
    'least > 9 #2': 'c',
    else: 'd',
  })) {
    await button(`go [${guard}]`).click();
    expect(await page.textContent('#active')).toBe(target);
    await button('Undo').click();
  }

  // A row leads to its target, with the mouse and with the keyboard.
  const rows = page.getByRole('link', { name: 'to failed' });
  for (const follow of [() => rows.first().click(), () => rows.last().press('Enter')]) {
    await page.setContent(await toHtml(chartOf(pipelineOf(12))));
    await follow();
    const { x, y, width, height } = (await page.locator('.frame.match').boundingBox())!;
    const name = (await page.locator('.name', { hasText: 'failed' }).boundingBox())!;
    const view = (await page.locator('#view').boundingBox())!;
    expect(name.y > y && name.y < y + height).toBe(true);
    expect(x + width / 2).toBeCloseTo(view.x + view.width / 2, -1);
    expect(y + height / 2).toBeCloseTo(view.y + view.height / 2, -1);
  }
  expect(problems).toEqual([]);
});

describe('the page of a nested chart', needs(chromiumProgram), () => {
  let browser: Browser;
  beforeAll(async () => {
    browser = await launchChromium();
  });
  afterAll(() => browser.close());

  /** Returns three stages of five steps. Each step can fail, and three can also go back. */
  function orderOf(guard = 'isFatal'): Chart {
    const stageOf = (name: string, onDone: string) => {
      const steps = [0, 1, 2, 3, 4].map((i) => {
        const fail = { guard: name === 'packing' ? guard : 'isFatal', target: '#order.failed' };
        const redo = name === 'packing' && i > 1 ? { redo: '#order.paying.s1' } : {};
        return [`s${i}`, { on: { next: i < 4 ? `s${i + 1}` : 'end', fail, ...redo } }];
      });
      const states = { ...Object.fromEntries(steps), end: { type: 'final' } };
      return { initial: 's0', states, onDone: { guard: 'isOk', target: onDone } };
    };
    const states = {
      paying: stageOf('paying', 'packing'),
      packing: stageOf('packing', 'shipping'),
      shipping: stageOf('shipping', 'closed'),
      closed: {},
      failed: {},
    };
    return chartOf(createMachine({ id: 'order', initial: 'paying', states } as never));
  }

  async function open(chart = orderOf()): Promise<Page> {
    const page = await openPage(browser, 'about:blank');
    await page.setContent(await toHtml(chart));
    return page;
  }
  const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });
  const exitsOf = (page: Page) => page.locator('[data-exits-of] text:visible').allTextContents();
  async function isWithin(inner: Locator, outer: Locator): Promise<boolean> {
    const [a, b] = [(await inner.boundingBox())!, (await outer.boundingBox())!];
    const isAcross = a.x >= b.x && a.x + a.width <= b.x + b.width;
    return isAcross && a.y >= b.y && a.y + a.height <= b.y + b.height;
  }

  it('keeps the exits that are rows when a state is collapsed', async () => {
    const page = await open();
    expect(await exitsOf(page)).toEqual([]);
    await button(page, 'packing').click();
    expect(await exitsOf(page)).toEqual(['[in 3 states] → paying.s1', '[in 5 states] → failed']);
    const row = page.locator('[data-exits-of] .link:visible').last();
    expect(await isWithin(row, page.locator('.frame[data-state="8"]'))).toBe(true);
    await row.click();
    expect(await isWithin(page.getByText('also from 14'), page.locator('.match'))).toBe(true);
    await button(page, 'Expand all').click();
    expect(await exitsOf(page)).toEqual([]);
  });

  it('marks a collapsed state that hides a change, and its changed exits', async () => {
    const page = await open(diffCharts(orderOf(), orderOf('isLost')).chart);
    await button(page, 'Collapse all').click();
    expect(await page.locator('.frame.changed:visible').count()).toBe(1);
    expect(await page.locator('[data-exits-of] .gap.changed:visible').count()).toBe(1);
  });

  it('offers done only in a final child, or if the children are left out', async () => {
    const page = await open();
    for (let i = 0; i < 5; i++) {
      expect(await button(page, 'done [isOk]').count()).toBe(0);
      await button(page, 'next').click();
    }
    await button(page, 'done [isOk]').click();
    expect(await page.textContent('#active')).toBe('packing.s0');
    expect(await button(await open(withDepth(orderOf(), 1)), 'done [isOk]').count()).toBe(1);
  });

  it('begins in the marked states, and restarts in the initial one', async () => {
    const page = await open(withActive(orderOf(), ['packing.s2']));
    expect(await page.textContent('#active')).toBe('packing.s2');
    expect(await page.locator('.state.active').getAttribute('data-state')).toBe('11');
    await button(page, 'Restart').click();
    expect(await page.textContent('#active')).toBe('paying.s0');
  });

  it('finds a dotted name, and the sources of a shared target', async () => {
    const page = await open();
    await page.getByRole('link', { name: 'from s2, s3, s4', exact: true }).click();
    expect(await page.locator('.match').count()).toBe(3);
    await page.fill('#search', 'paying.s1');
    expect(await page.textContent('#found')).toBe('1 of 1');
    expect(await page.locator('.match').getAttribute('data-state')).toBe('3');
  });

  it('follows the active state and the focused row when it is zoomed in', async () => {
    const page = await open();
    const view = page.locator('#view');
    const zoom = async () => (await page.getAttribute('svg', 'viewBox'))!.split(' ')[2];
    for (let i = 0; i < 5; i++) await button(page, 'Zoom in').click();
    const before = await zoom();
    for (const name of ['next', 'next', 'fail [isFatal]', 'Undo']) {
      await button(page, name).click();
      expect(await isWithin(page.locator('.state.active'), view), name).toBe(true);
    }
    const row = page.getByRole('link', { name: 'to failed' }).last();
    expect(await isWithin(row, view)).toBe(false);
    await page.keyboard.press('Tab');
    await row.focus();
    expect(await isWithin(row, view)).toBe(true);
    await row.press('Enter');
    expect([await isWithin(page.locator('.match'), view), await zoom()]).toEqual([true, before]);
  });
});
