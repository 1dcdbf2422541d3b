/**
 * Checks that pops neither lose nor duplicate an element. The check only counts elements, so it
 * always reaches a verdict. It covers the keys that only pushes, moves and pops change (queues).
 */
import { withCoWrittenParts } from '../shards/lostData.js';
import type { KvOperation } from './kvClients.js';
import { blockingOf, bodyOf, isWrite, keysOf, kvCommands, repliesOf } from './kvCommands.js';
import type { Words } from './model/command.js';
import { tokenNamesIn } from './observedValues.js';
import { isError, type RespValue } from './respClient.js';

/** One command of an operation, with its reply if it ran. */
interface Call {
  readonly operation: KvOperation;
  readonly words: Words;
  readonly reply: RespValue | undefined;
}

const labelOf = ({ input, client, called }: KvOperation) =>
  `${input} of client ${client} at ${called} ms`;
const elementsIn = (value: RespValue | undefined) => tokenNamesIn(JSON.stringify(value ?? null));
const popCountOf = ([name, ...args]: Words) => kvCommands[name!]?.popCount?.(args);
const keepsElements = ([name]: Words) => kvCommands[name!]?.keepsElements === true;

export class Deliveries {
  readonly #history: readonly KvOperation[];
  /** The writes on queues that may have taken effect. */
  readonly #writes: readonly Call[];

  constructor(history: readonly KvOperation[], lostKeys: ReadonlyMap<string, number>) {
    this.#history = history;
    const writes = history
      .filter(({ outcome }) => outcome !== 'notDone')
      .flatMap((operation) => {
        const replies = repliesOf(operation.commands, operation.output);
        return bodyOf(operation.commands).map((words, n) => ({
          operation,
          words,
          reply: replies[n],
        }));
      })
      .filter(({ words }) => isWrite(words));
    const commands = writes.map(({ words }) => words);
    const otherWrites = commands.filter(
      (words) => !keepsElements(words) && popCountOf(words) === undefined,
    );
    const excluded = withCoWrittenParts(
      [...lostKeys.keys(), ...keysOf(otherWrites)],
      commands.map((words) => keysOf([words])),
    );
    const isFlushed = otherWrites.some(([name]) => name === 'FLUSHALL');
    this.#writes = writes.filter(({ words }) => !isFlushed && !excluded.has(keysOf([words])[0]!));
  }

  /** Describes an element that was delivered more often than it was pushed. */
  findDuplicate(): string | undefined {
    const pushed = this.#pushes().flatMap(({ words }) => elementsIn(words));
    for (const { operation, reply } of this.#pops()) {
      for (const element of elementsIn(reply)) {
        if (!pushed.includes(element))
          return `${labelOf(operation)} got ${element}, which was delivered before or never pushed`;
        pushed.splice(pushed.indexOf(element), 1);
      }
    }
    return undefined;
  }

  /**
   * Describes lost elements: those whose push was acknowledged, but that no pop or final read
   * returned. Tolerates as many lost elements as the pops without a reply could have removed.
   */
  findLoss(finalReads: readonly KvOperation[], mayPopsHang: boolean): string | undefined {
    const pops = this.#pops();
    const found = [...pops.map(({ reply }) => reply), ...finalReads.map(({ output }) => output)];
    const foundElements = new Set(found.flatMap(elementsIn));
    const missing = this.#pushes()
      .filter(({ reply }) => reply !== undefined && !isError(reply))
      .flatMap(({ words }) => elementsIn(words))
      .filter((element) => !foundElements.has(element));
    const excusedCount = pops
      .filter(({ operation: { outcome } }) => outcome === 'unknown')
      .filter(({ operation: { returned } }) => mayPopsHang || returned !== undefined)
      .reduce((sum, { words }) => sum + popCountOf(words)!, 0);
    if (missing.length <= excusedCount) return undefined;
    return `no client got ${missing.join(' ')}, and closed connections explain ${excusedCount}`;
  }

  /** Describes a pop that still waits, although the final reads found elements for it. */
  findMissedWakeUp(finalReads: readonly KvOperation[]): string | undefined {
    for (const operation of this.#history) {
      const { commands, kind, returned } = operation;
      const blocking = blockingOf(commands);
      if (blocking === undefined || kind === 'query' || returned !== undefined) continue;
      if (isBehindEndlessWait(operation, this.#history)) continue;
      const { type } = kvCommands[commands[0]![0]!]!;
      const read = finalReads.find(({ commands: [words], output }) => {
        if (blocking.isEndedBy !== undefined) return blocking.isEndedBy(words!, output);
        const readsSource =
          kvCommands[words![0]!]?.type === type && blocking.sources.includes(words![1]!);
        return readsSource && Array.isArray(output) && output.length > 0;
      });
      if (read !== undefined)
        return `${labelOf(operation)} still waits, but ${read.input} finds elements`;
    }
    return undefined;
  }

  /** Describes a blocking command that a running process has left without an outcome. */
  findDroppedClient(): string | undefined {
    const dropped = this.#history.find(
      ({ commands, wasDropped, wasToldUnknown }) =>
        (wasDropped ?? wasToldUnknown) === true && blockingOf(commands) !== undefined,
    );
    return dropped && `${labelOf(dropped)} was disconnected by a process that kept running`;
  }

  #pushes(): readonly Call[] {
    return this.#writes.filter(({ words }) => keepsElements(words));
  }

  #pops(): readonly Call[] {
    return this.#writes.filter(({ words }) => popCountOf(words) !== undefined);
  }
}

/** Whether the operation is a blocking command that has no timeout and is still waiting. */
export function isEndlessWait({ commands, returned }: KvOperation): boolean {
  return returned === undefined && blockingOf(commands)?.timeoutMs === Infinity;
}

/** Whether an earlier request of the operation's connection waits without a timeout. */
export function isBehindEndlessWait(
  operation: KvOperation,
  history: readonly KvOperation[],
): boolean {
  return history
    .slice(0, history.indexOf(operation))
    .some((other) => other.connection === operation.connection && isEndlessWait(other));
}
