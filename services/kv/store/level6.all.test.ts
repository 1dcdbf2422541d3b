/** What feature level 6 changes in the store, and that entries below it keep their results. */
import { describe, expect, it } from 'vitest';
import { LimitedStore } from '../testSupport/limitedStore.fixture.js';
import { plainReply } from '../testSupport/testStore.fixture.js';
import { encodeAdoption, encodeScriptLimit, inheritedFlag } from './groupState/groupSettings.js';

function storeAt(level: 5 | 6): LimitedStore {
  const store = new LimitedStore();
  if (level === 6) store.submit(encodeAdoption());
  return store;
}

describe('the lag of a consumer group', () => {
  it.each([
    [5, 'XTRIM s MAXLEN 2', [5, 3]],
    [6, 'XTRIM s MAXLEN 2', [2, 0]],
    [6, 'XTRIM s MAXLEN 0', [0, 0]],
    [6, 'XDEL s 2', [null, 0]],
  ] as const)('at level %i after %s', (level, removal, lags) => {
    const store = storeAt(level);
    const lag = () => (store.run('XINFO GROUPS s') as unknown[][])[0]!.at(-1);
    for (let id = 1; id <= 6; id++) store.run(`XADD s ${id} f v`);
    store.run('XGROUP CREATE s g 0');
    store.run('XREADGROUP GROUP g c COUNT 1 STREAMS s >');
    store.run(removal);
    const before = lag();
    store.run('XREADGROUP GROUP g c STREAMS s >');
    expect([before, lag()]).toEqual(lags);
  });
});

describe('a script', () => {
  const run = (store: LimitedStore, source: string, ...args: string[]) =>
    store.run(['EVAL', source, '0', ...args]);

  it.each([
    'while true do end',
    'repeat until false',
    'local t, n = { 1 }, 0 while true do local v = t[1] if not v then break end n = n + v end',
    'for i = 1, math.huge do end',
    'local a, b = 0, 1 while a < b do local m = math.floor((a + b) / 2) a = m end',
    "local s, i = 'a b', 1 while i do i = s:find(' ', i) end",
    'local function f(n) if n then return f(n[1]) end end local n = {} n[1] = { n } f(n)',
    'pcall(function() while true do for _, v in ipairs(ARGV) do return v end end end)',
    'local i, sum = 1, 0 while i <= 10 do sum = sum + math.abs(i) end',
    'local t = { 1 } pcall(function() while #t > 0 do local _ = t[1] end end)',
  ])('ends early, and is rolled back, in %s', (loop) => {
    const store = storeAt(6);
    expect(run(store, `redis.call('SET', 'k', 1) ${loop}`)).toContain('has no exit');
    expect(store.cost.steps).toBeLessThan(50_000_000);
    expect(store.run('GET k')).toBeNull();
  });

  it.each([
    'for _ = 1, n do repeat until true end',
    'for j = 1, math.huge do if j == n then break end end',
    "for _ in ('a'):rep(2e5):gmatch('a') do end",
    "redis.call('SET', 'n', 200) while redis.call('DECR', 'n') > 0 do for _ = 1, 1e4 do end end",
    'math.randomseed(1) while math.random(2e5) > 1 do end',
    'while true do i = i + 1 local done = i == n if done then break end end',
    'local t = { 0 } while t[1] < n do t[1] = t[1] + 1 end',
    'local function type() i = i + 1 end while i < n do type() end',
  ])('finishes %s', (loop) => {
    expect(run(storeAt(6), `local i, n = 0, 1000009 ${loop} return 1`)).toBe(1);
  });

  it('runs a loop without an exit up to its limit of steps at level 5', () => {
    const store = storeAt(5);
    store.limits = { stepsMax: 5_000_000 };
    expect(run(store, 'while true do end')).toContain('the command exceeded the limit of steps');
  });

  it('decodes and encodes 4 MB of JSON in short slices', () => {
    const records = Array.from({ length: 80_000 }, (_, id) => ({
      id,
      name: `user${id}`,
      tags: ['a', 'b'],
    }));
    const store = storeAt(6);
    const source = 'return cjson.encode(select(2, pcall(cjson.decode, ARGV[1]))) == ARGV[1]';
    expect(run(store, source, JSON.stringify(records))).toBe(1);
    expect(store.cost.blockSteps).toBeLessThan(store.cost.steps / 5);
  });

  it("obeys the operator's limit, which a snapshot keeps", () => {
    const [store, restored] = [storeAt(6), storeAt(5)];
    const loop = 'for i = 1, 1e5 do end return 1';
    expect(plainReply(store.submit(encodeScriptLimit(100_000)))).toBe('OK');
    restored.group.restore(store.group.snapshot());
    expect(run(restored, loop)).toContain('limit of steps');
    restored.submit(encodeScriptLimit(0));
    restored.submit(encodeScriptLimit(100_000, inheritedFlag));
    expect(run(restored, loop)).toBe(1);
  });
});
