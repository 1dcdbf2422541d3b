/** Builds the React example with Vite, and clicks through it in a real browser. */
import { fileURLToPath } from 'node:url';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import {
  type BuiltPage,
  buildPage,
  type OpenPage,
  openPage,
} from '../../services/replicated/testSupport/reactPage.fixture.js';
import { eventually } from '../../testSupport/eventually.js';
import { needs } from '../../testSupport/programs.js';
import { chromiumProgram } from '../../ui/testSupport/browser.fixture.js';

const folder = fileURLToPath(new URL('../../examples/reference/react', import.meta.url));

let built: BuiltPage;
beforeAll(async () => {
  built = await buildPage(folder);
});

describe('the bundle of the page', () => {
  it('contains the library and no Node built-ins', () => {
    expect(built.warnings).toEqual([]);
    expect(built.code).toContain('RAFT_NOT_LEADER');
    expect(built.code).not.toMatch(/(?:from|import|require)\s*\(?\s*["'`]node:/u);
    expect(built.code).not.toContain('browser-external');
  });
});

describe('the page', needs(chromiumProgram), () => {
  let opened: OpenPage;
  let page: Page;

  beforeAll(async () => {
    // Speed up the timers, but keep them slower than the test's clicks.
    opened = await openPage(built, '?pace=2');
    ({ page } = opened);
    await waitForLeader();
  });
  afterAll(() => opened?.close());

  const waitForLeader = () =>
    page
      .getByRole('status')
      .filter({ hasText: /^s\d leads$/u })
      .waitFor();
  const click = (name: string | RegExp) => page.getByRole('button', { name }).click();
  const itemOf = (key: number) =>
    page.locator('.order').filter({ hasText: new RegExp(`order ${key}(?!\\d)`, 'u') });
  const waitUntilPlaced = (key: number) =>
    itemOf(key)
      .getByText(/^placed/u)
      .waitFor();
  /** Returns the steps of an order once it is shipped or cancelled. */
  const journal = async (key: number, end: 'shipped' | 'cancelled') => {
    await itemOf(key).locator('.state', { hasText: end }).waitFor();
    const steps = await itemOf(key).getByRole('listitem').allTextContents();
    return steps.map((step) => step.replace(/ [\d.]+ s$/u, ''));
  };

  it('shows three servers and the leader', async () => {
    expect(await page.locator('.server').count()).toBe(3);
    await page.locator('.server[data-role=leader]').waitFor();
  });

  it('keeps orders and their timers when the leader dies', async () => {
    await click('Sencha');
    await waitUntilPlaced(1);
    await click('Assam');
    await waitUntilPlaced(2);
    await click('Pay order 2');
    await click('Kill the leader');
    // Under CPU contention the reminder may come before the payment.
    const steps = (await journal(2, 'shipped')).filter((step) => step !== 'reminded');
    expect(steps).toEqual(['placed', 'paid', 'shipped']);
    expect(await journal(1, 'cancelled')).toEqual(['placed', 'reminded', 'given up']);
    await waitForLeader();
    expect(await page.locator('.server[data-role=stopped]').count()).toBe(1);
  });

  it('lets a restarted server catch up, and continues when the next leader dies', async () => {
    await click(/^Restart s\d$/u);
    await click('Oolong');
    await waitUntilPlaced(3);
    await eventually(async () => {
      const figures = await page.locator('.server dl').allTextContents();
      expect(new Set(figures).size, figures.join()).toBe(1);
    });
    await click('Kill the leader');
    await click('Cancel order 3');
    expect(await journal(3, 'cancelled')).toContain('cancelled');
  });

  it('makes no progress without a majority, and recovers with one', async () => {
    await click('Kill the leader');
    await page.getByRole('status').filter({ hasText: 'no majority' }).waitFor();
    await page
      .getByRole('button', { name: /^Restart s\d$/u })
      .first()
      .click();
    await waitForLeader();
    await click('Rooibos');
    await waitUntilPlaced(4);
  });

  it('can be operated by keyboard', async () => {
    const pay = page.getByRole('button', { name: 'Pay order 4' });
    await pay.focus();
    await page.keyboard.press('Enter');
    expect(await journal(4, 'shipped')).toContain('paid');
  });

  it('logs no warnings or errors to the console', () => {
    expect(opened.problems).toEqual([]);
  });
});
