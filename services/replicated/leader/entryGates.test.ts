import { describe, expect, it, vi } from 'vitest';
import { createMachine } from 'xstate';
import { CannotApply } from '../../../actors/applying/stateMachine.js';
import {
  burn,
  SimulatedInterrupter,
} from '../../../testSupport/actorProbes/simulatedInterrupter.js';
import { ManualClock } from '../../../testSupport/manualClock.js';
import { Replica } from '../log/replica.js';
import { InstanceStore } from '../model/state/instanceStore.js';
import { CodeVersions } from '../step/machineVersions.js';
import { versionCodeOf } from '../testSupport/drafts.fixture.js';
import { EntryGates } from './entryGates.js';

const command = { machine: 'm', key: 'k', event: { type: 'go' } };
const step = { address: 'm/k', event: command.event, seed: 1, base: undefined, lastNumber: 0 };

/** Returns the gates of a server whose log has one command, followed by `decisions`. */
function setUp(level: number, decisions: object[] = [], compute = (): unknown => 'evaluated') {
  const [store, clock] = [new InstanceStore(), new ManualClock()];
  store.semanticsLevel = level;
  const codeVersions = new CodeVersions([versionCodeOf(createMachine({}))]);
  const log = {
    clock,
    commitIndex: () => 9,
    term: () => 1,
    role: () => 'deciding',
    hasPeers: () => false,
    entryAt: (index: number) =>
      index <= 1 + decisions.length ? { index, term: 1, stampMs: 0 } : undefined,
    callsAt: (index: number) => ({ commands: index === 1 ? [command] : [] }),
    decisionAt: (index: number) => decisions[index - 2],
    decide: (decision: object) => decisions.push(decision),
    beforeAppend: () => {},
    runAhead: (work: (index: number) => void) => work(1),
    onRunAhead: () => {},
    excusePause: () => {},
    resume: vi.fn(),
  };
  const [real, view] = [new Replica({ codeVersions }), new Replica({ codeVersions })];
  real.install(store);
  const apply = vi.fn(() => view.context.runner.runStep(step, compute));
  view.chooseSemantics = () => ({ apply }) as never;
  const gates: EntryGates = new EntryGates({
    log,
    codeVersions,
    getStore: () => store,
    real,
    view,
    plan: () => undefined,
    hasCodeFor: () => true,
    interrupter: new SimulatedInterrupter(),
    rewriteHistoryBeforeMs: 0,
  } as never);
  return {
    gates,
    store,
    codeVersions,
    log,
    apply,
    decisions,
    admit: () => gates.admit(1) || gates.admit(1),
  };
}

describe.each([5, 6])('under rules %i', (level) => {
  it.each([
    [command, 'evaluated'],
    [{ ...command, key: 'of a wrapper' }, 'computed'],
  ])('the step of the call %j is %s', (call, expected) => {
    const { gates, admit } = setUp(level);
    expect(admit()).toBe(true);
    expect(gates.beginCall(call).runStep(step, () => 'computed')).toBe(expected);
  });

  it('a malformed seal is ignored', () => {
    const { admit, decisions } = setUp(level, [
      { duty: level === 5 ? 'seal' : 'results', index: 1 },
    ]);
    expect([admit(), decisions.length]).toEqual([true, 2]);
  });

  it('an entry that this server cannot apply stops it, and gets no seal', () => {
    const { admit, apply, decisions } = setUp(level);
    apply.mockImplementation(() => {
      throw new CannotApply('RAFT_VERSION', 'too new');
    });
    expect(admit).toThrow('too new');
    expect(decisions).toEqual([]);
  });
});

describe('with a hash seal', () => {
  it('a step that was not evaluated is computed, as are those after it', () => {
    const { gates, admit } = setUp(5);
    admit();
    const runner = gates.beginCall(command);
    expect([2, 1].map((seed) => runner.runStep({ ...step, seed }, () => seed))).toEqual([2, 1]);
  });

  it('a server stops if it has another state, or cannot finish the step', () => {
    const { admit, decisions } = setUp(5);
    admit();
    const diverged = setUp(5, decisions);
    diverged.store.reserveRevision();
    expect(diverged.admit).toThrow('another state before entry 1');
    expect(setUp(5, decisions, () => burn(Number.POSITIVE_INFINITY)).admit).toThrow(
      'do not finish a step of m/k',
    );
  });

  it.each(['onOtherChange', 'releaseStore'] as const)('%s voids the evaluated steps', (method) => {
    const { gates, admit } = setUp(5);
    admit();
    gates[method]();
    expect(gates.beginCall(command).runStep(step, () => 'computed')).toBe('computed');
  });
});

it.each([5, 6])('under rules %i, a call that a wrapper repeats is computed', (level) => {
  const { gates, admit } = setUp(level);
  admit();
  gates.beginCall(command);
  expect(gates.beginCall(command).runStep(step, () => 'computed')).toBe('computed');
});

it('under rules 5, a verdict is sealed once it is committed, and applied with its seal', () => {
  const { admit, log, decisions } = setUp(5, [], () => burn(Number.POSITIVE_INFINITY));
  const progress = [1, 2, 3].map((commitIndex) => {
    log.commitIndex = () => commitIndex;
    return `${admit()} ${decisions.length}`;
  });
  expect(progress).toEqual(['false 1', 'false 2', 'true 2']);
});
