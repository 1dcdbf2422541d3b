/** For tests: replies as people read them. */
import type { Reply } from '../redis/reply.js';
import { FieldReader } from '../store/pieces.js';

/** A reply as it is; of an array its elements. */
export function shownReply(reply: Reply): string {
  if (reply[0] !== 0x2a) return new TextDecoder().decode(reply);
  const reader = new FieldReader(reply, 1);
  const elements: string[] = [];
  while (reader.hasMore) elements.push(shownReply(reader.field()));
  return `[${elements.join(' ')}]`;
}
