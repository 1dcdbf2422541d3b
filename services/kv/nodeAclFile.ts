/** Reads an ACL file, however an editor has saved it. */
import { readFileSync } from 'node:fs';
import { likelyEncoding } from '../../actors/textEncoding.js';

/** Returns a source for the option `acl`, which reads the file at the start and for `ACL LOAD`. */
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
