import { Readable, Writable } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { grep } from '../apps/grep.js';
import { sort } from '../apps/sort.js';
import type { MapReduceApp } from '../job/app.js';
import { streamMap, streamReduce } from './nodeHadoopStreaming.js';
import { type KeyValues, parsePairLine } from './pairLine.js';

/** Returns everything that `run` writes. */
function captureOutput(run: (output: Writable) => Promise<void>): Promise<string> {
  let out = '';
  const write = (chunk: Buffer, _: string, done: () => void) => {
    out += chunk.toString();
    done();
  };
  return run(new Writable({ write })).then(() => out);
}

/** Maps a text that arrives in chunks of `size` bytes. */
function runMapper(app: MapReduceApp, text: string, size = 5): Promise<string> {
  const bytes = Buffer.from(text);
  const chunks = Array.from({ length: Math.ceil(bytes.length / size) }, (_, index) =>
    bytes.subarray(index * size, (index + 1) * size),
  );
  return captureOutput((output) => streamMap(app, Readable.from(chunks), output));
}

function runReducer(app: MapReduceApp, text: string): Promise<string> {
  return captureOutput((output) => streamReduce(app, pairsOf(text), output));
}

function pairsOf(text: string): KeyValues[] {
  return text.split('\n').slice(0, -1).map(parsePairLine);
}

async function runPipeline(app: MapReduceApp, text: string): Promise<string> {
  const pairs = await runMapper(app, text);
  const sorted = pairs.split('\n').slice(0, -1).sort();
  return runReducer(app, sorted.map((line) => `${line}\n`).join(''));
}

describe('an app between streams', () => {
  it.each([
    ['lines', sort],
    ['chunks', { ...sort, reads: 'chunks', map: mapContents }],
  ])('that reads %s receives all of the input', async (_, app) => {
    expect(await runPipeline(app as MapReduceApp, 'b\r\nä\n\nb\nlast')).toBe('\nb\nb\nlast\nä\n');
  });

  it('gets its whole input unchanged by default', async () => {
    const app: MapReduceApp = { map: (_, contents) => [['all', contents]], reduce: () => 0 };
    expect(await runMapper(app, 'b\r\nä')).toBe('all\t"b\\r\\nä"\n');
  });

  it('preserves characters that other programs treat as line breaks', async () => {
    const line = 'a\u2028b\u2029c\u0085d\re';
    expect(await runPipeline(grep({ pattern: 'a' }), `${line}\nx\n`)).toBe(`- ${line}\n`);
  });

  it('accepts keys in any order, but rejects one that reappears', async () => {
    expect(await runReducer(sort, 'b\t1\nb\t1\na\t1\n')).toBe('b\nb\na\n');
    const ungrouped = runReducer(sort, 'the\t1\nThe\t1\nthe\t1\n');
    await expect(ungrouped).rejects.toThrow('the key the reappears after other keys');
  });

  it('receives the values of a key lazily, on request', async () => {
    let read = 0;
    const endless = function* (): Generator<KeyValues> {
      for (;;) yield { key: 'a', values: `${read++}` };
    };
    const app: MapReduceApp<number> = {
      map() {},
      streamsValues: true,
      reduce(_, values) {
        for (const value of values) if (value === 3) throw new Error(`${read} were read`);
        return undefined;
      },
    };
    const failed = captureOutput((output) => streamReduce(app, endless(), output));
    await expect(failed).rejects.toThrow('4 were read');
  });

  it('prints nothing for no input', async () => {
    expect(await runPipeline(sort, '')).toBe('');
  });
});

function mapContents(_: string, contents: string): [string, number][] {
  return contents
    .split('\n')
    .slice(0, -1)
    .map((line) => [line, 1]);
}
