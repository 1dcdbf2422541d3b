import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delay, filter } from 'rxjs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { type AnyStateMachine, assign, createMachine, emit, fromPromise } from 'xstate';
import type { FaultWindow } from '../../sim/faults/fault.js';
import { parseSchedule } from '../../sim/format/scheduleFormat.js';
import { benign } from '../../sim/schedule.js';
import { loseRpcs } from '../../testing/cluster/linkOperators.js';
import { slow } from '../../testSupport/sampling.js';
import type { PageRun } from '../../ui/runPage/runViewModel.js';
import { LawBroken, NotTried } from '../search/assertLaws.js';
import { assertProtocol, searchProtocol } from './assertProtocol.js';
import { playProtocol } from './playProtocol.js';
import type { NodeInput, NodeView, Protocol } from './protocol.js';

const sendTo = (to: string) =>
  createMachine({ entry: emit({ type: 'send', to, message: { type: 'ping' } }) });

const counter = createMachine({
  context: ({ input }) => ({ count: ((input as NodeInput).saved ?? 0) as number }),
  initial: 'waiting',
  on: {
    ping: { target: '.pinged', actions: assign({ count: ({ context }) => context.count + 1 }) },
  },
  states: { waiting: {}, pinged: {} },
});

const timer = createMachine({
  initial: 'waiting',
  states: { waiting: { after: { 100: 'pinged' } }, pinged: {} },
});

const nodes = { sender: { machine: sendTo('receiver') }, receiver: { machine: counter } };
const alone = (machine: AnyStateMachine) => ({ nodes: { only: { machine } } });
const isPinged = (views: readonly NodeView[]) => views.at(-1)!.snapshot.matches('pinged');
const countOf = (views: readonly NodeView[]) => views.at(-1)!.snapshot.context.count as number;

function violationOf(protocol: Protocol, windows: readonly FaultWindow[] = []) {
  const schedule = { ...benign(Object.keys(protocol.nodes).length, 1_000), quietMs: 100, windows };
  return playProtocol(protocol, { schedule, seed: 1 }).violations[0];
}

/** Returns the time at which the last node enters `pinged`. Nodes start at 10 ms. */
function pingedAtMs(protocol: Protocol, windows: readonly FaultWindow[] = []) {
  const invariants = { Waits: (views: readonly NodeView[]) => !isPinged(views) };
  const atMs = violationOf({ ...protocol, invariants }, windows)?.at;
  return atMs && Math.floor(atMs);
}

describe('a node', () => {
  it('runs its timers on its own clock, and loses them in a crash', () => {
    const faulty = (fault: FaultWindow['fault'], at: number, dur: number) =>
      pingedAtMs(alone(timer), [{ at, dur, fault }]);
    expect(pingedAtMs(alone(timer))).toBe(110);
    expect(faulty({ kind: 'drift', server: 0, percent: 25 }, 0, 500)).toBe(90);
    expect(faulty({ kind: 'pause', server: 0 }, 50, 200)).toBe(250);
    expect(faulty({ kind: 'crash', server: 0 }, 50, 200)).toBe(350);
  });

  it('keeps only what it persists through a crash', () => {
    const crash = { at: 50, dur: 10, fault: { kind: 'crash', server: 1 } } as const;
    const eventually = {
      Kept: (views: readonly NodeView[]) => countOf(views) === 1 && !isPinged(views),
    };
    const receiver = { machine: counter, persist: ({ context }: any) => context.count };
    expect(violationOf({ nodes: { ...nodes, receiver }, eventually }, [crash])).toBeUndefined();
    expect(violationOf({ nodes, eventually }, [crash])?.law).toBe('Kept');
  });

  it('fails the run if it throws, or never stops sending', slow, () => {
    const fail = () => {
      throw new Error('broken');
    };
    expect(violationOf(alone(createMachine({ after: { 5: { actions: fail } } })))).toMatchObject({
      law: 'No Exception',
      detail: 'after 5 ms: Error: broken',
    });
    expect(violationOf(alone(createMachine({ context: fail })))?.law).toBe('No Exception');
    const ping = emit({ type: 'send', to: 'only', message: { type: 'ping' } });
    const echo = createMachine({ entry: ping, on: { ping: { actions: ping } } } as never);
    expect(violationOf(alone(echo))?.law).toBe('No Livelock');
  });

  it('is rejected if it invokes a promise, or sends to an unknown node', () => {
    const invoking = createMachine({ invoke: { src: fromPromise(() => Promise.resolve()) } });
    expect(() => violationOf(alone(invoking))).toThrow('only invokes a promise');
    expect(() => violationOf(alone(sendTo('nobody')))).toThrow('nobody, which is not a node');
  });
});

describe('a link', () => {
  it('is an RxJS operator that runs in virtual time', () => {
    expect(pingedAtMs({ nodes })).toBe(11);
    expect(pingedAtMs({ nodes, link: delay(300) })).toBe(311);
    expect(pingedAtMs({ nodes, link: filter(({ type }) => type !== 'ping') })).toBeUndefined();
    expect(pingedAtMs({ nodes, link: loseRpcs(1) })).toBeUndefined();
  });
});

describe('the search', () => {
  it('finds a safety violation, and shrinks it to the fault that matters', () => {
    const { found } = searchProtocol({
      nodes,
      invariants: { Once: (views) => countOf(views) <= 1 },
    });
    const kinds = found!.case.schedule.windows.map(({ fault }) => fault.kind);
    expect(kinds.join()).toMatch(/^(?:duplication|replay|crash)$/u);
  });

  it('reports a liveness violation with a page and a schedule that replays it', () => {
    const reportDirectory = mkdtempSync(`${tmpdir()}/protocol-`);
    onTestFinished(() => rmSync(reportDirectory, { recursive: true }));
    const protocol = { nodes, eventually: { Delivery: isPinged } };
    let error: unknown;
    try {
      assertProtocol({ ...protocol, faults: ['partition'], reportDirectory });
    } catch (thrown) {
      error = thrown;
    }
    expect(error).toBeInstanceOf(LawBroken);
    const { report, found, message } = error as LawBroken;
    expect(message).toMatch(/fault: partition (?:sender|receiver)\n/u);
    const testCase = parseSchedule(readFileSync(`${report}/schedule.json`, 'utf8'), 'schedule');
    expect(playProtocol(protocol, testCase).violations).toEqual([found.violation]);
    const html = readFileSync(`${report}/page.html`, 'utf8');
    const run = JSON.parse(/id="run">(.*)<\/script>/u.exec(html)![1]!) as PageRun;
    expect(run.charts![1]!.states.map(({ path }) => path)).toEqual(['waiting', 'pinged']);
    expect(run.arrows).toMatchObject([{ from: 0, to: 1, isLost: true }]);
  });

  it('gives no false pass', () => {
    const sometimes = { never: () => false };
    expect(() => assertProtocol({ nodes, runs: 3, sometimes })).toThrow(NotTried);
    const invariants = { Async: (() => Promise.resolve(false)) as never };
    expect(() => assertProtocol({ nodes, invariants })).toThrow(
      'Async must return true or false, but it is async',
    );
    expect(() => assertProtocol({ nodes, runs: 0 })).toThrow(RangeError);
    expect(() => assertProtocol({ nodes, faults: ['wipe' as never] })).toThrow('no fault "wipe"');
  });
});
