/**
 * Runs an app as Hadoop Streaming filters. The mapper reads lines and prints tab-separated pairs.
 * An external sort groups them by key. The reducer reads the pairs and prints output lines.
 */
import { once } from 'node:events';
import type { Readable, Writable } from 'node:stream';
import { buffer as readAll } from 'node:stream/consumers';
import { toPlainUtf8 } from '../input/nodeDecodeInput.js';
import { stripBom } from '../input/nodeUtf8.js';
import type { MapReduceApp } from '../job/app.js';
import { readsWholeFiles } from '../job/wholeFiles.js';
import { SeenKeys } from './keyGroupingCheck.js';
import { groupPairs } from './keyGroups.js';
import { MapCalls } from './nodeCallMapFunction.js';
import { LineSplitter } from './nodeLineSplitter.js';
import { decodeUtf8OrThrow, limitWholeFile } from './nodeSplitReader.js';
import { PairBuffer, type Runs } from './pairBuffer.js';
import { type KeyValues, outputLines, pairLine } from './pairLine.js';

/** An app that reads lines or chunks receives them in batches of about this many characters. */
const batchLength = 4 * 1024 * 1024;
const bytesMax = 64 * 1024 * 1024;

/** The input's name, from the environment variables that Hadoop sets. */
function inputName(): string {
  const { mapreduce_map_input_file: name, map_input_file: oldName } = process.env;
  return name ?? oldName ?? '-';
}

/** Maps input lines to pairs, applying the app's combiner if it has one. */
export async function streamMap(
  app: MapReduceApp,
  input: Readable,
  output: Writable,
  encoding?: string,
): Promise<void> {
  const spilledLines: string[] = [];
  const spill = (runs: Runs) => {
    for (const run of runs) for (const entry of run) spilledLines.push(pairLine(entry));
  };
  const buffer = new PairBuffer({ app, parts: 1, bytesMax, spill });
  const calls = new MapCalls(buffer.add);
  const name = inputName();
  let lines: string[] = [];
  let length = 0;
  const mapBatch = async () => {
    await calls.call((emit) =>
      app.reads === 'lines'
        ? app.map(name, lines, emit)
        : app.map(name, `${lines.join('\n')}\n`, emit),
    );
    calls.assertNoLateEmit();
    lines = [];
    length = 0;
    for (const line of spilledLines.splice(0)) await write(output, line);
  };
  const bytes = toPlainUtf8(input, { name: 'the input', encoding });
  if (app.reads !== 'lines' && readsWholeFiles(app)) {
    const contents = decodeUtf8OrThrow(
      await readAll(limitWholeFile(bytes, 'the input')),
      'the input',
      0,
    );
    await calls.call((emit) => app.map(name, contents, emit));
  } else {
    for await (const chunkLines of linesFrom(bytes)) {
      for (const line of chunkLines) {
        lines.push(line);
        length += line.length + 1;
        if (length >= batchLength) await mapBatch();
      }
    }
    if (lines.length > 0) await mapBatch();
  }
  await calls.settle();
  for (const line of spilledLines) await write(output, line);
  for (const run of buffer.take()) for (const entry of run) await write(output, pairLine(entry));
  await flush(output);
}

async function write(output: Writable, text: string): Promise<void> {
  // Writes to a failed stream are silently dropped, so check for an earlier error first.
  if (output.errored) throw output.errored;
  if (text !== '' && !output.write(text)) await once(output, 'drain');
}

/** Resolves when all earlier writes have been flushed. */
async function flush(output: Writable): Promise<void> {
  await write(output, '');
  await new Promise<void>((resolve, reject) => {
    output.write('', (error) => (error instanceof Error ? reject(error) : resolve()));
  });
}

/** Reduces pairs to output lines. Rejects if the lines of a key are not adjacent. */
export async function streamReduce(
  app: MapReduceApp,
  input: Iterable<KeyValues>,
  output: Writable,
  separator?: string,
): Promise<void> {
  const seenKeys = new SeenKeys();
  for (const { key, reduce } of groupPairs(input, app)) {
    seenKeys.add(key);
    const result = reduce();
    const lines = outputLines(key, result instanceof Promise ? await result : result, separator);
    for (const line of lines) await write(output, line);
  }
  await flush(output);
}

/** Splits a stream into lines at LF or CRLF, as for files. Unicode line separators are ignored. */
async function* linesFrom(input: AsyncIterable<Uint8Array>): AsyncGenerator<readonly string[]> {
  const splitter = new LineSplitter({ name: 'the input' });
  const validateLine = (line: string): string => {
    splitter.assertValidUtf8();
    return splitter.from === 0 ? stripBom(line) : line;
  };
  for await (const { buffer, byteOffset, length } of input) {
    splitter.push(Buffer.from(buffer as ArrayBuffer, byteOffset, length));
    const lines: string[] = [];
    for (let line = splitter.next(); line !== undefined; line = splitter.next()) {
      lines.push(validateLine(line));
    }
    yield lines;
  }
  const last = splitter.last();
  if (last !== undefined) yield [validateLine(last)];
}
