/** A state machine with one shard that holds a text, for the model checker of moves. */
import type { Shardable } from '../../../services/platform/sharding/shardable/shardable.js';
import { sharded } from '../../../services/platform/sharding/shards/sharded.js';
import type { MakeMachine } from './leaderModel.fixture.js';

/**
 * Commands append to the text. Successive attempts and leaders alternate between two and three
 * chunks, as if data had expired in between.
 */
function text(): Shardable<string, string, null, string> {
  let text = '';
  let attempts = 0;
  const encode = (value: string) => new TextEncoder().encode(value);
  const decode = (bytes: Uint8Array) => new TextDecoder().decode(bytes);
  return {
    shardCount: 1,
    shardsOf: () => [0],
    apply: (suffix) => (text += suffix),
    query: () => text,
    lead({ term }) {
      attempts = term;
      return () => {};
    },
    give(_shards, from) {
      if (from === undefined) attempts++;
      const [chunkIndex = 0] = from ?? [];
      const chunks = attempts % 2 === 0 ? [text.slice(0, 1), text.slice(1)] : ['', '', text];
      const piece = encode(chunks[chunkIndex]!);
      return chunkIndex === chunks.length - 1
        ? { piece }
        : { piece, next: Uint8Array.of(chunkIndex + 1) };
    },
    take: (piece) => void (text += decode(piece)),
    drop: () => void (text = ''),
    snapshot: () => [encode(text)],
    restore: (chunks) => void (text = [...chunks].map(decode).join('')),
  };
}

/** Group `a` initially owns the shard. */
export const shardedText: MakeMachine = (group, execute) =>
  sharded(text(), { group, isFirst: group === 'a', neighbours: { execute } });
