/** Reads an ACL file. */
import { readFileSync } from 'node:fs';
import { decodeText } from '../../../actors/basics/textEncoding.js';

/**
 * Returns a value for the `acl` option: a function that reads the file each time it is called,
 * which is at startup and on `ACL LOAD`.
 */
export function aclFile(path: string): () => string {
  return () => {
    try {
      return decodeText(readFileSync(path));
    } catch (cause) {
      const { message } = cause as Error;
      throw new Error(message.includes(path) ? message : `${path}: ${message}`, { cause });
    }
  };
}
