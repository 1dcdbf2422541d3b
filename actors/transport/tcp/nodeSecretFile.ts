/** Reads tokens and PEM files, and normalizes the differences between editors. */
import { readFileSync } from 'node:fs';
import { bomEncoding } from '../../basics/textEncoding.js';

/** Returns the normalized text of a file. Throws an error that names the file. */
export function readSecretFile(path: string): string {
  try {
    const bytes = readFileSync(path);
    // Decode without rejecting invalid byte sequences, since a token may consist of random bytes.
    return normalizeSecret(new TextDecoder(bomEncoding(bytes)).decode(bytes));
  } catch (cause) {
    const { message } = cause as Error;
    throw new Error(message.includes(path) ? message : `${message} '${path}'`, { cause });
  }
}

/**
 * Removes byte order marks, zeros, blank lines and the white space around lines, and joins the
 * lines with LF. Both ends of a connection derive their proof from the result, so this is part of
 * the wire protocol: any change would lock out peers whose secret consists of random bytes.
 */
export function normalizeSecret(text: string): string {
  const textWithoutNuls = text.includes('\0')
    ? text.replaceAll('\0', '').replace(/^\uFFFD{2}/u, '')
    : text;
  const lines = textWithoutNuls.split(/[\r\n]/u).map((line) => line.trim());
  return lines.filter((line) => line !== '').join('\n');
}
