/**
 * Detects the format of an input from its first bytes, called the head. An unsupported format is
 * rejected with an error that names the format. Without this check, much binary data would be
 * mistaken for text.
 */
import { TextDecoder } from 'node:util';
import { bomEncoding } from '../../../actors/basics/textEncoding.js';
import { JobRefused } from '../job/jobRefused.js';

/** How many bytes at the start of an input are normally read to detect its format. */
export const headBytes = 16 * 1024;
const longHeadBytes = 1024 * 1024;
/** The signature of every known file format lies within this many leading bytes. */
const signatureBytes = 512;

export interface InputDescription {
  /** The input's name, for error messages. */
  readonly name: string;
  /** The encoding of text without a byte-order mark. Default: UTF-8. */
  readonly encoding?: string | undefined;
}

export type Compression = 'gzip' | 'zstd';

const unpackWith = (command: string): string => `unpack it first, with ${command}`;
const extractWith = (command: string): string =>
  `extract it first, with ${command}, and use its files as the input`;
const exportAsText = 'export its contents as text first';

/** Unusable file formats. Each signature is matched against the first bytes, read as Latin-1. */
// oxlint-disable no-control-regex
const unsupportedFormats: readonly (readonly [what: string, sign: RegExp, remedy: string])[] = [
  // This also matches old tar files without the "ustar" magic, by the padded name, mode and
  // checksum in their first header.
  [
    'a tar archive',
    /^(?:.{257}ustar(?:\0| {2}\0)|.{99}\0[0-7 ]{6}.{42}[0-7 ]{6}\0)/su,
    extractWith('tar -xf'),
  ],
  ['a zip archive', /^PK(?:\x03\x04|\x05\x06|\x07\x08)/u, extractWith('unzip')],
  ['a 7z archive', /^7z\xbc\xaf\x27\x1c/u, extractWith('7z x')],
  ['a RAR archive', /^Rar!\x1a\x07/u, extractWith('unrar x')],
  ['a cpio archive', /^07070(?:[12][\dA-Fa-f]{104}|7[0-7]{70})[^\0\n]+\0/u, extractWith('cpio -i')],
  ['an ar archive', /^!<arch>\n/u, extractWith('ar x')],
  ['compressed with bzip2', /^BZh[1-9](?:1AY&SY|\x17rE8P\x90)/u, unpackWith('bunzip2')],
  ['compressed with xz', /^\xfd7zXZ\0/u, unpackWith('unxz')],
  ['compressed with lzma', /^\]\0\0.{2}(?:\xff{8}|.{5}\0{3})\0/su, unpackWith('unlzma')],
  ['compressed with lzip', /^LZIP\x01/u, unpackWith('lzip -d')],
  ['compressed with lz4', /^(?:\x04"M|\x02!L)\x18/u, unpackWith('unlz4')],
  ['compressed with lzop', /^\x89LZO\0/u, unpackWith('lzop -d')],
  ['compressed with compress (.Z)', /^\x1f\x9d/u, unpackWith('uncompress')],
  ['compressed with Snappy', /^(?:\xff\x06\0\0sNaPpY|\x82SNAPPY\0)/u, unpackWith('snzip -d')],
  ['compressed with zlib', /^x\x9c/u, unpackWith('pigz -dz')],
  ['a Parquet file', /^PAR1\x15/u, exportAsText],
  ['an ORC file', /^ORC[^\0]{0,8}\0/u, exportAsText],
  ['an Avro file', /^Obj\x01.*avro\./su, exportAsText],
  ['an Arrow file', /^ARROW1\0\0/u, exportAsText],
  ['a Hadoop SequenceFile', /^SEQ[\x04-\x06]/u, unpackWith('hadoop fs -text')],
  ['an SQLite database', /^SQLite format 3\0/u, exportAsText],
  ['an Office document', /^\xd0\xcf\x11\xe0/u, exportAsText],
  ['a PDF document', /^%PDF-\d\.\d/u, exportAsText],
];
// oxlint-enable no-control-regex

/** The file extensions of Hadoop's block codecs. Such files have no signature to detect them by. */
const hadoopBlockExtension = /\.(?:snappy|lz4|lzo_deflate)$/u;

/**
 * Returns how many bytes to read for format detection. This is normally {@link headBytes}. It is
 * more if the first `headBytes` bytes contain no line end.
 */
export function headLength(first: Buffer): number {
  const start = first.subarray(0, headBytes);
  const isLongLine = start.length === headBytes && !start.includes('\n') && !start.includes('\r');
  return isLongLine ? longHeadBytes : headBytes;
}

export function detectCompression(head: Buffer): Compression | undefined {
  if (head[0] === 0x1f && head[1] === 0x8b) return 'gzip';
  return head.length >= 4 && zstdFrameType(head.readUInt32LE()) !== undefined ? 'zstd' : undefined;
}

/** The type of the zstd frame with this magic number (RFC 8878 §3.1), if there is one. */
export function zstdFrameType(magic: number): 'data' | 'skippable' | undefined {
  if (magic === 0xfd2fb528) return 'data';
  return magic >>> 4 === 0x184d2a5 ? 'skippable' : undefined;
}

/**
 * Returns the encoding of uncompressed input, as a `TextDecoder` name. Throws {@link JobRefused} if
 * the input is not text.
 */
export function detectEncoding(head: Buffer, { name, encoding }: InputDescription): string {
  const refuse = (problem: string, remedy: string): never => {
    throw new JobRefused(`${name} ${problem}: ${remedy}`);
  };
  const start = head.toString('latin1', 0, signatureBytes);
  for (const [what, signature, remedy] of unsupportedFormats) {
    if (signature.test(start)) refuse(`is ${what}`, remedy);
  }
  if (head[0] === 0 && hadoopBlockExtension.test(name)) {
    refuse('is compressed with a Hadoop block codec', unpackWith('hadoop fs -text'));
  }
  const decoder = new TextDecoder(bomEncoding(head) ?? encoding);
  // UTF-16 without a byte-order mark, and UTF-32, can decode without an error, but contain zeros.
  const allowsZeros = encoding !== undefined && decoder.encoding === 'utf-8';
  if (!allowsZeros && decoder.decode(head).includes('\0')) {
    const remedy = 'save it as UTF-8, or name its encoding, as in --encoding utf-16le or utf-8';
    refuse('contains zero bytes', remedy);
  }
  return decoder.encoding;
}

/** Whether UTF-8 text has more lone CR line ends (as on classic Mac OS) than LF line ends. */
export function hasCrLineEnds(head: Buffer): boolean {
  if (!head.includes('\r')) return false;
  const text = head.toString('latin1');
  const count = (pattern: RegExp): number => text.match(pattern)?.length ?? 0;
  return count(/\r(?![\r\n])/gu) > count(/\n/gu);
}
