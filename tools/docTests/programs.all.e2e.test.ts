/** Runs the example programs as a user would, and checks their output. */
import { spawn } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { projectWith } from '../../cli/testSupport/project.fixture.js';
import { raftScenarios } from '../../properties/protocols/labScenarios/raft/raftScenarios.js';

const folder = fileURLToPath(new URL('../../examples', import.meta.url));

/**
 * Runs a program to its end. Returns its stdout and stderr, plus its exit code if that is not 0.
 */
function outputOf(program: string, args: readonly string[] = [], cwd = folder): Promise<string> {
  const { NODE_OPTIONS: _, NODE_ENV: __, ...env } = process.env;
  const child = spawn(process.execPath, [program, ...args], { cwd, env });
  let text = '';
  child.stdout.setEncoding('utf8').on('data', (part: string) => (text += part));
  child.stderr.setEncoding('utf8').on('data', (part: string) => (text += part));
  return new Promise((resolve) => {
    child.once('close', (code) => resolve(code === 0 ? text : `${text}ended with ${code}`));
  });
}

/** Parses a table of orders into each order's steps and their times. */
function journals(text: string): Map<string, readonly (readonly [what: string, atMs: number])[]> {
  const rows = text.matchAll(/^(\w+) +(?:shipped|cancelled) +(placed .*)$/gmu);
  return new Map(
    [...rows].map(([, key = '', steps = '']) => [
      key,
      [...steps.matchAll(/([a-z ]+) (\d+)(?:, )?/gu)].map(([, step = '', ms]) => [
        step,
        Number(ms),
      ]),
    ]),
  );
}

const stepNames = (journal: readonly (readonly [string, number])[] = []) =>
  journal.map(([step]) => step);

/** Checks that at least `ms` passed between two steps, allowing 1 ms for rounding. */
function expectWaited(
  journal: readonly (readonly [string, number])[] | undefined,
  from: string,
  to: string,
  ms: number,
): void {
  const at = new Map(journal);
  expect(at.get(to)! - at.get(from)!).toBeGreaterThanOrEqual(ms - 1);
}

describe('the counter', () => {
  it('keeps counting after its leader stops', async () => {
    expect(await outputOf('counter.js')).toBe('41\n42\n42\n');
  });
});

describe('the isolated leader', () => {
  it('is replaced by votes that the example prints', async () => {
    const lines = (await outputOf('isolateLeader.js')).trim().split('\n');
    const [oldLeader, newLeader] = [lines[0]!.slice(0, 2), lines.at(-1)!.slice(0, 2)];
    expect(newLeader).not.toBe(oldLeader);
    expect(lines.at(-2)).toMatch(new RegExp(`→ ${newLeader} RequestVoteResponse`, 'u'));
    expect(lines.slice(1).join()).not.toContain(oldLeader);
  });
});

describe('the turnstile', () => {
  it('passes its simulations, and a coin survives the leader', async () => {
    expect(await outputOf('turnstile.js')).toBe('10 simulated clusters passed\nunlocked\n');
  });
});

describe('the check of a protocol', () => {
  it('reports the runs that passed', async () => {
    const text = await outputOf('protocols/check.js', ['twoPhaseCommit', '--runs', '100']);
    expect(text).toMatch(/^100 runs with \d+ steps passed\n$/u);
  });
});

describe('the check of a minimal Raft', () => {
  it('reports the runs and scenarios that passed', async () => {
    const text = await outputOf('ownRaft/check.js', ['--runs', '30']);
    expect(text).toMatch(
      /^(?:raftchart: lab 2D: running .*\n){3}30 runs and 28 scenarios passed\n$/u,
    );
  });
});

