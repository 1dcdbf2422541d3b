/** Explores the page of a large chart in Chromium, and compares its steps with XState's. */
import { expect, it, onTestFinished } from 'vitest';
import { createActor, createMachine, SimulatedClock } from 'xstate';
import { needs } from '../../testSupport/programs.js';
import { chromiumProgram, launchChromium } from '../../ui/testSupport/browser.fixture.js';
import { chartOf } from '../chart.js';
import { pipelineOf, wristwatch } from '../testSupport/largeCharts.fixture.js';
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
