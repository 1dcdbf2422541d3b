/**
 * The search of the two clients that retry commands in a session, `SessionClient` and
 * `RemoteGroup`. Their port fails in every way that `RequestPort` allows. A simulated cluster
 * rarely gives one command several different failures before its deadline. A seed determines a run.
 */

import { type RequestPort, SessionClient } from '../../../../actors/client/sessionClient.js';
import type { Clock } from '../../../../actors/time/clock.js';
import type { ForwardAnswer, ForwardRequest } from '../../../../actors/transport/transport.js';
import { isClientWrite } from '../../../../services/kv/store/commands/commandTraits.js';
import { TestStore } from '../../../../services/kv/testSupport/testStore.fixture.js';
import { RemoteGroup } from '../../../../services/platform/host/connections/remoteGroup.js';
import { serverRandom } from '../../../../sim/random.js';
import { exactClock } from '../../../../sim/time/exactClock.js';
import { VirtualClock } from '../../../../sim/time/virtualClock.js';

type Below = (bound: number) => number;
type Respond = (response: ForwardAnswer) => void;
type Submit = (bytes: Uint8Array, done: (outcome: { readonly type: string }) => void) => void;

const commandCount = 20;
const timeoutMs = 300;
/** Requests are submitted until this time, in ms. All must have ended long before `endMs`. */
const loadMs = 1_000;
const endMs = 10_000;
const reason = 'the simulator failed the request';
const fates = ['served', 'rejected', 'dropped', 'unanswered', 'silent', 'expired'] as const;

/** A model of a group, with sessions, behind a port that fails. */
class FailingPort implements RequestPort {
  /** The commands that took effect, in order. */
  readonly applied: Uint8Array[] = [];
  /** The command of each attempt that has not been rejected. */
  readonly unrejected: Uint8Array[] = [];
  readonly #clock: Clock;
  readonly #below: Below;
  /** The fates of this run's requests. Repetitions make some more likely than others. */
  readonly #fates: readonly (typeof fates)[number][];
  readonly #sessions = new Map<number, { floor: number; indexes: Map<number, number> }>();
  readonly #pending = new Set<Respond>();
  #lastIndex = 0;

  constructor(clock: Clock, below: Below) {
    this.#clock = clock;
    this.#below = below;
    this.#fates = ['served', ...fates.flatMap((fate) => Array(below(3)).fill(fate))];
  }

  request(request: ForwardRequest, done: Respond): void {
    this.unrejected.push(request.bytes);
    const respond: Respond = (response) => {
      if (!this.#pending.delete(respond)) return;
      if (response.type === 'notDone' || response.type === 'expired')
        this.unrejected.splice(this.unrejected.indexOf(request.bytes), 1);
      done(response);
    };
    const later = (run: () => void) => this.#clock.schedule(this.#below(4) ** 4, run);
    const fate = this.#fates[this.#below(this.#fates.length)]!;
    this.#pending.add(respond);
    later(() => {
      if (fate === 'rejected') return respond({ type: 'notDone', reason });
      if (fate === 'dropped') return respond({ type: 'unknown', reason });
      if (fate === 'expired') this.#sessions.delete(request.sessionId);
      const response = this.#apply(request);
      if (fate === 'unanswered') later(() => respond({ type: 'unknown', reason }));
      else if (fate !== 'silent') later(() => respond(response));
    });
  }

  close(): void {
    for (const respond of this.#pending)
      this.#clock.defer(() => respond({ type: 'unknown', reason }));
  }

  #apply({ kind, sessionId, sequence, firstUnacknowledged, bytes }: ForwardRequest): ForwardAnswer {
    const index = ++this.#lastIndex;
    if (kind === 'openSession') this.#sessions.set(index, { floor: 0, indexes: new Map() });
    const session = this.#sessions.get(sessionId);
    if (session === undefined && sessionId !== 0) return { type: 'expired', reason };
    if (session !== undefined) {
      session.floor = Math.max(session.floor, firstUnacknowledged);
      if (sequence < session.floor) return { type: 'unknown', reason };
      const earlierIndex = session.indexes.get(sequence);
      if (earlierIndex !== undefined) return { type: 'done', index: earlierIndex, bytes };
      session.indexes.set(sequence, index);
    }
    this.applied.push(bytes);
    return { type: 'done', index, bytes };
  }
}

function sessionClient(port: FailingPort, clock: Clock, below: Below): Submit {
  const settings = {
    patienceMs: 20 + below(100),
    retryMaxMs: 80,
    requestsInFlightMax: 1 + below(8),
  };
  const client = new SessionClient({ port, clock, settings });
  return (bytes, done) => {
    const request = client.submit('command', bytes, timeoutMs, done);
    if (below(4) === 0) clock.schedule(below(timeoutMs), () => client.abort(request));
  };
}

function remoteGroup(port: FailingPort, clock: Clock, below: Below): Submit {
  const group = new RemoteGroup({
    connect: () => port,
    obstacle: () => (below(40) === 0 ? reason : undefined),
    isOutdated: () => below(40) === 0,
    clock,
    timeoutMs,
    needsSession: below(4) > 0 ? isClientWrite : undefined,
  });
  return (bytes, done) => group.execute(bytes, done);
}

const increment = new TestStore().encode('INCR k') as Uint8Array;

/** Plays one run. Returns a description of what went wrong, if anything did. */
export async function playSessions(seed: number): Promise<string | undefined> {
  const random = serverRandom(seed, 0);
  const below: Below = (bound) => random.integer(bound, 'program');
  const virtualClock = new VirtualClock();
  const clock = exactClock(virtualClock);
  const port = new FailingPort(clock, below);
  const createClient = seed % 2 === 0 ? sessionClient : remoteGroup;
  const submit = createClient(port, clock, below);
  const commands = Array.from({ length: commandCount }, () => {
    const [bytes, outcomes] = [increment.slice(), [] as string[]];
    const done = ({ type }: { readonly type: string }): void => {
      const isBaseless = type === 'unknown' && !port.unrejected.includes(bytes);
      outcomes.push(isBaseless ? 'unknown, although every attempt was rejected' : type);
    };
    clock.schedule(below(loadMs), () => submit(bytes, done));
    return { bytes, outcomes };
  });
  while (virtualClock.hasEventBy(endMs)) virtualClock.step();
  for (const { bytes, outcomes } of commands) {
    const count = port.applied.filter((other) => other === bytes).length;
    const allowedCounts = { done: [1], notDone: [0], unknown: [0, 1] }[outcomes.join()];
    if (allowedCounts?.includes(count) !== true)
      return `${createClient.name} reported [${outcomes.join()}] after ${count} executions`;
  }
  return undefined;
}
