/**
 * Records when each Redis front end submitted a command to the cluster, and when the result came.
 *
 * A connection delivers its replies in order. Behind one request to an unavailable group, all later
 * requests therefore seem to last for seconds, and their possible orders are too many to try. The
 * times at the port are much closer to the moment at which a request took effect.
 */
import { latin1 } from '../../services/kv/protocol/latin1.js';
import { replyType } from '../../services/kv/protocol/reply.js';
import type { CommandPort, OnOutcome } from '../../services/kv/redis/commandPort.js';
import { Arguments } from '../../services/kv/store/commands/arguments.js';
import type { Caller } from '../../services/kv/store/commands/command.js';
import { hasArity } from '../../services/kv/store/commands/commandInfo.js';
import { storeCommandsByName } from '../../services/kv/store/commands/commandTable.js';
import type { KvOperation } from './kvClients.js';
import { blockingOf, bodyOf, kvCommands } from './kvCommands.js';
import { tokenNamesIn } from './observedValues.js';

/** The calls that look like an operation, or `never` if none can have run. Times are in ms. */
export type Execution =
  | 'never'
  | {
      readonly sentMs: number;
      /** When the first and the last of the calls got a result. Undefined if none did. */
      readonly firstDoneMs: number | undefined;
      readonly lastDoneMs: number | undefined;
      /** Whether exactly one call matches, and its result is no error. */
      readonly isUnique: boolean;
    };

interface PortCall {
  readonly processNumber: number;
  readonly text: string;
  readonly sentMs: number;
  doneMs?: number;
  isError?: boolean;
  isRejected?: boolean;
}

const caller: Caller = {
  nowMs: () => 0,
  random: () => 0,
  ownSlots: () => undefined,
  aclRules: () => undefined,
  isMemoryFull: () => false,
};

export class PortCalls {
  readonly #clock: { readonly nowMs: number };
  readonly #calls: PortCall[] = [];

  constructor(clock: { readonly nowMs: number }) {
    this.#clock = clock;
  }

  /** Patches a process's port in place. */
  observe(port: CommandPort, processNumber: number): void {
    const [execute, query] = [port.execute.bind(port), port.query.bind(port)];
    const record = (bytes: Uint8Array, done: OnOutcome): OnOutcome => {
      const call: PortCall = { processNumber, text: latin1(bytes), sentMs: this.#clock.nowMs };
      this.#calls.push(call);
      return (outcome) => {
        call.isRejected = outcome.type === 'notDone';
        if (outcome.type === 'done') {
          call.doneMs = this.#clock.nowMs;
          call.isError = outcome.value[0] === replyType.error;
        }
        done(outcome);
      };
    };
    port.execute = (bytes, done) => execute(bytes, record(bytes, done));
    port.query = (bytes, done, whenWritable) => query(bytes, record(bytes, done), whenWritable);
  }

  /** Returns undefined if the operation cannot be recognized among the calls. */
  executionOf(operation: KvOperation, processNumber: number): Execution | undefined {
    const { called, returned = Number.POSITIVE_INFINITY, outcome } = operation;
    const parts = encodedPartsOf(operation);
    if (parts.length === 0) return undefined;
    const calls = this.#calls.filter(
      (call) =>
        call.processNumber === processNumber &&
        call.isRejected !== true &&
        call.sentMs >= called &&
        call.sentMs <= returned &&
        parts.every((part) => call.text.includes(part)),
    );
    if (calls.length === 0) return outcome === 'done' ? undefined : 'never';
    const doneTimesMs = calls.flatMap(({ doneMs }) => doneMs ?? []).sort((a, b) => a - b);
    return {
      sentMs: calls[0]!.sentMs,
      firstDoneMs: doneTimesMs[0],
      lastDoneMs: doneTimesMs.at(-1),
      isUnique: calls.length === 1 && calls[0]!.isError === false,
    };
  }
}

/** Returns texts that the encoded operation contains: its unique values, or else its commands. */
function encodedPartsOf({ commands, input = '' }: KvOperation): readonly string[] {
  if (blockingOf(commands) !== undefined) return [];
  const tokens = tokenNamesIn(input);
  if (tokens.length > 0) return tokens;
  return bodyOf(commands).flatMap((words) => {
    const command = storeCommandsByName.get(words[0]!.toLowerCase());
    if (!kvCommands[words[0]!] || !command || !hasArity(command, words.length)) return [];
    const encoded = command.encode(Arguments.fromWords(words), caller);
    return encoded instanceof Uint8Array ? latin1(encoded) : [];
  });
}
