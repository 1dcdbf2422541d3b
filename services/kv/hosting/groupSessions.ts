/**
 * Keeps a client session with each group, so that commands can be retried across leader changes.
 */
import { type RequestPort, SessionClient } from '../../../actors/client/sessionClient.js';
import type { Clock } from '../../../actors/time/clock.js';
import { plannedIdOf } from '../../shards/identity/groupIdentity.js';
import { isGroupLost, type ShardConfiguration } from '../../shards/shardConfiguration.js';
import type { OnOutcome } from '../redis/commandPort.js';
import { requestKindOf } from '../store/commands/commandTraits.js';
import { toPortOutcome } from './commandOutcome.js';

export interface GroupSessionsOptions {
  readonly clock: Clock;
  readonly plan: () => ShardConfiguration;
  readonly portOf: (group: string) => RequestPort;
}

/** A command is retried for this long, in ms. */
const timeoutMs = 30_000;
/**
 * `patienceMs` is the timeout of one attempt, and exceeds the transport's own 6 s timeout.
 * `unansweredMax` is high enough for one pending command per Redis connection.
 */
const settings = { patienceMs: 7_000, unansweredMax: 100_000 } as const;

export class GroupSessions {
  readonly #options: GroupSessionsOptions;
  readonly #clients = new Map<string, SessionClient>();

  constructor(options: GroupSessionsOptions) {
    this.#options = options;
  }

  /** Applies a command at most once, and retries it until its outcome is known. */
  execute(group: string, command: Uint8Array, done: OnOutcome): void {
    this.#clientOf(group).submit('command', command, timeoutMs, (outcome) =>
      done(toPortOutcome(outcome)),
    );
  }

  /** Fails the pending commands. The sessions are not closed: they expire in their groups. */
  stop(): void {
    for (const client of this.#clients.values()) client.stop(() => {});
  }

  #clientOf(group: string): SessionClient {
    const { clock, plan, portOf } = this.#options;
    // A session id is a log index, so it must not be used with another group of the same name.
    const identity = `${group} ${plannedIdOf(plan(), group)} ${plan().epoch}`;
    const existing = this.#clients.get(identity);
    if (existing !== undefined) return existing;
    const clients = this.#clients;
    const port: RequestPort = {
      request(request, done) {
        // Sessions are closed only at shutdown, when the servers have already stopped.
        if (request.kind === 'closeSession') return done({ type: 'notDone', reason: 'stopped' });
        if (isGroupLost(plan(), group)) {
          // A group that was declared lost never responds, so fail its commands immediately.
          clients.delete(identity);
          client.stop(() => {});
          return done({ type: 'notDone', reason: `${group} was given up` });
        }
        const kind = request.kind === 'command' ? requestKindOf(request.bytes) : request.kind;
        portOf(group).request({ ...request, kind }, done);
      },
    };
    const client: SessionClient = new SessionClient({ port, clock, settings });
    clients.set(identity, client);
    return client;
  }
}
