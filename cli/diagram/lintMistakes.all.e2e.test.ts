/** Plants one mistake in each file of a project, beside similar files that are correct. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { LintRule } from '../../diagram/lint/lintRules.js';
import { mainPath } from '../testSupport/commandRun.fixture.js';

/** For each rule, the fields of the state `a` in machines that break that rule only. */
type Cases = Partial<Record<LintRule | 'nothing', readonly string[]>>;

const feed = "invoke: { id: 'feed', src: 'feed' }";
const child = "invoke: { id: 'c', src: 'child' }";
const job = (fields: string) => `invoke: { id: 'job', src: 'job', onError: 'b', ${fields} }`;
const guard = (code: string) => `on: { go: { guard: ${code}, target: 'b' } }`;
const send = (to: string, type = 'ping') => `sendTo('${to}', { type: '${type}' })`;

const casesOf5: Cases = {
  'ignored-cond': ["on: { go: { cond: 'ok', target: 'b' } }", job("onDone: { cond: 'ok' }")],
  'unknown-key': [
    "enrty: 'save'",
    "actions: 'save'",
    "entry: { type: 'save', n: 1 }",
    'context: { n: 1 }',
    "on: { go: { taget: 'b' } }",
    "on: { go: { gaurd: 'ok', target: 'b' } }",
    "on: { after: { 5: 'b' } }",
    `${feed}, onError: 'b'`,
    job("onSuccess: 'b'"),
    "CANCEL: 'b'",
    "on: { go: { target: 'b', condition: 'ok' } }",
    `type: 'final', ${feed}`,
  ],
  'unused-key': [
    'strict: true',
    "on: { go: { target: 'b', internal: true } }",
    "type: 'parallel', initial: 'x', states: { x: {}, y: {} }",
  ],
  'invalid-value': [
    "type: 'finale'",
    "entry: { actions: 'save' }",
    guard("['ok', 'ok']"),
    guard('1 > 2'),
    "on: { 'mouse*': 'b' }",
    "on: { [{}.go]: 'b' }",
    "invoke: { id: 'job' }",
    'invoke: { src: Promise.resolve() }',
  ],
  'xstate4-leftover': [
    "onEntry: 'save'",
    "on: { go: { target: 'b', internal: false } }",
    "on: { go: { in: '#m.b', target: 'b' } }",
    "on: { 'done.invoke.job': 'b' }",
    job('data: {}'),
    job('onDone: { actions: assign({ n: ({ event }) => event.data }) }'),
    "invoke: { src: async () => 1, onError: 'b' }",
    guard('(ctx) => ctx.n > 1'),
    guard('({ n }) => n > 1'),
    'entry: assign({ n: (_, event) => event.n })',
    "entry: raise('skip')",
    "entry: send({ type: 'skip' })",
    "type: 'final', output: 1",
  ],
  'duplicate-key': ["on: { go: 'b', go: {} }", "on: { go: 'b' }, on: {}"],
  'duplicate-id': [
    "type: 'parallel', states: { x: { id: 'x' }, y: { id: 'x' } }",
    `${feed}, initial: 'x', states: { x: { ${feed} } }`,
  ],
  'undefined-name': [
    "entry: 'svae'",
    guard("not('okay')"),
    guard("stateIn('a.nowhere')"),
    "invoke: { src: 'fed' }",
    "entry: spawnChild('fed')",
    "after: { patience: 'b' }",
  ],
  'async-function': [
    guard('async () => false'),
    guard("not('slow')"),
    'entry: assign(async () => ({}))',
    'entry: assign({ n: async () => 1 })',
    'entry: enqueueActions(async () => {})',
  ],
  'missing-return': [guard('({ context }) => { context.n > 1 }'), 'entry: assign(() => { n: 1 })'],
  'discarded-action': [
    'entry: () => assign({ n: 1 })',
    "entry: enqueueActions(() => { raise({ type: 'skip' }); })",
  ],
  'missing-reenter': [
    "invoke: { src: 'job', onError: { target: 'a', actions: 'save' } }",
    "after: { 5: 'a' }",
    `${feed}, on: { retry: { target: 'a', actions: 'save' } }`,
  ],
  'unclear-reenter': ["after: { 5: 'b' }, on: { type: 'a' }"],
  'no-receiver': [
    "entry: raise({ type: 'skpi' })",
    "on: { go: { target: 'b', actions: raise({ type: 'go' }) } }",
    `${feed}, entry: ${send('fed')}`,
    `${feed}, on: { go: { target: 'b', actions: ${send('feed')} } }`,
    `${child}, entry: ${send('c', 'pong')}`,
    `${job('')}, entry: ${send('job')}`,
  ],
  'dead-transition': [
    "after: { 5: 'b', 9: 'b' }",
    "after: { 5: 'b' }, initial: 'x', states: { x: { after: { 9: '#m.b' } } }",
    "type: 'final', on: { retry: 'b' }",
    `${job('')}, onDone: 'b'`,
  ],
  nothing: [
    "entry: ['providedElsewhere', lost, lost.action(), raise({ type: lost.type })]",
    `after: { [lost.ms]: 'b', [process.env.NO_DELAY]: 'b' }, ${guard('not(lost)')}`,
    'entry: assign(({ context }) => { context.n++; })',
    'entry: async () => { await lost(); }',
    'entry: enqueueActions(({ enqueue }) => { enqueue(assign({})); enqueue.assign({}); })',
    "entry: () => console.log('; assign(')",
    guard('(ctx) => ctx.context.n > 1'),
    guard("stateIn('#m.a')"),
    "after: { 5: { target: 'a', reenter: true } }",
    "after: { 5: { target: 'a', reenter: false } }",
    "after: { 5: { target: 'b', guard: 'ok' }, 7: { actions: 'save' }, 9: 'b' }",
    "entry: raise({ type: 'mouse.up' }), on: { 'mouse.*': 'b' }",
    `${child}, exit: ${send('c')}`,
    `entry: [assign({ r: ({ spawn }) => spawn('feed', { id: 'own' }) }), ${send('own')}]`,
    "type: 'parallel', states: { x: {}, y: {} }, tags: [], meta: { any: 1 }",
  ],
};

