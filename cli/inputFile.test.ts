import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { BadInput } from '../sim/format/parseJson.js';
import { inputName, inputText, parseInput } from './inputFile.js';

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'input-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

describe('an input file', () => {
  it('is read completely, up to the size limit', () => {
    const path = join(folder, 'text');
    writeFileSync(path, 'häuser');
    expect(inputText(path)).toBe('häuser');
    expect(inputText(path, 7)).toBe('häuser');
    expect(() => inputText(path, 6)).toThrow(
      `${path}: it has more than 6 bytes; give a part of it`,
    );
  });

  it.each<[string, readonly number[], BufferEncoding]>([
    ['UTF-8 with a BOM', [0xef, 0xbb, 0xbf], 'utf8'],
    ['UTF-16 with a BOM', [0xff, 0xfe], 'utf16le'],
  ])('is decoded from %s', (_, bom, encoding) => {
    const path = join(folder, 'text');
    writeFileSync(path, Buffer.from([...bom, ...Buffer.from('{"a":"ä"}', encoding)]));
    expect(inputText(path)).toBe('{"a":"ä"}');
  });

  it('is rejected with advice if it has another encoding', () => {
    const path = join(folder, 'text');
    writeFileSync(path, 'h\u00e4user', 'latin1');
    expect(() => inputText(path)).toThrow('not text in UTF-8; save it as UTF-8');
  });

  it('is rejected beyond the limit even if its size is unknown', () => {
    expect(() => inputText('/dev/zero', 3_000_000)).toThrow('it has more than 3000000 bytes');
  });

  it('named - is standard input', () => {
    expect(inputName('-')).toBe('standard input');
    expect(inputName('a')).toBe('a');
  });
});

describe('a parse error', () => {
  it('gives exit code 2, and points to the documentation of the format', () => {
    const refusal = {
      name: 'CliError',
      exitCode: 2,
      message: 'f: bad; docs/internals/formats.md describes the format',
    };
    const bad = () => {
      throw new BadInput('f: bad');
    };
    expect(() => parseInput(bad)).toThrow(expect.objectContaining(refusal));
  });

  it('is distinguished from a bug in the program', () => {
    const broken = () => {
      throw new RangeError('ours');
    };
    expect(() => parseInput(broken)).toThrow(RangeError);
    expect(parseInput(() => 3)).toBe(3);
  });
});
