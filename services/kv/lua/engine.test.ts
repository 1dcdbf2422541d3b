import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { sha1Hex } from '../../../actors/basics/sha1.js';
import { slow } from '../../../testSupport/sampling.js';
import { latin1, latin1Bytes } from '../../platform/redis/protocol/latin1.js';
import { chunks } from '../testSupport/corpus.fixture.js';
import { mutate, randomChunk, seededRandom } from '../testSupport/programs.fixture.js';
import { echoHost, runLua, textOfRun } from '../testSupport/runLua.fixture.js';
import { type CompiledScript, compileScript, runScript } from './engine.js';

describe('a script', () => {
  it('traverses a table in order of insertion, and sees no addresses', () => {
    const source = `
      local t, keys = {10, z = 1, [2.5] = 1, a = 1}, {}
      t.m = 1
      for key in pairs(t) do keys[#keys + 1] = key end
      return table.concat(keys, ' ') .. ' ' .. tostring(t) .. ' ' .. tostring(type)`;
    expect(textOfRun(source)).toBe('1 z 2.5 a m table: 0x00000001 function: 0x00000002');
  });

  it('takes its random numbers from the host', () => {
    const draw = (seed: number) =>
      runLua('return math.random(1e9)', 1000, { ...echoHost, random: () => seed }).reply;
    expect(draw(0.25)).toEqual(draw(0.25));
    expect(draw(0.25)).not.toEqual(draw(0.75));
  });

  it.each([
    'x = 1',
    'string.rep = nil',
    'rawset(redis, "call", 1)',
    'getmetatable("").__index = {}',
    'getmetatable(_G).__index = nil',
    'setmetatable(math, {})',
    'table.insert(cjson, 1)',
    'setmetatable({}, {__newindex = _G}).x = 1',
  ])('cannot change what runs share: %s', (source) => {
    expect(textOfRun(source)).toContain('Attempt to modify a readonly table');
  });

  it('leaves no settings or arguments behind', () => {
    runLua('cjson.encode_number_precision(1) KEYS[1] = 1 redis.setresp(3) error()');
    expect(textOfRun('return cjson.encode(1.25) .. #KEYS')).toBe('1.250');
    expect(textOfRun('return true')).toBe('1');
  });

  it('finds no property of JavaScript', () => {
    const names = '{"__proto__", "constructor", "length", "array", "metatable"}';
    const source = `for _, name in ipairs(${names}) do
      assert(({})[name] == nil and ('')[name] == nil and cjson.decode('{}')[name] == nil) end
      return cjson.encode(cjson.decode('{"__proto__":1}'))`;
    expect(textOfRun(source)).toBe('{"__proto__":1}');
  });

  it('costs the same steps in each run of its code', () => {
    const code = compileScript('return math.sin(1) + math.log(3) .. ARGV[1]') as CompiledScript;
    const input = { sha: '', keys: [], args: ['x'], stepsMax: 100_000 };
    expect(runScript(code, input, echoHost)).toEqual(runScript(code, input, echoHost));
  });

  it('builds a long string by appending, unless it keeps the intermediate strings', () => {
    const building = (use: string) =>
      `local s, t = '', {} for i = 1, 20000 do s = s .. '0123456789' ${use} end return #s`;
    expect(textOfRun(building(''))).toBe('200000');
    expect(textOfRun(building('t[i] = s'))).toContain('limit of memory');
  });
});

