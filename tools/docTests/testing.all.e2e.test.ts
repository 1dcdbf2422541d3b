/**
 * Runs the example tests for Node's test runner as a user would. Vitest runs its own examples
 * directly.
 */
import { spawnSync } from 'node:child_process';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { needs } from '../../properties/testSupport/programs.js';
import {
  browserProgram,
  chromiumPath,
} from '../../services/replicated/testSupport/reactPage.fixture.js';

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

describe('the search box', needs(browserProgram), () => {
  it('follows its chart as a React component, and as a page under Playwright', () => {
    const { status, stdout } = runNodeTest('testing/search/searchUnderPlaywright.test.js');
    expect(stdout).toContain('cancel → xstate.done.actor.load: idle');
    expect(stdout).toContain('the component follows its chart');
    expect(stdout).toContain('fail 0');
    expect(status).toBe(0);
  });
});

describe('a custom disk', () => {
  it('passes its contract under the test runner of Node, and a faulty disk fails it', () => {
    const { status, stdout } = runNodeTest('contracts/mapDiskUnderNode.test.js');
    expect(stdout).toContain('synced');
    expect(stdout).toContain('no write before it is durable');
    expect(stdout).toContain('fails the disk contract');
    expect(stdout).toContain('fail 0');
    expect(status).toBe(0);
  });
});
