/**
 * Runs the example tests for Node's test runner as a user would. Vitest runs its own examples
 * directly.
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { buildPage, openPage } from '../../services/replicated/testSupport/reactPage.fixture.js';
import { needs } from '../../testSupport/programs.js';
import { chromiumPath, chromiumProgram } from '../../ui/testSupport/browser.fixture.js';
import { documentBlocks } from './documentBlocks.fixture.js';

/** Runs a file under Node's test runner. */
function runNodeTest(file: string) {
  const { NODE_OPTIONS: _, ...inherited } = process.env;
  const env = { ...inherited, CHROMIUM: chromiumPath };
  const cwd = fileURLToPath(new URL('../../examples', import.meta.url));
  return spawnSync(process.execPath, ['--test', file], { cwd, env, encoding: 'utf8' });
}

describe('the orders', () => {
  it('pass under the test runner of Node', () => {
    const { status, stdout } = runNodeTest('testing/orderUnderNode.test.js');
    expect(stdout).toContain('pass 2');
    expect(status).toBe(0);
  });
});

describe('the @xstate/test model of a counter', () => {
  it('drives the test cluster through leader crashes', () => {
    const { status, stdout } = runNodeTest('testing/clusterModel.test.js');
    expect(stdout).toMatch(/addWhileLeaderCrashes.*restart.*crashLeader/u);
    expect(stdout).toContain('fail 0');
    expect(status).toBe(0);
  });
});

describe('the search box', needs(chromiumProgram), () => {
  it('follows its chart as a React component, and as a page under Playwright', () => {
    const { status, stdout } = runNodeTest('testing/search/searchUnderPlaywright.test.js');
    expect(stdout).toContain('cancel → xstate.done.actor.load: idle');
    expect(stdout).toContain('the component follows its chart');
    expect(stdout).toContain('fail 0');
    expect(status).toBe(0);
  });
});

/** The part of vitest that the guide's React test uses, for a browser. It shows the result. */
const vitestInBrowser = `
export const expect = (actual) => ({
  toBe(expected) {
    if (actual !== expected) throw new Error(actual + ' is not ' + expected);
  },
});
export async function test(_, body) {
  const result = await body().then(() => 'passed', String);
  document.body.appendChild(document.createElement('pre')).textContent = result;
}`;

describe('the guide to testing user interfaces', needs(chromiumProgram), () => {
  let folder: string;

  beforeAll(() => {
    // The folder is inside the project, so that the files can import `raftchart` by name.
    folder = mkdtempSync(fileURLToPath(new URL('../../.documents-', import.meta.url)));
    writeFileSync(`${folder}/vitest.js`, vitestInBrowser);
    for (const { page, file, text } of documentBlocks()) {
      if (page === 'docs/2-guides/testing/user-interfaces.md' && file !== undefined)
        writeFileSync(`${folder}/${file}`, text.replace("'vitest'", "'./vitest.js'"));
    }
  });
  afterAll(() => rmSync(folder, { recursive: true }));

  it('has a React test that passes', async () => {
    const opened = await openPage(await buildPage(`${folder}/Search.test.jsx`));
    try {
      expect(await opened.page.locator('pre').textContent()).toBe('passed');
    } finally {
      await opened.close();
    }
  });

  it('has a Playwright test that passes', () => {
    const { status, stdout } = runNodeTest(`${folder}/notice.test.js`);
    expect(stdout).toContain('saved: quiet, slowly');
    expect(status).toBe(0);
  });
});

describe('a custom disk', () => {
  it('passes its contract under the test runner of Node, and a faulty disk fails it', () => {
    const { status, stdout } = runNodeTest('reference/contracts/mapDiskUnderNode.test.js');
    expect(stdout).toContain('synced');
    expect(stdout).toContain('no write before it is durable');
    expect(stdout).toContain('fails the disk contract');
    expect(stdout).toContain('fail 0');
    expect(status).toBe(0);
  });
});
