import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { pathToFileURL } from 'node:url';
import { expect, it, onTestFinished } from 'vitest';
import { needs } from '../../../testSupport/programs.js';
import { chromiumProgram, launchChromium } from '../../../ui/testSupport/browser.fixture.js';
import { AsyncRaft } from '../../evidence/ownRaft/asyncRaft.js';
import { assertRaftAsync } from './assertRaft.js';

it('the page opens at the first wrong step, with the logs', needs(chromiumProgram), async () => {
  const reportDirectory = mkdtempSync(`${tmpdir()}/own-raft-`);
  onTestFinished(() => rmSync(reportDirectory, { recursive: true }));
  const { report } = await assertRaftAsync({
    make: (host) => new AsyncRaft(host, 'commitsOldTerm'),
    reportDirectory,
  }).catch((error) => error);
  const browser = await launchChromium();
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  await page.goto(pathToFileURL(`${report}/page.html`).href);
  const grid = page.getByRole('group', { name: 'The last entries of each log' });
  expect(await page.textContent('header')).toContain('Figure 2, Leaders');
  expect(await grid.textContent()).toMatch(/s0.*s1.*s2.*the first wrong step/u);
  await page.getByRole('button', { name: 'Go to the violation' }).click();
  expect(await grid.textContent()).toContain('the violation');
});