describe('the skeleton of a Raft', () => {
  const skeleton = `${folder}/ownRaft/skeleton`;

  /** Runs the tests of a copy under `node:test`, with this text in place of its Raft. */
  function testOutputOf(raft: string, pattern: string): Promise<string> {
    const copy = projectWith({}).folder;
    cpSync(skeleton, copy, { recursive: true });
    writeFileSync(`${copy}/raft.js`, raft);
    return outputOf(
      '--test-reporter=tap',
      [`--test-name-pattern=${pattern}`, 'raft.test.js'],
      copy,
    );
  }

  it('has a test for each scenario, which says what to write first', async () => {
    const text = await testOutputOf(readFileSync(`${skeleton}/raft.js`, 'utf8'), '2');
    const names = [...text.matchAll(/^not ok \d+ - 2[A-D] (\w+)$/gmu)].map(([, name]) => name);
    expect(names).toEqual(raftScenarios.map(({ name }) => name));
    expect(text).toContain('2A: write ticker');
    expect(text).not.toContain('unhandledRejection');
  });

  it('passes with an async solution, and exits by itself', async () => {
    const solution = `
      import { setTimeout as sleep } from 'node:timers/promises';
      import { Raft as Solution } from './node_modules/raftchart/examples/ownRaft/raft.js';
      export class Raft extends Solution {
        async setTimer(ms, run) {
          const own = (this.timer = {});
          await sleep(ms);
          if (this.timer === own) run();
        }
      }`;
    expect(await testOutputOf(solution, 'Election|Persist')).toMatch(/# pass 6\n# fail 0/u);
  });

  it('has strict types', async () => {
    const flags = '--ignoreConfig --noEmit --strict --allowJs --skipLibCheck --module nodenext';
    const args = [...flags.split(' '), '--types', 'node', 'ownRaft/skeleton/raft.test.js'];
    expect(await outputOf('../node_modules/typescript/bin/tsc', args)).toBe('');
  });
});

describe('the bank', () => {
  it('moves money between accounts of two clusters, or aborts the transfer', async () => {
    const lines = ['ann and zoe have [ 30, 20 ]', 'ann has too little'];
    expect(await outputOf('reference/transfers.js')).toBe(`${lines.join('\n')}\n`);
  });
});

// Run concurrently, because they mostly wait for timers.
describe.concurrent('the orders', () => {
  it('each see every timer fire once, although the leader dies while all are pending', async () => {
    const text = await outputOf('order/leaderDies.js');
    expect(text).toMatch(/^leader s[123] has stopped; 4 orders wait for their timers$/mu);
    const table = journals(text);
    expect([...table.keys()], text).toEqual(['ann', 'bob', 'cora', 'dave']);
    for (const key of ['ann', 'bob']) {
      const journal = table.get(key);
      expect(stepNames(journal), text).toEqual(['placed', 'reminded', 'paid', 'shipped']);
      expectWaited(journal, 'placed', 'reminded', 200);
      expectWaited(journal, 'paid', 'shipped', 200);
    }
    for (const key of ['cora', 'dave']) {
      const journal = table.get(key);
      expect(stepNames(journal), text).toEqual(['placed', 'reminded', 'given up']);
      expectWaited(journal, 'placed', 'reminded', 200);
      expectWaited(journal, 'placed', 'given up', 5_000);
    }
  });

  it('see their timers fire after the whole cluster has restarted from its disks', async () => {
    const text = await outputOf('order/wholeClusterRestarts.js');
    expect(text).toContain('all servers have stopped');
    const journal = journals(text).get('ann');
    expect(stepNames(journal), text).toEqual(['placed', 'reminded', 'given up']);
    expectWaited(journal, 'placed', 'given up', 900);
  });
});

describe('the MapReduce job', () => {
  it('writes its outputs, is rejected a second time, and can be cancelled', async () => {
    const text = await outputOf('mapReduce/runJob.js');
    const states = 'mapping, reducing, publishing, done';
    const lines = [states, 'eilv evil live vile', 'opst post spot stop'];
    const ends = ['refused: outputs exist already', 'cancelled'];
    expect(text).toBe(`${[...lines, ...ends].join('\n')}\n`);
  });
});
