/**
 * Compares the engine with `redis-server`. For a longer campaign, set LUA_PROGRAMS to the number of
 * random programs and LUA_SEED to a seed.
 */
import { isDeepStrictEqual } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { needs } from '../../../testSupport/programs.js';
import { triesAll } from '../../../testSupport/sampling.js';
import { latin1 } from '../../platform/redis/protocol/latin1.js';
import { ReplyWriter } from '../../platform/redis/respReply.js';
import {
  parseReplies,
  type RealRedis,
  redis70,
  startRealRedis,
} from '../redis/differentialTests/realRedis.fixture.js';
import { chunks, scripts } from '../testSupport/corpus.fixture.js';
import { mutate, randomChunk, seededRandom } from '../testSupport/programs.fixture.js';
import { runLua } from '../testSupport/runLua.fixture.js';

const programCount = Number(process.env.LUA_PROGRAMS ?? (triesAll ? 1500 : 50));
const seed = Number(process.env.LUA_SEED ?? 1);

const quote = (text: string): string =>
  `"${text.replaceAll(/[^ -~]|["\\]/gu, (c) => `\\${String(c.charCodeAt(0)).padStart(3, '0')}`)}"`;

/** A script that shows all results of a chunk, with sorted fields and without the sign of NaN. */
const showing = (chunk: string): string => `
  local function show(value)
    if type(value) == 'number' then return value ~= value and 'nan' or ('%.17g'):format(value) end
    if type(value) == 'string' then return '"' .. value .. '"' end
    if type(value) == 'boolean' then return tostring(value) end
    if type(value) ~= 'table' then return type(value) end
    local fields = {}
    for k, v in pairs(value) do fields[#fields + 1] = show(k) .. '=' .. show(v) end
    table.sort(fields)
    return '{' .. table.concat(fields, ' ') .. '}'
  end
  local function showAll(...) return select('#', ...) .. show({...}) end
  local chunk, message = loadstring(${quote(chunk)}, '=chunk')
  return message or showAll(pcall(chunk))`;

describe('the Lua engine agrees with redis-server 7.0', needs(redis70), () => {
  let server: RealRedis;
  beforeAll(async () => {
    server = await startRealRedis();
  });
  afterAll(() => server.stop());

  async function differences(
    sources: readonly string[],
    toScript: (source: string) => string,
    resp: 2 | 3 = 2,
  ) {
    await server.send([['HELLO', String(resp)]]);
    const expected = await server.send(sources.map((source) => ['EVAL', toScript(source), '0']));
    const writer = new ReplyWriter();
    const results = sources.map((source, i) => {
      writer.write(runLua(toScript(source)).reply, resp);
      const written = writer.take().map((bytes) => latin1(bytes));
      return { source, ours: parseReplies(written.join(''))[0], redis: expected[i] };
    });
    return results.filter(({ ours, redis }) => !isDeepStrictEqual(ours, redis)).slice(0, 20);
  }

  it('on the corpus', async () => {
    expect(await differences(chunks, showing)).toEqual([]);
  });

  it.each([2, 3] as const)('on replies and errors in RESP%d', async (resp) => {
    expect(await differences(scripts, (source) => source, resp)).toEqual([]);
  });

  it('on random programs', async () => {
    const random = seededRandom(seed);
    const programs = Array.from({ length: programCount }, () => randomChunk(random));
    expect(await differences(programs, showing)).toEqual([]);
  });

  it('on which damaged programs compile, and on their syntax errors', async () => {
    const random = seededRandom(seed);
    const programs = Array.from({ length: programCount }, (_, i) =>
      mutate(i % 2 === 0 ? randomChunk(random) : chunks[(i >> 1) % chunks.length]!, random),
    );
    const compiling = (chunk: string) => `return {select(2, loadstring(${quote(chunk)}, '=c'))}`;
    expect(await differences(programs, compiling)).toEqual([]);
  });
});
