/** Web clients and handlers in virtual time, with a network between them that a test disturbs. */
import { type AnyActorLogic, createActor, type EventObject } from 'xstate';
import type { Random } from '../../../actors/basics/random.js';
import type { Clock } from '../../../actors/time/clock.js';
import type { ActorConnection } from '../client/followChanges.js';
import type { Fetch } from '../web/platform.js';
import type { HttpEndpoint } from '../web/server/httpEndpoint.js';
import { createWebClient, type WebClientOptions } from '../web/webClient.js';
import { createEndpoint } from '../web/webHandler.js';
import { type JournalOptions, machines } from './journal.fixture.js';

/**
 * What happens to a request. `refused`: it does not arrive. `reset`, `silent`: it is served, and
 * the client gets an error or no response. `late`: the client gets an error, and the request
 * arrives later. `badGateway`: it is served, and a proxy responds in place of the handler.
 */
export type Fate = 'delivered' | 'refused' | 'reset' | 'silent' | 'late' | 'badGateway';

export function seededRandom(seed: number): Random {
  let state = (seed * 7_919 + 1) % 2_147_483_647;
  return {
    integer(below) {
      state = (state * 48_271) % 2_147_483_647;
      return state % Math.ceil(below);
    },
  };
}

export class VirtualWeb {
  readonly endpoints = new Map<string, HttpEndpoint>();
  /** The bodies of all responses. */
  readonly responses: string[] = [];
  /** The arguments of the handlers' `onError`. */
  readonly errors: unknown[] = [];
  readonly requests: { readonly host: string; readonly op: string }[] = [];
  openRequestCount = 0;
  fateOf: (op: string, host: string) => Fate = () => 'delivered';
  readonly #clock: Clock;
  readonly #random: Random;

  /** Serves each connection at a host of its own: `a`, `b`, `c`. */
  constructor(
    connections: readonly ActorConnection[],
    {
      served = machines,
      ...options
    }: JournalOptions & { readonly clock: Clock; readonly served?: typeof machines },
    seed = 0,
  ) {
    this.#clock = options.clock;
    this.#random = seededRandom(seed);
    const onError = (error: unknown) => void this.errors.push(error);
    connections.forEach((connection, index) => {
      const endpoint = createEndpoint(served, connection, { onError, ...options });
      this.endpoints.set('abc'[index]!, endpoint);
    });
  }

  client(options: WebClientOptions = {}) {
    const urls = [...this.endpoints.keys()].map((host) => `http://${host}/`);
    const platform = { fetch: this.#fetch, clock: this.#clock, random: this.#random };
    return createWebClient<typeof machines>(urls, { ...platform, ...options });
  }

  /** Posts a body as it is, without a client. */
  async post(
    body: unknown,
    headers: object = {},
  ): Promise<{ readonly status: number; readonly body: any }> {
    const response = await this.#fetch('http://a/', {
      method: 'POST',
      headers: { 'content-type': 'application/json', ...headers },
      body: JSON.stringify(body),
      credentials: 'omit',
      signal: new AbortController().signal,
    });
    return { status: response.status, body: JSON.parse(await response.text()) };
  }

  readonly #fetch: Fetch = (url, { method, headers, body, signal }) =>
    new Promise((resolve, reject) => {
      const { host } = new URL(url);
      const op = String((JSON.parse(body) as { readonly op?: unknown } | null)?.op);
      const fate = this.fateOf(op, host);
      this.requests.push({ host, op });
      const afterLatency = (run: () => void) =>
        this.#clock.schedule(1 + this.#random.integer(20, 'latency'), run);
      const fail = () => afterLatency(() => reject(new TypeError('fetch failed')));
      const reply = (status: number, text: string) =>
        afterLatency(() => resolve({ status, text: async () => text }));
      const serve = async () => {
        this.openRequestCount++;
        await this.endpoints.get(host)!.serve({
          method,
          request: { header: (name) => headers[name], raw: undefined },
          readBody: async (bytesMax) => (body.length > bytesMax ? undefined : body),
          respond: async (status, _, bytes) => {
            const text = new TextDecoder().decode(bytes);
            this.responses.push(text);
            if (fate === 'delivered') reply(status, text);
            if (fate === 'badGateway') reply(502, '<html>Bad Gateway</html>');
            if (fate === 'reset') fail();
          },
          onDisconnect: (listener) =>
            signal.aborted ? listener() : signal.addEventListener('abort', listener),
          disconnect: fail,
        });
        this.openRequestCount--;
      };
      if (fate === 'refused' || fate === 'late') fail();
      if (fate === 'late') {
        this.#clock.schedule(this.#random.integer(5_000, 'late'), () => void serve());
      } else if (fate !== 'refused') afterLatency(() => void serve());
    });
}

/** Starts an actor, and records what it emits and the error that ends it. */
export function observe<L extends AnyActorLogic>(logic: L, input?: object) {
  const actor = createActor(logic, { input } as never);
  const emitted: (EventObject & Record<string, any>)[] = [];
  const errors: unknown[] = [];
  actor.on('*', (event) => void emitted.push(event));
  actor.subscribe({ error: (error) => void errors.push(error) });
  return { actor: actor.start(), emitted, errors };
}
