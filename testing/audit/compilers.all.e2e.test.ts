/** Checks pure and impure guards of a TypeScript project, in the forms that compilers give them. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';

const pure = [
  'n < MAX && n < local && n < shared.MAX && n < RENAMED',
  'double(n) < FROZEN.user.max',
  'priceOf("a") > 0',
  'Color.Red !== Size.Small',
  'plans[n ? "pro" : "free"].seats > 0',
  'planOf("pro").seats > 0',
  'Object.values(plans).some(({ seats }) => seats > n)',
  'steps.find((step) => step.id === n)?.name === "a"',
  'steps.reduce((sum, step) => sum + step.id, 0) > n',
  'roles.includes("a") && tags.has("a") && rates.get("a") === 1',
  '"a b".replace(spaces, "") === "ab" && word.test("a")',
  'rules.every((rule) => rule(n))',
  'below(n)',
  '_.isEqual([n], [0])',
  'new Money(n).isZero()',
  'factorial(5) > Math.max(n, 1)',
  'produce({ n }, (draft) => void draft.n++).n > 0',
  'isDeepStrictEqual([n], [0]) && matchesState("a", "a")',
];
/** Guards, with the name that the warning has. */
const impure = [
  ['online', 'online'],
  ['shared.online', 'online'],
  ['handler()', 'handler'],
  ['OPEN.max > n', 'OPEN'],
  ['SHALLOW.user.max > n', 'SHALLOW'],
  ['aliased.on', 'aliased'],
  ['returned.on', 'returned'],
  ['passed.on', 'passed'],
  ['outer.inner.on', 'outer'],
  ['rows[0].on', 'rows'],
  ['replaced()', 'replaced'],
  ['Rules.allows()', 'Rules'],
  ['secret.isOn()', 'secret'],
  ['[1].some((flag) => flag > 1) || flag', 'flag'],
  ['process.env.ON === "1"', 'process.env.ON'],
  ['existsSync("none")', 'existsSync'],
  ['globalThis.later === 1', 'later'],
  ['n > 0 && _.uniqueId() > 9', 'uniqueId'],
  ['deep()', 'deep'],
] as const;

const expressions = [...pure, ...impure.map(([it]) => it)];
const files = {
  'node_modules/flags/package.json': '{ "type": "module", "main": "index.js" }',
  'node_modules/flags/index.js': `let on = false; export const set = () => (on = true);
    const a = () => on, b = () => a(), c = () => b(), d = () => c(), e = () => d();
    export const deep = () => e();`,
  'package.json': '{ "type": "module" }',
  'commonjs/package.json': '{}',
  'barrel.ts': "export * from './shared.js'; export { MAX as RENAMED } from './shared.js';",
  'shared.ts': `
    export const MAX = 3, OPEN = { max: 3 }, SHALLOW = Object.freeze({ user: { max: 3 } });
    export const FROZEN = Object.freeze({ user: Object.freeze({ max: 3 }) });
    export enum Color { Red, Blue = 'blue' }
    export function double(n: number) { return 2 * n; }
    const prices = { a: { net: 1 } };
    export const priceOf = (name: string) => prices[name].net;
    export let online = false, handler = () => false;
    export function connect() { online = true; handler = () => true; }`,
  'main.ts': `
    import { existsSync, writeFileSync } from 'node:fs';
    import { isDeepStrictEqual } from 'node:util';
    import { deep } from 'flags';
    import { produce } from 'immer';
    import _ from 'lodash';
    import { checkChart } from 'raftchart/testing';
    import { assign, createMachine, matchesState } from 'xstate';
    import { Color, connect, double, FROZEN, handler, MAX, OPEN, online, priceOf, RENAMED, SHALLOW }
      from './barrel.js';
    import * as shared from './shared.js';
    enum Size { Small = 's' }
    let local = 3, flag = false, replaced = () => false;
    const plans = { free: { seats: 1 }, pro: { seats: 5 } }, planOf = (name) => plans[name];
    const steps = [{ id: 0, name: 'a' }], roles = ['a'], rules = [(n) => n < MAX];
    const tags = new Set(['a']), rates = new Map([['a', 1]]), spaces = / /g, word = /a/;
    function belowOf(options) { return (n) => n < options.max; }
    const below = belowOf({ max: 1 }), factorial = (n) => (n < 2 ? 1 : n * factorial(n - 1));
    class Money { constructor(public cents) {} isZero() { return this.cents === 0; } }
    class Rules { static allows() { return false; } }
    class Secret { #on = false; isOn() { return this.#on; } set() { this.#on = true; } }
    const secret = Object.freeze(new Secret()), rows = [{ on: false }];
    const aliased = { on: false }, returned = { on: false }, passed = { on: false };
    const inner = { on: false }, outer = { inner }, api = { getAll: () => returned };
    const setup = (passed) => { passed['on'] = true; };
    globalThis.change = () => {
      const alias = aliased;
      alias.on = api.getAll().on = inner.on = flag = true;
      replaced = Rules.allows = () => true;
      for (const row of rows) row.on = true;
      setup(passed);
      return [connect, OPEN, SHALLOW];
    };
    const initial = { n: 0, items: [] };
    const guards = [${expressions.map((it) => `({ context: { n } }) => ${it}`).join()}];
    const causes = guards.map((guard) => {
      const on = { go: { guard }, reset: { actions: [assign(() => initial), () => double(MAX)] } };
      const options = { invariants: { Any: () => true }, onWarning() {} };
      const { ok, warnings } = checkChart(createMachine({ context: initial, on }), options);
      return ok ? '' : warnings[0];
    });
    writeFileSync('causes.json', JSON.stringify(causes));`,
  'vitest.config.js': 'export default { test: { server: { deps: { external: [/dist/] } } } };',
  'main.test.ts': "import './main.js'; it('loads', () => {});",
};

const folder = mkdtempSync(path.join(tmpdir(), 'raftchart-purity-'));
afterAll(() => rmSync(folder, { recursive: true }));
beforeAll(() => {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(path.join(folder, name, '..'), { recursive: true });
    writeFileSync(path.join(folder, name), text);
  }
  symlinkSync(path.resolve(), path.join(folder, 'node_modules/raftchart'));
  for (const name of ['xstate', 'immer', 'lodash', '.bin'])
    symlinkSync(path.resolve('node_modules', name), path.join(folder, 'node_modules', name));
});

const tsc = (kind: string) =>
  `node_modules/.bin/tsc main.ts --noCheck --target es2022 --module ${kind} --outDir ${kind}`;

it.each([
  ['tsc, as ES modules', [tsc('es2022'), 'es2022/main.js']],
  ['tsc, as CommonJS', [tsc('commonjs'), 'commonjs/main.js']],
  ['vitest', ['node_modules/.bin/vitest run --globals']],
])('proves only the pure guards under %s', (_, commands) => {
  const result = path.join(folder, 'causes.json');
  rmSync(result, { force: true });
  for (const command of commands)
    execFileSync(process.execPath, command.split(' '), { cwd: folder });
  expect(JSON.parse(readFileSync(result, 'utf8'))).toEqual([
    ...pure.map(() => ''),
    ...impure.map(([, name]) => expect.stringContaining(name)),
  ]);
});
