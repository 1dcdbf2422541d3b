/** Memoizes server steps: the statechart runs once for each pair of server state and event. */

import { InvariantBroken } from '../../machines/basics/invariant.js';
import type { ServerEvent } from '../../machines/state/context.js';
import type { Send } from '../../machines/state/effects.js';
import { proposal, type ServerId } from '../../machines/state/entry.js';
import type { Message } from '../../machines/state/messages.js';
import { type ActionName, encodeAction } from './action.js';
import {
  type ExploredServer,
  lateMs,
  type ServerStepper,
  type ServerStepResult,
} from './exploredServer.js';
import { type Fingerprints, signatureOf } from './fingerprint.js';
import { type HistoryDelta, historyDeltaOf } from './history.js';
import { type Fact, factOfMessage, factsOfServer } from './stateFacts.js';

/**
 * Interns the components of cluster states: values with equal facts get the same id. Millions of
 * states share a few thousand servers and messages, so a state is stored as a few ids.
 */
export class InternTable<T> {
  readonly values: T[] = [];
  /** For each value, a hash of its facts that does not depend on server names. */
  readonly signatures: number[] = [];
  readonly #ids = new Map<string, number>();
  readonly #sums: Int32Array[] = [];
  readonly #fingerprints: Fingerprints;
  readonly #factsOf: (value: T) => readonly Fact[];

  constructor(fingerprints: Fingerprints, factsOf: (value: T) => readonly Fact[]) {
    this.#fingerprints = fingerprints;
    this.#factsOf = factsOf;
  }

  /** Returns the id of this value, or of an earlier one with the same facts. */
  idOf(value: T): number {
    const facts = this.#factsOf(value);
    const key = facts
      .map(({ text, subject, object }) => `${text}|${subject}|${object}`)
      .sort()
      .join('\n');
    const existing = this.#ids.get(key);
    if (existing !== undefined) return existing;
    const id = this.values.push(value) - 1;
    this.#ids.set(key, id);
    this.#sums.push(this.#fingerprints.sumsOf(facts));
    this.signatures.push(signatureOf(facts));
    return id;
  }

  /** Returns a value's contribution to a state's hash: two 32-bit sums per server permutation. */
  sumsOf(id: number): Int32Array {
    return this.#sums[id]!;
  }
}

export interface Envelope {
  readonly to: number;
  readonly message: Message;
}

/** A violated invariant, or a failed assertion of the statechart. */
export interface BrokenInvariant {
  readonly law: string;
  readonly detail: string;
}

/** One step of a server. Servers and messages are given by their interned ids. */
export interface CachedStep {
  readonly before: number;
  readonly after: number;
  readonly sends: readonly number[];
  readonly historyDelta: HistoryDelta | undefined;
}

const envelopesMax = 2 ** 24;

export class StepCache {
  readonly servers: InternTable<ExploredServer>;
  readonly envelopes: InternTable<Envelope>;
  readonly #ids: readonly ServerId[];
  readonly #stepper: ServerStepper;
  readonly #cache = new Map<number, CachedStep | BrokenInvariant>();

  constructor(ids: readonly ServerId[], stepper: ServerStepper, fingerprints: Fingerprints) {
    this.#ids = ids;
    this.#stepper = stepper;
    this.servers = new InternTable(fingerprints, factsOfServer);
    this.envelopes = new InternTable(fingerprints, ({ to, message }) => [
      factOfMessage(ids[to]!, message),
    ]);
  }

  *all(): Generator<CachedStep> {
    for (const step of this.#cache.values()) if ('after' in step) yield step;
  }

  /**
   * Returns the step that a server takes from state `before`. If `envelopeId` is given, the server
   * receives that message. Otherwise the server performs the action `name`.
   */
  step(before: number, name: ActionName, envelopeId?: number): CachedStep | BrokenInvariant {
    const eventCode = envelopeId ?? envelopesMax + encodeAction(name, 0);
    const key = before * 2 * envelopesMax + eventCode;
    let step = this.#cache.get(key);
    if (step === undefined) {
      step = this.#computeStep(before, name, envelopeId);
      this.#cache.set(key, step);
    }
    return step;
  }

  /**
   * Interns sent messages and returns their ids. Vote requests get the arrival time `lateMs`, by
   * which all election timeouts have expired. Other messages get the time 0.
   */
  envelopeIdsOf(sends: readonly Send[]): number[] {
    return sends.map(({ to, message }) => {
      const isVoteRequest =
        message.type === 'PreVoteRequest' || message.type === 'RequestVoteRequest';
      const atMs = isVoteRequest ? lateMs : 0;
      return this.envelopes.idOf({ to: this.#ids.indexOf(to), message: { ...message, atMs } });
    });
  }

  #computeStep(
    serverId: number,
    name: ActionName,
    envelopeId?: number,
  ): CachedStep | BrokenInvariant {
    const before = this.servers.values[serverId]!;
    try {
      const { server, sends } = this.#runAction(before, name, envelopeId);
      const historyDelta = historyDeltaOf(before.snapshot, server.snapshot);
      const after = this.servers.idOf(server);
      return { before: serverId, after, sends: this.envelopeIdsOf(sends), historyDelta };
    } catch (error) {
      if (!(error instanceof InvariantBroken)) throw error;
      return { law: error.law, detail: error.message };
    }
  }

  #runAction(
    before: ExploredServer,
    name: ActionName,
    envelope: number | undefined,
  ): ServerStepResult {
    const stepper = this.#stepper;
    if (envelope !== undefined)
      return stepper.step(before, this.envelopes.values[envelope]!.message);
    if (name === 'Persisted') return stepper.completeOldestWrite(before);
    if (name !== 'Restart')
      return stepper.step(before, actionEvents[name as keyof typeof actionEvents]);
    return { server: stepper.restart(before.snapshot.context.id, before.durable), sends: [] };
  }
}

const actionEvents = {
  Timeout: { type: 'timer.election', atMs: 0 },
  HeartbeatTimer: { type: 'timer.heartbeat', atMs: 0 },
  CheckQuorum: { type: 'timer.heartbeat', atMs: lateMs },
  ClientRequest: { type: 'ClientRequest', proposals: [proposal('command')], wallMs: 0, atMs: 0 },
} satisfies Readonly<Record<string, ServerEvent>>;
