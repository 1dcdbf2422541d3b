/** For tests: a text in a single shard, as groups have it between which it moves. */
import type { Shardable } from '../../services/shards/shardable.js';
import { sharded } from '../../services/shards/sharded.js';
import type { MakeMachine } from './driver.fixture.js';

/**
 * Clients append to it. It is given in two pieces or three, in turn: so the next attempt differs,
 * and that of the next leader, as if something had expired meanwhile.
 */
function text(): Shardable<string, string, null, string> {
  let text = '';
  let attempts = 0;
  const encode = (some: string) => new TextEncoder().encode(some);
  const decode = (bytes: Uint8Array) => new TextDecoder().decode(bytes);
  return {
    shardCount: 1,
    shardsOf: () => [0],
    apply: (more) => (text += more),
    query: () => text,
    lead({ term }) {
      attempts = term;
      return () => {};
    },
    give(_shards, from) {
      if (from === undefined) attempts++;
      const [place = 0] = from ?? [];
      const pieces = attempts % 2 === 0 ? [text.slice(0, 1), text.slice(1)] : ['', '', text];
      const piece = encode(pieces[place]!);
      return place === pieces.length - 1 ? { piece } : { piece, next: Uint8Array.of(place + 1) };
    },
    take: (piece) => void (text += decode(piece)),
    drop: () => void (text = ''),
    snapshot: () => [encode(text)],
    restore: (chunks) => void (text = [...chunks].map(decode).join('')),
  };
}

/** Group `a` begins with it. */
export const shardedText: MakeMachine = (group, execute) =>
  sharded(text(), { group, isFirst: group === 'a', neighbours: { execute } });
