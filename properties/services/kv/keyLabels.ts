/** Describes the content of a key in the same way for the real store and for the model. */
import { readAllCommands } from './model/collectionCommands.js';
import type { Words } from './model/command.js';
import { groupReadsOf } from './model/streamCommands.js';
import type { CollectionType } from './model/values.js';
import type { RespValue } from './respClient.js';

export const missingLabel = 'none';

/** Returns all that `read` shows of a key. `ttlMs` is the time to live that it was last given. */
export function labelOf(key: string, read: (words: Words) => RespValue, ttlMs?: number): string {
  const type = read(['TYPE', key]) as CollectionType | 'string' | 'none';
  if (type === 'none') return missingLabel;
  const content = type === 'string' ? `GET ${key}` : readAllCommands[type](key);
  const requests = [content, ...(type === 'stream' ? groupReadsOf(key) : [])];
  return JSON.stringify([type, ttlMs, requests.map((request) => read(request.split(' ')))]);
}

/** Returns the label of a key that holds a string and has no expiry. */
export function stringLabelOf(value: string): string {
  return labelOf('', ([name]) => (name === 'TYPE' ? 'string' : value));
}
