/** Reads an ACL file, in UTF-8 or UTF-16. */
import { readFileSync } from 'node:fs';
import { likelyEncoding } from '../../../actors/basics/textEncoding.js';

/**
 * Returns a value for the `acl` option: a function that reads the file each time it is called,
 * which is at startup and on `ACL LOAD`.
 */
export function aclFile(path: string): () => string {
  return () => {
    let bytes: Uint8Array;
    try {
      bytes = readFileSync(path);
    } catch (cause) {
      const { message } = cause as Error;
      throw new Error(message.includes(path) ? message : `${message} '${path}'`, { cause });
    }
    try {
      return new TextDecoder(likelyEncoding(bytes), { fatal: true }).decode(bytes);
    } catch (cause) {
      throw new Error(`${path} is neither UTF-8 nor UTF-16; save it as UTF-8`, { cause });
    }
  };
}
