/** Adapts a typed state machine to the byte-level interface that the server uses. */
import { mapProposals } from './leaderContext.js';
import { DecodedCommands } from './logAhead.js';
import type { Slicing } from './slicing.js';
import type { Codec, MakeStateMachine, StateMachine } from './stateMachine.js';

export interface BytesStateMachine<R = unknown> extends StateMachine<Uint8Array, R, Uint8Array, R> {
  readonly slicing?: Slicing<Uint8Array, R> | undefined;
  /**
   * Whether a command was meant for another cluster. Such a command is applied without its session,
   * because the same session id may belong to another client here.
   */
  isMisdirected?(command: Uint8Array): boolean;
  /**
   * Called on the leader before it appends a command. Returns the payload of a `level5Command`
   * entry that holds the command and the limits on its work, or undefined to append it unchanged.
   */
  withLimits?(command: Uint8Array): Uint8Array | undefined;
  /** Whether a leader should apply more of its entries before it appends this command. */
  shouldDelay?(command: Uint8Array): boolean;
  /** Identifies the client's code that a command runs, if any, so that its cost can be learned. */
  scriptIdOf?(command: Uint8Array): number | undefined;
  /** `isKeptOpen` says that the watch needs no timeout, because its connection has heartbeats. */
  watch?(
    query: Uint8Array,
    answer: (answer: R) => void,
    fail?: (error: Error) => void,
    isKeptOpen?: boolean,
  ): () => void;
  /**
   * Returns a counter of work, in steps of about 20 ns. What it gains while entries are applied
   * counts towards the next snapshot.
   */
  workSteps?(): number;
}

export function toBytesStateMachine<C, R, Q, A>(
  machine: ReturnType<MakeStateMachine<C, R, Q, A>>,
  codec: Codec,
): BytesStateMachine {
  const decode = (bytes: Uint8Array) => codec.decode(bytes) as C;
  const decoded = machine.lookAhead && new DecodedCommands(decode);
  return {
    apply: (bytes, entry) =>
      machine.apply(decoded ? decoded.take(bytes, entry.index) : decode(bytes), entry),
    ...(decoded && {
      lookAhead: (log) =>
        machine.lookAhead!(decoded.viewOf(log, (command) => codec.encode(command))),
    }),
    query: (bytes) => machine.query?.(codec.decode(bytes) as Q),
    ...(machine.watch && {
      watch: (bytes, answer, fail) => machine.watch!(codec.decode(bytes) as Q, answer, fail),
    }),
    tick: (at, index) => machine.tick?.(at, index),
    dueMs: () => machine.dueMs?.(),
    snapshot: () => machine.snapshot(),
    restore: (chunks) => machine.restore(chunks),
    ...(machine.beginRestore && { beginRestore: () => machine.beginRestore!() }),
    ...(machine.replay && { replay: () => machine.replay!() }),
    ...(machine.recovered && { recovered: (id, entry) => machine.recovered!(id, entry) }),
    ...(machine.describeCommand && {
      describeCommand: (bytes) => machine.describeCommand!(codec.decode(bytes) as C),
    }),
    ...(machine.isUrgent && { isUrgent: (bytes) => machine.isUrgent!(decode(bytes)) }),
    stateReports: machine.stateReports,
    ...(machine.failures && { failures: () => machine.failures!() }),
    ...(machine.whenFailed && { whenFailed: (listener) => machine.whenFailed!(listener) }),
    ...(machine.whenWarned && { whenWarned: (listener) => machine.whenWarned!(listener) }),
    ...(machine.elected && { elected: (level) => encodeIfDefined(machine.elected!(level), codec) }),
    ...(machine.lead && {
      lead: (context) => machine.lead!(mapProposals(context, (command) => codec.encode(command))),
    }),
  };
}

function encodeIfDefined(command: unknown, codec: Codec): Uint8Array | undefined {
  return command === undefined ? undefined : codec.encode(command);
}
