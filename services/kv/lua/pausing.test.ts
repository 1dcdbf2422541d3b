/** Runs scripts with a pause at every possible point, and compares them with runs without one. */
import { describe, expect, it } from 'vitest';
import { slow } from '../../../testSupport/sampling.js';
import { latin1 } from '../../platform/redis/protocol/latin1.js';
import { chunks } from '../testSupport/corpus.fixture.js';
import { randomChunk, seededRandom } from '../testSupport/programs.fixture.js';
import { echoHost, runLua } from '../testSupport/runLua.fixture.js';
import { type CompiledScript, compileScript, runScript, runScriptInSteps } from './engine.js';

const input = { sha: 'sha', keys: ['k'], args: ['a'], stepsMax: 20_000_000 };

function runWithPauses(source: string, stepsPerPause?: number, onPause?: () => void) {
  const run = runScriptInSteps(
    compileScript(source) as CompiledScript,
    input,
    echoHost,
    stepsPerPause,
  );
  let [steps, stretchMax, pauseCount] = [0, 0, 0];
  for (let step = run.next(); ; step = run.next(), pauseCount++) {
    const stretch = step.done === true ? step.value.steps : step.value;
    steps += stretch;
    stretchMax = Math.max(stretchMax, stretch);
    if (step.done === true)
      return { text: latin1(step.value.reply), steps, stretchMax, pauseCount };
    onPause?.();
  }
}

/** Returns the number of pauses. Another script runs during each of them. */
function expectSameRun(source: string): number {
  const code = compileScript(source);
  if (code instanceof Uint8Array) return 0;
  const { reply, steps, isAborted } = runScript(code, { ...input, stepsMax: 200_000 }, echoHost);
  if (isAborted) return 0;
  const paused = runWithPauses(source, 0, () => void runLua('return tostring({}) .. #KEYS'));
  expect([paused.text, paused.steps], source).toEqual([latin1(reply), steps]);
  return paused.pauseCount;
}

const counter = 'local n, log = 0, {} local function f(x) n = n + 1 log[n] = n return x end ';

describe('a script that pauses', () => {
  it.each([
    'return {f(1) + f(2), n * f(3), f(nil) or f(4), f(5) and f(6), f("a") .. f("b"), n}',
    'local t = {f(1), [f("k")] = f(2), f(3), x = f(4), f(5)} return {t[f(1)], t.k, t[2], t.x, #t}',
    'local t, u = {}, {} f(t)[f(1)] = f(2) t[f(2)], f(u).x, n = f(3), f(4), f(5) return {t, u.x}',
    'local o = {m = function(self, a, b) return f(a + b) end} return f(o):m(f(1), f(2))',
    'for i = f(1), f("3"), f(0.5) do f(i) i = 9 end return log',
    'for k, v in f(pairs)(f({5, 6})) do local function g() return f(k + v) end g() end return log',
    'while f(n) < 4 do f() end repeat local x = f(n) until f(x) > 8 return log',
    'if f(false) then f(1) elseif f(nil) then f(2) else f(3) end if f(1) then f(4) end return n',
    'local function g(k) if k == 0 then return f(f(1), f(2)) end return g(k - 1) end return g(3)',
    'return {pcall(pcall, function() f() error("x") end)}',
    'return {xpcall(function() f() f(nil).x = 1 end, function(e) return f(e) end)}',
    'local c = setmetatable({}, {__call = function(_, x) return f(x) + 1 end}) return c(f(1))',
    'local t = setmetatable({}, {__index = function(_, k) return f(k) end}) return t[f(1)]+t[2]',
    'local t = {3, 1, 2, 5, 4} table.sort(t, function(a, b) return f(a < b) end) return {t, n}',
    'return {("abc"):gsub(".", f), redis.call("echo", f(KEYS[1])), tostring({}), f(tostring({}))}',
    'local s = "" for i = 1, 3 do s = s .. f(i) end f() error(s)',
  ])('gives the same reply for the same steps: %s', (source) => {
    expect(expectSameRun(counter + source)).toBeGreaterThan(1);
  });

  it('does so for the corpus and for generated programs', slow, () => {
    const random = seededRandom(7);
    const sources = [...chunks, ...Array.from({ length: 100 }, () => randomChunk(random))];
    expect(sources.reduce((sum, source) => sum + expectSameRun(source), 0)).toBeGreaterThan(1_000);
  });

  it.each([
    'for i = 1, 2e5 do end',
    'pcall(function() for i = 1, 2e5 do end end)',
    'local function f(n) if n > 0 then return f(n - 1) end end f(5e4)',
    'local t = {} for i = 1, 2e4 do t[i] = -i end table.sort(t) return t',
    'return ("a"):rep(1e5):gsub(".", "b")',
    'return ("a"):rep(500):find(".-b")',
  ])('takes short stretches: %s', slow, (source) => {
    const { steps, stretchMax } = runWithPauses(source);
    expect(steps).toBeGreaterThan(300_000);
    expect(stretchMax).toBeLessThan(100_000);
  });

  it('reaches the limit of depth, and not the end of the stack', () => {
    for (const call of ['1 + f()', 'f(1, f())', 'pcall(f) + 1', '({[1] = f()})'])
      expect(runWithPauses(`local function f() return ${call} end f()`, 500).text).toContain(
        'depth',
      );
  });

  it('is stopped if it cannot pause for too long', () => {
    const loop = 'while true do local _ = long == long end';
    const source = `local long = ("x"):rep(2^20)
      return setmetatable({}, {__index = function() ${loop} end}).x`;
    expect(runWithPauses(source).text).toContain('limit of steps');
  });
});

describe('the memory of a script that pauses', () => {
  const allocate = (use: string) =>
    `local ballast, kept, s = ("x"):rep(105 * 2^20), {}, ("x"):rep(240)
    for i = 1, 7e4 do local t = {s .. "y", s} ${use} end return 1`;

  it('does not include garbage', slow, () => {
    expect(latin1(runLua(allocate(''), 1e9).reply)).toContain('limit of memory');
    expect(runWithPauses(allocate('')).text).toBe(':1');
  });

  it.each(['kept[i] = t', 'local old = kept kept = function() return old, t end'])(
    'includes what it can reach: %s',
    slow,
    (use) => expect(runWithPauses(allocate(use)).text).toContain('limit of memory'),
  );

  it('includes a long string of which it keeps a part', slow, () => {
    const source = 'local t = {} for i = 1, 200 do t[i] = ("x"):rep(2^20):sub(1, 20) end';
    expect(runWithPauses(source).text).toContain('limit of memory');
  });
});
