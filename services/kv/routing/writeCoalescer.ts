/**
 * Batches writes in a cluster that has a single group. Consecutive short writes in one event-loop
 * tick share a log entry, because the overhead of an entry exceeds the cost of such a write.
 * Commands keep their order, and are submitted within the tick in which they arrive.
 */
import type { Clock } from '../../../actors/time/clock.js';
import type { GroupAccess } from '../../platform/host/connections/hostedGroup.js';
import type { OnOutcome } from '../../platform/redis/commandPort.js';
import { firstQueryOpcode } from '../../platform/redis/protocol/commandEncoding.js';
import { mayHaveLongReply, slotScopeOf } from '../store/commands/commandTraits.js';
import { storeBatching } from './slotRouter.js';

const batchLengthMax = 256;
const batchedCommandBytesMax = 1024;

export class WriteCoalescer {
  readonly #group: () => GroupAccess;
  readonly #clock: Pick<Clock, 'defer'>;
  #commands: Uint8Array[] = [];
  #callbacks: OnOutcome[] = [];
  /** Set by the first command of a tick, which is not batched. */
  #isCollecting = false;

  constructor(group: () => GroupAccess, clock: Pick<Clock, 'defer'>) {
    this.#group = group;
    this.#clock = clock;
  }

  execute(command: Uint8Array, done: OnOutcome): void {
    if (!this.#isCollecting) {
      this.#isCollecting = true;
      // Schedule our flush before the server's own, so that all commands are replicated together.
      this.#clock.defer(this.#flush);
      return this.#group().execute(command, done);
    }
    this.#commands.push(command);
    this.#callbacks.push(done);
  }

  readonly #flush = (): void => {
    if (this.#commands.length > 0) this.#submitCollected(this.#group());
    this.#isCollecting = false;
  };

  #submitCollected(group: GroupAccess): void {
    // Iterate over the live arrays, so that commands added by callbacks are submitted in order.
    const [commands, callbacks] = [this.#commands, this.#callbacks];
    for (let from = 0; from < commands.length;) {
      let to = from;
      const toMax = Math.min(commands.length, from + batchLengthMax);
      while (to < toMax && isShortWrite(commands[to]!)) to++;
      if (to - from > 1) submitBatch(group, commands.slice(from, to), callbacks.slice(from, to));
      else group.execute(commands[from]!, callbacks[from]!);
      from = Math.max(to, from + 1);
    }
    [this.#commands, this.#callbacks] = [[], []];
  }
}

function submitBatch(
  group: GroupAccess,
  commands: readonly Uint8Array[],
  callbacks: readonly OnOutcome[],
): void {
  const { length } = commands;
  group.execute(storeBatching.join(commands), (outcome) => {
    // Short replies never end a batch early, so either all commands have an outcome or none.
    const outcomes = storeBatching.split(outcome, length);
    for (let index = 0; index < length; index++) callbacks[index]!(outcomes[index] ?? outcome);
  });
}

/**
 * Whether a command may be batched. Reads may not, because a write in the same entry as a WATCH
 * would not change the key's version.
 */
function isShortWrite(command: Uint8Array): boolean {
  return (
    command.length <= batchedCommandBytesMax &&
    command[0]! < firstQueryOpcode &&
    !mayHaveLongReply(command) &&
    slotScopeOf(command[0]) === undefined
  );
}
