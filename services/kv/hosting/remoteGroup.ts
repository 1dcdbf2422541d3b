/**
 * A client for a group that other processes host. It sends requests to one of the group's servers,
 * like a native client.
 *
 * Commands must take effect in submission order. A rejected request, for example during an
 * election, is therefore retried only after all requests in flight have completed, and ahead of
 * later ones. On a timeout the connection is closed, so that no request can arrive after it was
 * reported as not done.
 */
import type { RequestPort } from '../../../actors/client/sessionClient.js';
import { decodeReport, type MembersReport } from '../../../actors/membersFormat.js';
import { Numbered } from '../../../actors/pending/numbered.js';
import type { Cancel, Clock } from '../../../actors/time/clock.js';
import type { ForwardAnswer, ForwardRequest } from '../../../actors/transport/transport.js';
import type { CommandPort, PortOutcome } from '../redis/commandPort.js';
import { isNewerCommand } from '../store/kvCommand.js';
import { outcomeOf } from './portOutcome.js';

/** A connection to the servers of a group. */
export type GroupConnection = RequestPort & { close(done?: () => void): void };

export interface RemoteGroupOptions {
  /** Connects to the group. Returns undefined while its addresses are unknown. */
  readonly connect: () => GroupConnection | undefined;
  readonly clock: Clock;
  /** Request timeout in ms. Default 6,000, just above a server's own 5,000. */
  readonly timeoutMs?: number;
}

interface Asked {
  readonly number: number;
  readonly kind: ForwardRequest['kind'];
  readonly bytes: Uint8Array;
  readonly deadlineMs: number;
  readonly done: (outcome: PortOutcome) => void;
}

/** Delay before rejected requests are retried, in ms. */
const againMs = 20;

const openingBrace = 0x7b;

export class RemoteGroup implements Pick<CommandPort, 'execute' | 'query'> {
  readonly #options: RemoteGroupOptions;
  readonly #timeoutMs: number;
  #connection: GroupConnection | undefined;
  #number = 0;
  #waiting: Asked[] = [];
  readonly #inFlight = new Numbered<Asked>();
  #refused: Asked[] = [];
  #cancelAgain: Cancel | undefined;
  #cancelSweep: Cancel | undefined;
  #isClosed = false;

  constructor(options: RemoteGroupOptions) {
    this.#options = options;
    this.#timeoutMs = options.timeoutMs ?? 6_000;
  }

  execute(bytes: Uint8Array, done: (outcome: PortOutcome) => void): void {
    this.#ask(isNewerCommand(bytes) ? 'newerCommand' : 'command', bytes, done);
  }

  query(
    bytes: Uint8Array,
    done: (outcome: PortOutcome) => void,
    whenRoom: (run: () => void) => void = (run) => run(),
  ): void {
    whenRoom(() => this.#ask('query', bytes, done));
  }

  /** Fetches the group's members; undefined if no server responds. */
  members(done: (report: MembersReport | undefined) => void): void {
    this.#ask('members', new Uint8Array(0), (outcome) => {
      const isReport = outcome.type === 'done' && outcome.value[0] === openingBrace;
      done(isReport ? decodeReport(outcome.value) : undefined);
    });
  }

  /** Fails all pending requests and releases the connection and timers. Idempotent. */
  close(done: () => void = () => {}): void {
    this.#isClosed = true;
    this.#cancelAgain?.();
    this.#cancelSweep?.();
    const connection = this.#connection;
    this.#connection = undefined;
    if (connection === undefined) done();
    else connection.close(done);
    this.#refuseWaiting('this server is stopping');
  }

  #ask(kind: Asked['kind'], bytes: Uint8Array, done: Asked['done']): void {
    const deadlineMs = this.#options.clock.monotonicMs() + this.#timeoutMs;
    this.#waiting.push({ number: ++this.#number, kind, bytes, done, deadlineMs });
    this.#cancelSweep ??= this.#options.clock.schedule(this.#timeoutMs, () => this.#sweep());
    this.#pump();
  }

  /** Sends the queued requests, unless an earlier one is waiting to be retried. */
  #pump(): void {
    if (this.#isClosed) return this.#refuseWaiting('this server is stopping');
    if (this.#refused.length > 0 || this.#cancelAgain !== undefined) return;
    if (this.#waiting.length === 0) return;
    this.#connection ??= this.#options.connect();
    const connection = this.#connection;
    if (connection === undefined) return this.#refuseWaiting('its addresses are not known here');
    for (const asked of this.#waiting.splice(0)) {
      const { number, kind, bytes } = asked;
      this.#inFlight.set(number, asked);
      const what = { kind, sessionId: 0, sequence: 0, firstUnacknowledged: 0, bytes };
      connection.request(what, (answer) => this.#answered(asked, answer));
    }
  }

  #answered(asked: Asked, answer: ForwardAnswer): void {
    if (this.#inFlight.take(asked.number) === undefined) return;
    const { kind, deadlineMs, done } = asked;
    const isHarmless = answer.type === 'notDone' || (answer.type === 'unknown' && kind === 'query');
    const isLate = deadlineMs <= this.#options.clock.monotonicMs();
    if (isHarmless && !isLate && !this.#isClosed) this.#refused.push(asked);
    else done(outcomeOf(answer));
    if (this.#refused.length === 0 || this.#inFlight.size > 0 || this.#isClosed) return;
    this.#waiting = [...this.#refused.splice(0), ...this.#waiting];
    this.#waiting.sort((a, b) => a.number - b.number);
    this.#cancelAgain = this.#options.clock.schedule(againMs, () => {
      this.#cancelAgain = undefined;
      this.#pump();
    });
  }

  /** Fails expired requests, and schedules itself for the next deadline. */
  #sweep(): void {
    const nowMs = this.#options.clock.monotonicMs();
    const isLate = ({ deadlineMs }: Asked) => deadlineMs <= nowMs;
    // Closing completes all of the connection's requests, and discards those not yet sent.
    if (this.#inFlight.all().some(isLate)) {
      const connection = this.#connection;
      this.#connection = undefined;
      connection?.close();
    }
    const late = [...this.#refused, ...this.#waiting].filter(isLate);
    this.#refused = this.#refused.filter((asked) => !isLate(asked));
    this.#waiting = this.#waiting.filter((asked) => !isLate(asked));
    const open = [...this.#inFlight.all(), ...this.#refused, ...this.#waiting];
    const nextMs = Math.min(...open.map(({ deadlineMs }) => deadlineMs));
    const { clock } = this.#options;
    this.#cancelSweep =
      open.length === 0
        ? undefined
        : clock.schedule(Math.max(againMs, nextMs - nowMs), () => this.#sweep());
    for (const { done } of late) done({ type: 'notDone', reason: 'no leader was found in time' });
    this.#pump();
  }

  #refuseWaiting(reason: string): void {
    for (const { done } of [...this.#refused.splice(0), ...this.#waiting.splice(0)]) {
      done({ type: 'notDone', reason });
    }
  }
}
