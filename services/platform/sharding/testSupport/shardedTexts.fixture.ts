/** A shardable test state machine with one text per shard. Commands append to a text. */
import type { Shardable } from '../shardable/shardable.js';

export interface Append {
  readonly shard: number;
  readonly text: string;
  /** Precondition: the command is rejected if the text already contains this string. */
  readonly unless?: string;
}

/** Each command returns the shard's previous text. */
export function shardedTexts(shardCount = 3): Shardable<Append, string, { shard: number }, string> {
  let texts: Record<number, string> = {};
  const encode = (value: unknown) => new TextEncoder().encode(JSON.stringify(value));
  const decode = (bytes: Uint8Array) => JSON.parse(new TextDecoder().decode(bytes)) as typeof texts;
  return {
    shardCount,
    shardsOf: ({ shard }) => [shard],
    refuses: ({ shard, unless }) =>
      unless !== undefined && (texts[shard] ?? '').includes(unless) ? 'refused' : undefined,
    apply({ shard, text }) {
      const before = texts[shard] ?? '';
      texts[shard] = before + text;
      return before;
    },
    query: ({ shard }) => texts[shard] ?? '',
    give({ first, last }) {
      const entries = Object.entries(texts).filter(([shard]) => first <= +shard && +shard <= last);
      return { piece: encode(Object.fromEntries(entries)) };
    },
    take: (chunk) => void Object.assign(texts, decode(chunk)),
    drop({ first, last }) {
      for (let shard = first; shard <= last; shard++) delete texts[shard];
    },
    snapshot: () => [encode(texts)],
    restore(chunks) {
      texts = decode(Uint8Array.from([...chunks].flatMap((chunk) => [...chunk])));
    },
  };
}