describe('pcall does not catch the limit of', () => {
  const guarded = (body: string) =>
    `for i = 1, 3 do xpcall(function() pcall(function() ${body} end) end, type) end return 1`;

  it.each([
    'while true do end',
    'repeat until false',
    'for i = 1, 1 / 0 do end',
    'for _ in type do end',
    'local function f() return f() end f()',
    'string.find(("a"):rep(40), ("a*"):rep(20) .. "b")',
    'string.find(("a"):rep(5000), ("a"):rep(2500) .. "b", 1, true)',
    'table.insert({}, -2^31, 1)',
    'local t = {} for i = 1, 15 do t = {t, t, t, t} end cmsgpack.pack(t)',
    'local t = {} for i = 1, 99 do t = {t, t} end cjson.encode(t)',
    'cjson.encode_sparse_array(false, 0) cjson.encode({[2^30] = 1})',
    'while true do redis.call("ping") end',
    'load(function() return " " end)',
  ])('steps: %s', (body) => {
    const outcome = runLua(guarded(body), 100_000);
    expect(outcome).toMatchObject({ isAborted: true, steps: 100_000 });
    expect(latin1(outcome.reply)).toMatch(/^-ERR Script exceeded the limit of steps/u);
  });

  it.each([
    'string.rep("x", 2^30)',
    'local s = "x" while true do s = s .. s end',
    'local s = ("x"):rep(2^20) table.concat({s:byte(1, 999)}, s)',
    'local s = ("x"):rep(2^20) string.gsub(("x"):rep(999), ".", {x = s})',
  ])('memory: %s', (body) => {
    expect(textOfRun(guarded(body))).toContain('exceeded the limit of memory');
  });

  /** Runs a function with a quarter of the host's stack in use. */
  function onUsedStack<T>(run: () => T): T {
    let capacity = 0;
    const descend = (depth: number, target: number): T => {
      capacity = Math.max(capacity, depth);
      return depth === target ? run() : descend(depth + 1, target);
    };
    expect(() => descend(0, -1)).toThrow(RangeError);
    return descend(0, Math.min(capacity >> 2, 2500));
  }

  const deepSum = `1${' + 1'.repeat(450)}`;
  const deepBlocks = `${'if 1 then local function f() '.repeat(95)}${' end end'.repeat(95)}`;
  it.each([
    'local function f() f() end f()',
    `local function f() local x = ${deepSum} f() end f()`,
    `local function f() return f() + ${deepSum} end f()`,
    `local function f() return ${'{a = '.repeat(150)}f()${'}'.repeat(150)} end f()`,
    `local function f() ${'for _ in pairs{1} do '.repeat(150)}f()${' end'.repeat(150)} end f()`,
    `local function f() loadstring("${deepBlocks}") f() end f()`,
    `local function f() loadstring("return ${'{'.repeat(195)}${'}'.repeat(195)}") f() end f()`,
    'local function f() pcall(f) end f()',
    'local function f() xpcall(error, f) end f()',
    'local function f() string.gsub("a", "a", f) end f()',
    'local function f() table.sort({1, 2}, f) end f()',
    'local function f() load(f) end f()',
    'local t = setmetatable({}, {__index = function(t) return t.x + 1 end}) return t.x',
    'local t = setmetatable({}, {__le = function(t) return t <= t end}) return t <= t',
    'return tostring(setmetatable({}, {__tostring = tostring}))',
    'string.find(("a"):rep(9999), ("a?"):rep(9999))',
    'cmsgpack.unpack(("\\145"):rep(9999))',
    'cjson.decode_max_depth(9999) cjson.decode(("["):rep(9999))',
    'cjson.encode_max_depth(9999) local t = {} t.t = t cjson.encode(t)',
  ])('depth, long before the stack overflows: %#', slow, (body) => {
    expect(onUsedStack(() => textOfRun(guarded(body)))).toContain('exceeded the limit of depth');
  });
});

describe('the compiler', () => {
  it.each([
    [`return ${'('.repeat(9999)}`, 'too many syntax levels'],
    ['do '.repeat(9999), 'too many syntax levels'],
    [`return ${' -'.repeat(9999)}1`, 'too many syntax levels'],
    [`return 1${'+1'.repeat(9999)}`, 'too complex'],
    [`return a${'.a()'.repeat(9999)}`, 'too complex'],
    ['local a '.repeat(201), 'main function has more than 200 local variables'],
  ])('refuses a chunk that is too large: %#', (source, message) => {
    expect(textOfRun(source)).toContain(message);
  });

  it('turns damaged programs into errors or bounded runs', slow, () => {
    const random = seededRandom(7);
    const kinds = new Set<string>();
    for (let i = 0; i < 300; i++) {
      const source = mutate(i % 2 === 0 ? randomChunk(random) : chunks[i % chunks.length]!, random);
      kinds.add(/^-ERR Error compiling|^-|/u.exec(latin1(runLua(source, 20_000).reply))![0]);
    }
    expect(kinds.size).toBe(3);
  });
});

it('computes SHA-1 for every length of padding', () => {
  for (let length = 0; length < 140; length++) {
    const bytes = latin1Bytes('\xfe'.repeat(length));
    expect(sha1Hex(bytes)).toBe(createHash('sha1').update(bytes).digest('hex'));
  }
});

// Servers of two releases apply the same scripts. A change of this digest needs a feature level.
it('has the results and costs of feature level 4', slow, () => {
  const hash = createHash('sha1');
  for (const chunk of chunks) {
    const { reply, steps } = runLua(
      `return cmsgpack.pack(pcall(function(...) ${chunk}\nend))`,
      1e5,
    );
    hash.update(reply).update(String(steps));
  }
  expect(hash.digest('hex')).toMatchInlineSnapshot(`"71fe5ced8b954b9bd34123364cb09bdbe8c0c30e"`);
});
