/**
 * Connects a test cluster's own client directly to the leader. Requests bypass the simulated
 * network, so no injected fault affects them. A leader responds to a command in the step that
 * commits it, before the command's effects can be observed.
 */
import { NEVER } from 'rxjs';
import { jsonCodec } from '../actors/applying/stateMachine.js';
import type { RequestPort } from '../actors/client/sessionClient.js';
import { Router } from '../actors/routing/router.js';
import type { ServerActor } from '../actors/serverActor.js';
import type { Clock } from '../actors/time/clock.js';
import type { ForwardRequest, Transport } from '../actors/transport/transport.js';
import { leaderOf, type SimulatedServer } from '../sim/simulatedServer.js';

/** Timeout for a server's response, in virtual ms. */
const responseTimeoutMs = 250;
/** A watch returns after `holdMs` virtual ms at the latest, since its server may have crashed. */
const watchOptions = { holdMs: 100 };

const noServerRunning = { type: 'notDone', reason: 'no server is running' } as const;
const leaderChanged = { type: 'notDone', reason: 'another server leads now' } as const;

export class ClusterPort implements RequestPort {
  readonly #servers: readonly SimulatedServer[];
  readonly #clock: Clock;
  readonly #routers = new WeakMap<ServerActor, Router>();

  constructor(servers: readonly SimulatedServer[], clock: Clock) {
    this.#servers = servers;
    this.#clock = clock;
  }

  request(request: ForwardRequest, done: Parameters<RequestPort['request']>[1]): void {
    const actor = this.targetServer();
    if (actor === undefined) return done(noServerRunning);
    this.#routerOf(actor).request(request, done);
  }

  /** Returns the leader or, if there is none, any running server. */
  targetServer(): ServerActor | undefined {
    const running = this.#servers.filter(({ actor, isPaused }) => actor?.snapshot && !isPaused);
    return (leaderOf(this.#servers) ?? running[0])?.actor;
  }

  #routerOf(actor: ServerActor): Router {
    const cached = this.#routers.get(actor);
    if (cached !== undefined) return cached;
    const router = new Router({
      actor,
      transport: rejectingTransport,
      clock: this.#clock,
      encodeValue: (value) => jsonCodec.encode(value),
      timeoutMs: responseTimeoutMs,
      watches: watchOptions,
    });
    this.#routers.set(actor, router);
    return router;
  }
}

/** A transport that rejects every forwarded request, so the client retries at the new leader. */
const rejectingTransport: Transport = {
  messages$: NEVER,
  notices$: NEVER,
  forwarded$: NEVER,
  clients$: NEVER,
  open: (_options, done) => done(undefined),
  send: () => {},
  forward: () => ({ request: (_request, respond) => respond(leaderChanged), close: () => {} }),
  close: (done) => done(),
};
