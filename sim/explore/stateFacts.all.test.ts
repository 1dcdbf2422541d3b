/** Tests that what the facts omit does not affect a server's behaviour. */
import { describe, expect, it } from 'vitest';
import { firstEntry } from '../../actors/bootstrap.js';
import { server as productionMachine } from '../../machines/server.js';
import { type Configuration, encodeConfiguration } from '../../machines/state/configuration.js';
import { proposal } from '../../machines/state/entry.js';
import { changeTo, settledConfiguration } from '../../machines/state/membershipChange.js';
import { defaultSettings } from '../../machines/state/settings.js';
import { defaultBounds } from './bounds.js';
import {
  bootstrappedState,
  type ExploredServer,
  ServerStepper,
  type ServerStepResult,
} from './exploredServer.js';
import { Fingerprints } from './fingerprint.js';
import { noHistory } from './history.js';
import { type Fact, factOfMessage, factsOfServer } from './stateFacts.js';
import { StateSpace } from './stateSpace.js';
import type { Envelope } from './stepCache.js';

const ids = ['S1', 'S2', 'S3'];
const walks = 50;
const stepsPerWalk = 120;

/** Collects the server states of random walks, grouped by equal facts. */
function sampleStates(disk: 'instant' | 'slow') {
  const steps = new ServerStepper(productionMachine, defaultSettings, disk);
  const fingerprints = new Fingerprints(ids, true);
  const stateSpace = new StateSpace(ids, steps, fingerprints);
  const { servers } = stateSpace.steps;
  const statesById = new Map<number, Map<string, ExploredServer>>();
  const numberOf = servers.idOf.bind(servers);
  servers.idOf = (server) => {
    const number = numberOf(server);
    const equivalent = statesById.get(number) ?? new Map<string, ExploredServer>();
    if (equivalent.size < 4) statesById.set(number, equivalent.set(JSON.stringify(server), server));
    return number;
  };
  const first = bootstrappedState(firstEntry(Object.fromEntries(ids.map((id) => [id, '']))));
  const reached = ids.map((id) => ({ server: steps.restart(id, first), sends: [] }));
  const bounds = { ...defaultBounds, requests: 3, crashes: 2, stepDowns: 1, messages: 12 };
  const start = stateSpace.applyBounds(stateSpace.stateOf(reached, noHistory), bounds);
  for (let walk = 0, random = 1; walk < walks; walk++) {
    let state = start;
    for (let step = 0; step < stepsPerWalk; step++) {
      const actions = stateSpace.actionsOf(state);
      random = (Math.imul(random, 1_103_515_245) + 12_345) >>> 0;
      const successor = stateSpace.successor(state, actions[(random >>> 8) % actions.length]!);
      if ('state' in successor) ({ state } = successor);
    }
  }
  return { steps, met: statesById, envelopes: stateSpace.steps.envelopes.values };
}

function textOf(facts: readonly Fact[]): string {
  return JSON.stringify(facts.map((fact) => JSON.stringify(fact)).sort());
}

/** Returns the result of a step as text, or the error that it throws. */
function outcomeOf(step: () => ServerStepResult): string {
  try {
    const { server, sends } = step();
    const sent = sends.map(({ to, message }) => factOfMessage(to, message));
    return textOf([...factsOfServer(server), ...sent]);
  } catch (error) {
    return String(error);
  }
}

/** Returns the results of a sample of the events that a server can receive. */
function outcomes(steps: ServerStepper, server: ExploredServer, envelopes: readonly Envelope[]) {
  const { id, currentTerm } = server.snapshot.context;
  const relevant = envelopes.filter(
    ({ to, message }) => ids[to] === id && message.term >= currentTerm,
  );
  const stride = Math.ceil(relevant.length / 15);
  const sampled = relevant.filter((_, i) => i % stride === 0).map(({ message }) => message);
  const restart = () => ({ server: steps.restart(id, server.durable), sends: [] });
  const timers = ['timer.election', 'timer.heartbeat'] as const;
  return [
    ...sampled.map((message) => outcomeOf(() => steps.step(server, message))),
    ...timers.map((type) => outcomeOf(() => steps.step(server, { type, atMs: 0 }))),
    outcomeOf(restart),
    ...(server.pendingWrites.length === 0
      ? []
      : [outcomeOf(() => steps.completeOldestWrite(server))]),
  ];
}

describe('servers with equal facts', () => {
  for (const disk of ['instant', 'slow'] as const) {
    it(`behave the same for every event (${disk} disk)`, () => {
      const { steps, met: statesById, envelopes } = sampleStates(disk);
      let compared = 0;
      for (const equivalent of statesById.values()) {
        const [first, ...others] = equivalent.values();
        if (others.length === 0) continue;
        const expected = outcomes(steps, first!, envelopes);
        for (const other of others) expect(outcomes(steps, other, envelopes)).toEqual(expected);
        compared += others.length;
      }
      expect(compared).toBeGreaterThan(50);
    });
  }
});

describe('servers with different configurations at the same log index', () => {
  const steps = new ServerStepper(productionMachine, defaultSettings, 'instant');
  const first = bootstrappedState(firstEntry(Object.fromEntries(ids.map((id) => [id, '']))));
  const factsWith = (next: Configuration) => {
    const { bytes } = proposal('configuration', encodeConfiguration(next));
    const entry = { ...first.log.entryAt(1)!, index: 2, bytes };
    return textOf(factsOfServer(steps.restart('S1', { ...first, log: first.log.append([entry]) })));
  };

  it('have different facts for voters, outgoing, wanted and removed members', () => {
    const { configuration } = steps.restart('S1', first).snapshot.context;
    const members = configuration.members.map((member) => ({ ...member, address: member.id }));
    const smaller = changeTo(configuration, ['S1', 'S2'], members);
    const other = changeTo(configuration, ['S1', 'S3'], members);
    const factTexts = [
      configuration,
      smaller,
      other,
      settledConfiguration(smaller),
      settledConfiguration(other),
    ].map(factsWith);
    expect(new Set(factTexts).size).toBe(factTexts.length);
  });
});
