/** Makes the calls of `callbackSchedules.ts`, and checks what the server promises to its caller. */

import type { ServerActor } from '../../../../actors/serverActor.js';
import type { ServerId } from '../../../../machines/state/entry.js';
import type { Law } from '../../../../sim/law.js';
import type { Run } from '../../../../sim/run.js';
import { leaderOf, type SimulatedServer } from '../../../../sim/simulatedServer.js';
import { Simulation } from '../../../../sim/simulation.js';
import type { Case } from '../../../search/campaign.js';
import { type PlayOptions, runningSum } from '../../../search/play.js';
import { FaultAimer } from '../aimed/faultAimer.js';
import type { Callback, CallItem } from './callbackSchedules.js';
import { callerLaws } from './callerLaws.js';
import { resourceLaws } from './resourceLaws.js';
import { toLaw } from './runtimeLaw.js';

/** How long a call waits for its callback, and how long a stopped server stays down, in ms. */
const waitMs = 100;

export function playWithCallbacks({ schedule, seed }: Case, options: PlayOptions): Run {
  const calls = new CallbackCalls(() => simulation);
  const aimer = new FaultAimer(() => simulation);
  const actorOf = (id: ServerId) => calls.serverOf(id).actor!;
  const laws = [...callerLaws, ...resourceLaws].map((law) => toLaw(law, actorOf, schedule));
  const simulation: Simulation<number> = new Simulation<number>({
    ...options,
    schedule: {
      ...schedule,
      windows: aimer.take(schedule.windows),
      load: schedule.load.filter((item) => !('call' in item)),
    },
    seed,
    stateMachine: runningSum,
    // The calls come last, so that the invariants have seen the step in which they are made.
    laws: [...options.laws!, ...laws, aimer.observer, calls.observer],
  });
  for (const item of schedule.load) if ('call' in item) calls.schedule(item as CallItem);
  simulation.finish();
  return simulation.result();
}

interface WaitingCall {
  readonly item: CallItem;
  readonly server: SimulatedServer;
  readonly actor: ServerActor;
}

class CallbackCalls {
  readonly #simulation: () => Simulation<number>;
  readonly #waiting = new Set<WaitingCall>();
  readonly #sometimes: Record<string, number> = {};
  /** The simulator calls these hooks from the server's callbacks. */
  readonly observer: Law = {
    name: 'Calls from Callbacks',
    sentence: 'Calls the servers from their callbacks, and is never violated.',
    watch: () => ({
      sometimes: this.#sometimes,
      step: (id) => this.#onCallback('step', id),
      executed: (id) => this.#onCallback('apply', id),
      applied: (id) => this.#onCallback('applied', id),
      readAnswered: (id) => this.#onCallback('read', id),
      client: () => this.#onCallback('outcome'),
    }),
  };

  constructor(simulation: () => Simulation<number>) {
    this.#simulation = simulation;
  }

  serverOf(id: ServerId): SimulatedServer {
    return this.#simulation().servers.find((server) => server.id === id)!;
  }

  schedule(item: CallItem): void {
    const { servers, surroundings } = this.#simulation();
    surroundings.clock.schedule(item.at, () => {
      const server = item.server === undefined ? leaderOf(servers) : servers[item.server];
      if (server?.actor?.snapshot === undefined) return;
      const call = { item, server, actor: server.actor };
      if (item.inside === undefined) return this.#call(call);
      this.#waiting.add(call);
      const listeners = call.actor.rpcs$.subscribe(() => this.#onCallback('rpc', server.id));
      listeners.add(call.actor.events$.subscribe(() => this.#onCallback('event', server.id)));
      surroundings.clock.schedule(waitMs, () => {
        this.#waiting.delete(call);
        listeners.unsubscribe();
      });
    });
  }

  #onCallback(callback: Callback, id?: ServerId): undefined {
    for (const call of this.#waiting) {
      if (call.item.inside !== callback || (id ?? call.server.id) !== call.server.id) continue;
      this.#waiting.delete(call);
      const situation = `a callback of the kind ${callback} called its server`;
      this.#sometimes[situation] = (this.#sometimes[situation] ?? 0) + 1;
      this.#call(call);
    }
  }

  #call({ item: { call, client, command, peer }, server, actor }: WaitingCall): void {
    if (server.actor !== actor || server.isPaused || actor.isStopped) return;
    const simulation = this.#simulation();
    const { nowMs, servers } = simulation;
    const peerId = peer === undefined ? undefined : servers[peer]?.id;
    switch (call) {
      case 'request':
        return simulation.request({ client, command: command as number, server: server.number });
      case 'transfer':
        return void actor.transferLeadership(peerId);
      case 'snapshot':
        return void actor.takeSnapshot();
      case 'flush':
        return actor.flush();
      case 'move':
        return actor.changeMembers({ move: { [peerId ?? server.id]: `host${nowMs}` } }, () => {});
      case 'stop':
        actor.stop(() => {});
        // The process exits, and starts again.
        simulation.surroundings.clock.schedule(0, () => {
          const restart = simulation.begin({ kind: 'kill', server: server.number });
          simulation.surroundings.clock.schedule(waitMs, restart);
        });
    }
  }
}