const casesOf4: Cases = {
  'unknown-key': [guard("'ok'")],
  'unused-key': ["type: 'parallel', initial: 'gone', states: { x: {} }"],
  'async-function': ['on: { go: { cond: async () => false } }'],
  nothing: [
    "onEntry: send('skip'), on: { go: { cond: (ctx, event) => ctx.n > event.n } }",
    "invoke: { src: async () => 1, data: {}, onError: 'a' }",
    'entry: createModel({}, { actions: { save: () => ({}) } }).actions.save()',
  ],
};

const moduleOf = (fields: string, version: number) => `
  import { assign, createMachine, enqueueActions, fromCallback, fromPromise, not, raise, send,
    sendTo, spawnChild, stateIn } from 'xstate';
  import { createModel } from 'xstate/lib/model';
  import { lost } from './lost';
  const states = { a: { ${fields} }, b: { type: 'final' } };
  export default createMachine({ id: 'm', initial: 'a', on: { skip: '.b' }, states }, {
    actions: { save() {} },
    guards: { ok: () => true, slow: async () => true },
    ${version === 4 ? 'services' : 'actors'}: { job: fromPromise(lost), feed: fromCallback(lost),
      ${fields.includes(child) ? 'child: createMachine({ on: { ping: {} } })' : ''} },
  });`;

const folder = mkdtempSync(path.join(tmpdir(), 'raftchart-mistakes-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

function write(name: string, text: string): void {
  mkdirSync(path.join(folder, name, '..'), { recursive: true });
  writeFileSync(path.join(folder, name), text);
}

let findings: readonly { readonly file: string; readonly rule: string }[];
beforeAll(() => {
  write('5/app/main.ts', 'machine.provide({ actions: { providedElsewhere() {} } });');
  const args = [mainPath, 'lint', '*/*.js', '--strict', '--json'];
  const report = JSON.parse(String(spawnSync(process.execPath, args, { cwd: folder }).stdout));
  expect(report.errors).toEqual([]);
  findings = report.findings;
});

describe.each([
  [5, casesOf5],
  [4, casesOf4],
])('with XState %i, lint reports', (version, cases) => {
  write(`${version}/package.json`, `{ "dependencies": { "xstate": "^${version}.0.0" } }`);
  for (const [wanted, rows] of Object.entries(cases)) {
    for (const [i, fields] of rows.entries()) {
      const name = path.join(String(version), `${wanted}${i}.js`);
      write(name, moduleOf(fields, version));
      it(`${wanted} for ${fields}`, () => {
        const rules = findings.filter(({ file }) => file === name).map(({ rule }) => rule);
        expect(rules.join() || 'nothing').toBe(wanted);
      });
    }
  }
});
