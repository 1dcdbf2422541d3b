/**
 * The clients of a multi-group simulation. Each follows redirects and caches the owner of every
 * partition, so its routing information can be stale.
 */
import { jsonCodec } from '../../actors/applying/stateMachine.js';
import type { CallOutcome } from '../../machines/client/clientContext.js';
import type { Operation } from '../run.js';
import type { Simulation } from '../simulation.js';
import { rightClock } from '../time/rightClock.js';
import type { VirtualClock } from '../time/virtualClock.js';
import { GroupClient } from './groupClient.js';
import type { GroupLoadItem } from './groupsSchedule.js';

/** Routing rules: how clients find the group that serves a request. */
export interface Directions {
  /** The partition that a command or query accesses. Each partition belongs to one group. */
  partOf(what: unknown): number | string;
  /**
   * Interprets a redirect. Returns the group to try next, an empty string to retry the same group,
   * or undefined if the outcome is not a redirect.
   */
  whereInstead(outcome: CallOutcome): string | undefined;
}

/** The delay before retrying the same group, in virtual ms. */
const comeBackMs = 5;
/** The timeout of one request, in virtual ms. */
const timeoutMs = 1_500;
/** A client stops following redirects after this time, in virtual ms. */
const giveUpMs = 3_000;

export interface GroupClientsOptions {
  readonly clock: VirtualClock;
  readonly groups: ReadonlyMap<string, Simulation<any, any>>;
  readonly directions: Directions;
  /** The group that a client tries when it knows no owner. */
  readonly first: string;
}

interface OneClient {
  readonly client: GroupClient;
  readonly known: Map<number | string, string>;
}

export class GroupClients<C, R> {
  readonly history: Operation<C, R>[] = [];
  /** The number of redirects and retries so far. */
  redirected = 0;
  readonly #options: GroupClientsOptions;
  readonly #clients = new Map<number, OneClient>();

  constructor(options: GroupClientsOptions) {
    this.#options = options;
  }

  /** Issues a request. Calls `done` with the recorded operation and the client's raw outcome. */
  request(
    { client: number, command, query, group, abortAfterMs }: Omit<GroupLoadItem<C>, 'at'>,
    done: (operation: Operation<C, R>, outcome: CallOutcome) => void = () => {},
  ): void {
    const { clock, directions, first } = this.#options;
    const { client, known } = this.#clientOf(number);
    const kind = command === undefined ? 'query' : 'command';
    const input = (command ?? query) as C;
    const called = clock.nowMs;
    const operation: Operation<C, R> = { client: number, kind, input, called, outcome: 'unknown' };
    if (group === undefined) this.history.push(operation);
    const part = directions.partOf(input);
    let abort = () => {};
    const ask = (at: string): void => {
      abort = client.ask(at, kind, input, (outcome) => {
        const instead = group === undefined ? directions.whereInstead(outcome) : undefined;
        if (instead === undefined || clock.nowMs - called > (abortAfterMs ?? giveUpMs)) {
          if (group === undefined && instead === undefined) known.set(part, at);
          settle(operation, outcome, instead !== undefined, clock.nowMs);
          return done(operation, outcome);
        }
        this.redirected++;
        clock.schedule(instead === '' ? comeBackMs : 0, () => ask(instead || at));
      });
    };
    ask(group ?? known.get(part) ?? first);
    if (abortAfterMs !== undefined) clock.schedule(abortAfterMs, () => abort());
  }

  /** The operations that have no outcome yet. */
  get unsettled(): readonly Operation<C, R>[] {
    return this.history.filter(({ returned }) => returned === undefined);
  }

  #clientOf(number: number): OneClient {
    let one = this.#clients.get(number);
    if (one !== undefined) return one;
    const { clock, groups } = this.#options;
    const client = new GroupClient({
      client: number,
      groups,
      clock: rightClock(clock),
      timeoutMs,
    });
    one = { client, known: new Map() };
    this.#clients.set(number, one);
    return one;
  }
}

function settle<C, R>(
  operation: Operation<C, R>,
  outcome: CallOutcome,
  isRefused: boolean,
  nowMs: number,
): void {
  operation.returned = nowMs;
  if (isRefused) operation.outcome = 'notDone';
  else operation.outcome = outcome.type === 'threw' ? 'done' : outcome.type;
  if (outcome.type === 'done' && !isRefused) {
    operation.output = jsonCodec.decode(outcome.bytes) as R;
  }
}
