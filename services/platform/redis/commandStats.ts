/**
 * Counts the calls of each command that a front end receives, for INFO commandstats.
 *
 * A call's time runs from its parsing to its reply, so it includes the wait for the log. It
 * excludes the time for which a client is blocked. The clock is read once for all requests that
 * arrive together, and once for all replies that leave together. The time of a transaction's
 * commands counts for EXEC. The commands of a script are not counted, since every server runs them.
 */
import { FieldReader } from './protocol/fields.js';
import { type Reply, replyType } from './protocol/reply.js';

export class CommandCounts {
  calls = 0;
  totalMs = 0;
  /** Requests that were not run, such as those that the ACL denied. They are not among `calls`. */
  rejectedCalls = 0;
  /** Calls whose reply was an error. */
  failedCalls = 0;

  /** Takes back a call that turned out to belong to another process. */
  recountAsRejected(): void {
    this.calls--;
    this.rejectedCalls++;
  }

  /** Records the reply that starts at `bytes[start]`. */
  addReply(bytes: Uint8Array, start: number, elapsedMs: number): void {
    const type = bytes[bytes[start] === replyType.withRespVersion ? start + 2 : start];
    if (type === replyType.error || type === replyType.finalError) this.failedCalls++;
    this.totalMs += elapsedMs;
  }
}

export class CommandStats {
  readonly #countsByName = new Map<string, CommandCounts>();

  /** `name` must be that of a known command, which bounds the number of counters. */
  of(name: string): CommandCounts {
    let counts = this.#countsByName.get(name);
    if (counts === undefined) this.#countsByName.set(name, (counts = new CommandCounts()));
    return counts;
  }

  /** Counts the commands of a transaction, unless the reply to EXEC says that they did not run. */
  addTransaction(names: readonly string[], execReply: Reply): void {
    if (execReply[0] !== replyType.array) return;
    const replies = new FieldReader(execReply, 1);
    for (let index = 0; index < names.length && replies.hasMore; index++) {
      const counts = this.of(names[index]!);
      replies.next();
      counts.calls++;
      counts.addReply(execReply, replies.start, 0);
    }
  }

  /** Forgets all calls, including those that have no reply yet. */
  reset(): void {
    this.#countsByName.clear();
  }

  /** Returns the names and values of INFO's fields. */
  infoLines(): (readonly [string, string])[] {
    return Array.from(this.#countsByName, ([name, counts]) => {
      const { calls, totalMs, rejectedCalls, failedCalls } = counts;
      const usec = Math.round(totalMs * 1000);
      const times = `usec=${usec},usec_per_call=${(usec / Math.max(1, calls)).toFixed(2)}`;
      const errors = `rejected_calls=${rejectedCalls},failed_calls=${failedCalls}`;
      return [`cmdstat_${name}`, `calls=${calls},${times},${errors}`];
    });
  }
}
