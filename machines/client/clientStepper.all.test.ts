/** Property tests of the client statechart, with full transition coverage. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { AnyStateNode, AnyTransitionDefinition } from 'xstate';
import {
  clientHarness,
  done,
  refused,
  type Send,
  type StepListener,
  threw,
} from '../../testSupport/harnesses/clientHarness.js';
import { overloadRefusal } from '../state/outcome.js';
import { clientMachine } from './client.js';
import type { ClientState } from './clientStepper.js';

/** Lists every transition of the chart as text. */
function listTransitions(node: AnyStateNode): string[] {
  const direct = [...(node.always ?? []), ...[...node.transitions.values()].flat()];
  return [
    ...direct.map(describeTransition),
    ...Object.values(node.states).flatMap(listTransitions),
  ];
}

function describeTransition({ source, eventType, guard, target }: AnyTransitionDefinition): string {
  const event = eventType === '' ? 'always' : eventType;
  const targets = (target ?? []).map(({ key }) => key).join(' ');
  return `${source.key}: ${event} ${JSON.stringify(guard)} ${targets}`;
}

const settings = {
  requestsInFlightMax: 3,
  unansweredMax: 6,
  unansweredBytesMax: 120,
  patienceMs: 60,
  sessionUnusedMs: 200,
};

type Stage = ReturnType<typeof clientHarness>;

/** A random action on the client. Those that submit a request return true. */
type Action = (stage: Stage) => unknown;

const submitActions = fc
  .tuple(
    fc.constantFrom('command', 'command', 'query'),
    fc.integer({ min: 1, max: 300 }),
    fc.nat(40),
  )
  .map(
    ([kind, timeoutMs, size]): Action =>
      (stage) => {
        stage[kind as 'command' | 'query'](timeoutMs, new Uint8Array(size));
        return true;
      },
  );

/** Responds to one of the latest calls. Session ids are never reused. */
const respondActions = fc
  .tuple(
    fc.integer({ min: 1, max: 6 }),
    fc.constantFrom(
      ...Array<'done'>(5).fill('done'),
      'threw',
      'notDone',
      'unknown',
      'expired',
      'expired',
      'overloaded',
    ),
  )
  .map(
    ([age, type]): Action =>
      (stage) => {
        if (stage.sends.length < age) return;
        if (type === 'done') stage.answer(-age, done(100 + stage.sends.length));
        else if (type === 'overloaded') stage.answer(-age, overloadRefusal);
        else stage.answer(-age, type === 'threw' ? threw : refused(type));
      },
  );

const abortActions = fc.integer({ min: 1, max: 20 }).map(
  (number): Action =>
    (stage) =>
      stage.tell({ type: 'abort', number }),
);

const waitActions = fc.nat(120).map(
  (ms): Action =>
    (stage) =>
      stage.advance(ms),
);

const stopActions = fc.constant<Action>((stage) => {
  const { state } = stage.stepper;
  if (state !== 'closing' && state !== 'stopped') stage.tell({ type: 'stop' });
});

const actionSequences = fc.array(
  fc.oneof(
    { weight: 6, arbitrary: submitActions },
    { weight: 9, arbitrary: respondActions },
    { weight: 1, arbitrary: abortActions },
    { weight: 4, arbitrary: waitActions },
    { weight: 1, arbitrary: stopActions },
  ),
  { maxLength: 60, size: 'max' },
);

describe('the client chart under random events', () => {
  it('settles each request once, keeps its invariants, and takes every transition', async () => {
    const taken = new Set<string>();
    const states = new Set<ClientState>();
    const check = (actions: readonly Action[]) => {
      const stage = clientHarness(settings, recordTransitions(taken));
      let submitted = 0;
      for (const action of actions) {
        if (action(stage) === true) submitted++;
        states.add(stage.stepper.state);
        expect(violatedInvariants(stage)).toEqual([]);
      }
      stage.advance(1_000);
      const settled = stage.outcomes.map((outcome) => Number.parseInt(outcome, 10));
      const all = Array.from({ length: submitted }, (_, index) => index + 1);
      expect(settled.toSorted((a, b) => a - b)).toEqual(all);
      checkSends(stage.sends);
    };
    await fc.assert(fc.property(actionSequences, check), { seed: 1, numRuns: 200 });
    expect([...states].sort()).toEqual([
      'closing',
      'draining',
      'idle',
      'open',
      'opening',
      'stopped',
    ]);
    const notTaken = listTransitions(clientMachine.root).filter(
      (transition) => !taken.has(transition),
    );
    expect(notTaken).toEqual([]);
  });
});

/** Returns the names of the invariants that the client violates. */
function violatedInvariants({ stepper, wakeMs }: Stage): string[] {
  const { waiting, inFlight, unansweredBytes } = stepper.context;
  const all = [...waiting, ...inFlight];
  const sequences = inFlight.flatMap(({ sequence }) => (sequence > 0 ? sequence : []));
  const invariants = {
    'bytes are counted': unansweredBytes === all.reduce((sum, { bytes }) => sum + bytes.length, 0),
    'bytes are bounded': unansweredBytes <= settings.unansweredBytesMax,
    'commands are in sequence order': sequences.every(
      (sequence, index) => index === 0 || sequence > sequences[index - 1]!,
    ),
    'the timer covers every deadline': all.every(
      ({ state, deadlineMs, dueMs }) =>
        wakeMs() <= deadlineMs && (state === 'waiting' || wakeMs() <= dueMs),
    ),
  };
  return Object.entries(invariants).flatMap(([name, holds]) => (holds ? [] : name));
}

interface MachineInternals {
  getTransitionData(snapshot: unknown, event: unknown): readonly AnyTransitionDefinition[];
}

/** Returns an observer that records the transitions taken. */
function recordTransitions(taken: Set<string>): StepListener {
  const machine = clientMachine as unknown as MachineInternals;
  return (value, context, event, after) => {
    const transitions = machine.getTransitionData(
      clientMachine.resolveState({ value, context }),
      event,
    );
    for (const transition of transitions) taken.add(describeTransition(transition));
    const reached: AnyStateNode = transitions[0]?.target?.[0] ?? clientMachine.states[value]!;
    if (reached.key === after) return;
    for (const transition of reached.always ?? []) taken.add(describeTransition(transition));
  };
}

/** Asserts that commands are first sent in order, each with one sequence inside the window. */
function checkSends(sends: readonly Send[]): void {
  const bySequence = new Map<string, number>();
  let lastFirstSent = 0;
  for (const { number, attempt, call } of sends) {
    if (call.kind !== 'command') continue;
    const key = `${call.sessionId}/${call.sequence}`;
    expect(bySequence.get(key) ?? number).toBe(number);
    bySequence.set(key, number);
    expect(call.sequence).toBeGreaterThanOrEqual(call.firstUnacknowledged);
    expect(call.sequence - call.firstUnacknowledged).toBeLessThan(settings.requestsInFlightMax);
    if (attempt > 1) continue;
    expect(number).toBeGreaterThan(lastFirstSent);
    lastFirstSent = number;
  }
}
