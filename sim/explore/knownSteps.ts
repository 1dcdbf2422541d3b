/**
 * Memoizes server steps. A step depends only on the server's state and the event, so the statechart
 * runs once for each pair, however many cluster states contain it.
 */
import type { ServerEvent } from '../../machines/context.js';
import type { Send } from '../../machines/effects.js';
import { proposal, type ServerId } from '../../machines/entry.js';
import { InvariantBroken } from '../../machines/invariant.js';
import type { Message } from '../../machines/messages.js';
import type { ActionName } from './action.js';
import { type ExploredServer, lateMs, type Reached, type ServerSteps } from './exploredServer.js';
import { factOfMessage, factsOfServer } from './fact.js';
import type { Fingerprints } from './fingerprint.js';
import { type Deeds, deedsOf } from './history.js';
import { Parts } from './parts.js';

/** A message in flight, and the index of its receiver. */
export interface Letter {
  readonly to: number;
  readonly message: Message;
}

/** A failed assertion of the statechart. */
export interface BrokenInvariant {
  readonly law: string;
  readonly detail: string;
}

/**
 * A step: the ids of the server before and after and of the sent messages, and the history delta.
 */
export interface KnownStep {
  readonly before: number;
  readonly after: number;
  readonly sends: readonly number[];
  readonly deeds: Deeds | undefined;
}

/** Upper bound on the number of distinct messages. */
const lettersMax = 2 ** 24;

const kinds = ['Timeout', 'Restart', 'ClientRequest', 'HeartbeatTimer', 'CheckQuorum', 'Persisted'];

export class KnownSteps {
  readonly servers: Parts<ExploredServer>;
  readonly letters: Parts<Letter>;
  readonly #ids: readonly ServerId[];
  readonly #serverSteps: ServerSteps;
  readonly #known = new Map<number, KnownStep | BrokenInvariant>();

  constructor(ids: readonly ServerId[], serverSteps: ServerSteps, fingerprints: Fingerprints) {
    this.#ids = ids;
    this.#serverSteps = serverSteps;
    this.servers = new Parts(fingerprints, factsOfServer);
    this.letters = new Parts(fingerprints, ({ to, message }) => [factOfMessage(ids[to]!, message)]);
  }

  /** Yields all cached steps that violated no assertion. */
  *all(): Generator<KnownStep> {
    for (const step of this.#known.values()) if ('after' in step) yield step;
  }

  /** Returns the step of server `before` on receiving a message, or else on the action `name`. */
  take(before: number, name: ActionName, letter?: number): KnownStep | BrokenInvariant {
    const event = letter === undefined ? lettersMax + kinds.indexOf(name) : letter;
    const key = before * 2 * lettersMax + event;
    let step = this.#known.get(key);
    if (step === undefined) {
      step = this.#takeAnew(before, name, letter);
      this.#known.set(key, step);
    }
    return step;
  }

  /** Interns sent messages and returns their ids. Vote requests arrive at `lateMs`, others at 0. */
  lettersOf(sends: readonly Send[]): number[] {
    return sends.map(({ to, message }) => {
      const isLate = message.type === 'PreVoteRequest' || message.type === 'RequestVoteRequest';
      const atMs = isLate ? lateMs : 0;
      return this.letters.numberOf({ to: this.#ids.indexOf(to), message: { ...message, atMs } });
    });
  }

  #takeAnew(number: number, name: ActionName, letter?: number): KnownStep | BrokenInvariant {
    const before = this.servers.values[number]!;
    try {
      const { server, sends } = this.#reached(before, name, letter);
      const deeds = deedsOf(before.snapshot, server.snapshot);
      const after = this.servers.numberOf(server);
      return { before: number, after, sends: this.lettersOf(sends), deeds };
    } catch (error) {
      if (!(error instanceof InvariantBroken)) throw error;
      return { law: error.law, detail: error.message };
    }
  }

  #reached(before: ExploredServer, name: ActionName, letter: number | undefined): Reached {
    const steps = this.#serverSteps;
    if (letter !== undefined) return steps.take(before, this.letters.values[letter]!.message);
    if (name === 'Persisted') return steps.persisted(before);
    if (name !== 'Restart') return steps.take(before, events[name as keyof typeof events]);
    return { server: steps.restart(before.snapshot.context.id, before.durable), sends: [] };
  }
}

const events = {
  Timeout: { type: 'timer.election', atMs: 0 },
  HeartbeatTimer: { type: 'timer.heartbeat', atMs: 0 },
  CheckQuorum: { type: 'timer.heartbeat', atMs: lateMs },
  ClientRequest: { type: 'ClientRequest', proposals: [proposal('command')], wallMs: 0, atMs: 0 },
} satisfies Readonly<Record<string, ServerEvent>>;
