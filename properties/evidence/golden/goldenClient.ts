/** A client in a golden script: the client statechart, with calls that the script routes. */
import { createActor } from 'xstate';
import type { EntryOutcome } from '../../../actors/outcome.js';
import type { clientMachine } from '../../../machines/client/client.js';
import type {
  Call,
  CallResponse,
  ClientEffect,
  ClientEvent,
} from '../../../machines/client/clientContext.js';
import type { Untimed } from '../../../testSupport/charts/script.js';
import type { SharedTime } from './goldenServer.js';

/** A client's call, or the response to one. */
export type ClientPacket = {
  readonly number: number;
  readonly attempt: number;
} & (
  | { readonly type: 'call'; readonly call: Call }
  | { readonly type: 'answer'; readonly answer: CallResponse }
);

export interface ClientEnvironment {
  readonly client: typeof clientMachine;
  readonly time: SharedTime;
  send(packet: ClientPacket): void;
  announce(line: string): void;
}

export class GoldenClient {
  readonly id: string;
  readonly #environment: ClientEnvironment;
  readonly #actor;
  readonly #commands: string[] = [];
  #effects: ClientEffect[] = [];
  #wakeMs = Number.POSITIVE_INFINITY;

  constructor(id: string, environment: ClientEnvironment) {
    this.id = id;
    this.#environment = environment;
    const perform = (_: unknown, params: { effects: readonly ClientEffect[] }) => {
      this.#effects.push(...params.effects);
    };
    this.#actor = createActor(environment.client.provide({ actions: { perform } }), { input: {} });
    this.#actor.start();
  }

  /** Submits a command, with a timeout of two hours. */
  submit(command: string): void {
    const number = this.#commands.push(command);
    const bytes = new TextEncoder().encode(command);
    this.#send({ type: 'ask', number, kind: 'command', bytes, timeoutMs: 7_200_000 });
  }

  receive(packet: ClientPacket): void {
    if (packet.type === 'answer') this.#send({ ...packet, type: 'answered' });
  }

  wakeIfDue(): void {
    if (this.#environment.time.nowMs < this.#wakeMs) return;
    this.#wakeMs = Number.POSITIVE_INFINITY;
    this.#send({ type: 'wake' });
  }

  stop(): void {
    this.#send({ type: 'stop' });
  }

  #send(event: Untimed<ClientEvent>): void {
    const before = this.#state;
    this.#effects = [];
    this.#actor.send({ ...event, atMs: this.#environment.time.nowMs } as ClientEvent);
    const { status } = this.#actor.getSnapshot();
    if (status === 'error') throw new Error(`${this.id} has failed`);
    if (this.#state !== before) this.#environment.announce(`${this.id}: ${this.#state}`);
    for (const effect of this.#effects) this.#perform(effect);
  }

  #perform(effect: ClientEffect): void {
    if (effect.type === 'wakeBy') this.#wakeMs = Math.min(this.#wakeMs, effect.atMs);
    if (effect.type === 'send') {
      const { number, attempt, call } = effect;
      this.#environment.announce(`${this.id} calls: ${this.#describeCall(number, call)}`);
      this.#environment.send({ type: 'call', number, attempt, call });
    }
    if (effect.type !== 'settle') return;
    const { outcome } = effect;
    const causeText = 'cause' in outcome ? ` (${outcome.cause})` : '';
    const resultText =
      outcome.type === 'done' ? `, ${new TextDecoder().decode(outcome.bytes)}` : causeText;
    this.#environment.announce(
      `${this.id}: ${this.#name(effect.number)} is ${outcome.type}${resultText}`,
    );
  }

  get #state(): string {
    const { value, context } = this.#actor.getSnapshot();
    const session = context.sessionId === 0 ? '' : `, session ${context.sessionId}`;
    return `${value}${session}`;
  }

  #name(number: number): string {
    return this.#commands[number - 1] ?? 'its own request';
  }

  #describeCall(number: number, call: Call): string {
    if (call.kind === 'openSession') return 'openSession';
    if (call.kind === 'closeSession') return `closeSession ${call.sessionId}`;
    const { sessionId, sequence, firstUnacknowledged } = call;
    return (
      `${this.#name(number)} as ${sequence} of session ${sessionId}, ` +
      `waits for the answers from ${firstUnacknowledged} on`
    );
  }
}

/** Converts the outcome of an entry to the response that a client receives. */
export function responseOf(outcome: EntryOutcome): CallResponse {
  switch (outcome.type) {
    case 'done':
      return { type: 'done', index: outcome.index, bytes: new Uint8Array(0) };
    case 'answered': {
      const { index, bytes } = outcome.answer;
      return { type: 'done', index, bytes };
    }
    case 'threw':
      return { type: 'threw', message: String(outcome.error) };
    default:
      return outcome;
  }
}
