/** Mutants of collections, scripts and blocking pops. */
import type { Mutant } from './mutant.js';
import { keyValueSpace } from './searchSpace.js';

const sequenceFile = 'services/kv/store/collections/sequence.ts';

const wrongReply = ['Strict Serializability', 'Connection Order'];
const delivery = 'Delivery';

export const dataTypeMutants: readonly Mutant[] = [
  {
    id: 'view-shares-tree',
    bug: "A write changes a collection's tree in place, although a view of the keyspace shares it.",
    breaks: [...wrongReply, delivery],
    needsRequest: /EVAL_ROLLED_BACK [^"]*<\d+>/u,
    text: [
      {
        file: sequenceFile,
        find: 'if (generation === this.generation) return this;',
        replace: 'if (this.generation >= 0) return this;',
      },
    ],
  },
  {
    id: 'copy-shares-tree',
    bug: 'After COPY, a write to the source also changes the copy.',
    breaks: wrongReply,
    needsRequest: /COPY.*<\d+>/u,
    text: [
      {
        file: sequenceFile,
        find: 'this.#editor = { releasedBytes: this.#editor.releasedBytes };',
        replace: '',
      },
    ],
  },
  {
    id: 'move-skips-element',
    bug: 'A move that continues a collection in the next chunk skips one element.',
    breaks: [...wrongReply, delivery],
    needsRequest: /<90000>/u,
    text: [
      {
        file: 'services/kv/store/slotTransfer.ts',
        find: 'order === 0 ? within.rank : 0',
        replace: 'order === 0 ? within.rank + 1 : 0',
      },
    ],
  },
  {
    id: 'script-not-rolled-back',
    bug: 'A script that exceeds a limit keeps its writes.',
    breaks: [...wrongReply, delivery],
    needsRequest: /EVAL_ROLLED_BACK/u,
    text: [
      {
        file: 'services/kv/store/commands/scriptCommands.ts',
        find: 'caller.rollBack();',
        replace: '',
      },
    ],
  },
  {
    id: 'timeout-during-pop',
    bug: 'A timeout ends a blocking pop while an attempt is in flight, so its element is lost.',
    breaks: [...wrongReply, delivery],
    needsRequest: /queue/iu,
    text: [
      {
        file: 'services/kv/redis/blocking/waiter.ts',
        find: "if (this.#state === 'idle') this.#end(reply);",
        replace: 'this.#end(reply);',
      },
    ],
  },
  {
    id: 'waiter-forgotten',
    bug: 'A process stops watching a key for its blocked clients after the first change.',
    breaks: [delivery],
    needsRequest: /queue/iu,
    text: [
      {
        file: 'services/kv/redis/blocking/waiters.ts',
        find: 'this.#isWatching = false;',
        replace: '',
      },
    ],
  },
].map((mutant) => ({ ...mutant, searchSpace: keyValueSpace }));
