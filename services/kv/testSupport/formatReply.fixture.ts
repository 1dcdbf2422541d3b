/** Formats replies for assertions. */

import { FieldReader } from '../../platform/redis/protocol/fields.js';
import type { Reply } from '../../platform/redis/protocol/reply.js';

/** Returns a reply as text, with the elements of an array in brackets. */
export function formatReply(reply: Reply): string {
  if (reply[0] !== 0x2a) return new TextDecoder().decode(reply);
  const reader = new FieldReader(reply, 1);
  const elements: string[] = [];
  while (reader.hasMore) elements.push(formatReply(reader.field()));
  return `[${elements.join(' ')}]`;
}
