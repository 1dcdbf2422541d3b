/** A test harness for the client machine. The test sends requests, responds, and advances time. */
import type {
  CallResponse,
  ClientContext,
  ClientEffect,
  ClientEvent,
  ClientSettings,
} from '../../machines/client/clientContext.js';
import { type ClientState, createClientStepper } from '../../machines/client/clientStepper.js';
import type { Untimed } from '../charts/script.js';

/** Called after each step, with the event and the client's states before and after. */
export type StepListener = (
  before: ClientState,
  context: ClientContext,
  event: ClientEvent,
  after: ClientState,
) => void;

export type Send = Extract<ClientEffect, { type: 'send' }>;

export const noBytes: Uint8Array = new Uint8Array(0);
/** Builders of responses. */
export const done = (index: number): CallResponse => ({ type: 'done', index, bytes: noBytes });
export const threw: CallResponse = { type: 'threw', message: 'no such account' };
export const refused = (
  type: 'notDone' | 'unknown' | 'expired',
  reason = 'said so',
): CallResponse => ({
  type,
  reason,
});

/** Creates a client with a manual clock, and records its calls and outcomes. */
export function clientHarness(
  settings: Partial<ClientSettings> = {},
  onStep: StepListener = () => {},
) {
  const stepper = createClientStepper({ retryMinMs: 20, retryMaxMs: 80, ...settings });
  const sends: Send[] = [];
  const outcomes: string[] = [];
  let atMs = 0;
  let number = 0;
  let wakeMs = Number.POSITIVE_INFINITY;
  let hasStopped = false;
  const tell = (event: Untimed<ClientEvent>) => {
    const timedEvent = { ...event, atMs } as ClientEvent;
    const { state, context } = stepper;
    const effects = stepper.step(timedEvent);
    onStep(state, context, timedEvent, stepper.state);
    for (const effect of effects) {
      if (effect.type === 'send') sends.push(effect);
      if (effect.type === 'stopped') hasStopped = true;
      if (effect.type === 'wakeBy') wakeMs = Math.min(wakeMs, effect.atMs);
      if (effect.type !== 'settle') continue;
      const { outcome } = effect;
      const summary = 'cause' in outcome ? `${outcome.type} ${outcome.cause}` : outcome.type;
      outcomes.push(`${effect.number} ${summary}`);
    }
  };
  const request = (kind: 'command' | 'query', timeoutMs: number, bytes = noBytes) => {
    number++;
    tell({ type: 'ask', number, kind, bytes, timeoutMs });
    return number;
  };
  return {
    stepper,
    sends,
    outcomes,
    tell,
    command: (timeoutMs = 1_000, bytes = noBytes) => request('command', timeoutMs, bytes),
    query: (timeoutMs = 1_000, bytes = noBytes) => request('query', timeoutMs, bytes),
    /** Responds to the call at `index` in `sends`. A negative index counts from the end. */
    answer: (index: number, answer: CallResponse) => {
      const send = sends.at(index)!;
      tell({ type: 'answered', number: send.number, attempt: send.attempt, answer });
    },
    /** Advances time, and wakes the client at the times that it requested. */
    advance: (ms: number) => {
      const endMs = atMs + ms;
      for (let turns = 0; wakeMs <= endMs && turns < 1_000; turns++) {
        atMs = Math.max(atMs, wakeMs);
        wakeMs = Number.POSITIVE_INFINITY;
        tell({ type: 'wake' });
      }
      atMs = endMs;
    },
    /** Returns the calls sent since the last use of this function, as text. */
    sent: () => sends.splice(0).map(({ call }) => describeCall(call)),
    hasStopped: () => hasStopped,
    wakeMs: () => wakeMs,
  };
}

function describeCall({ kind, sessionId, sequence, firstUnacknowledged }: Send['call']): string {
  const sequenceText = kind === 'command' ? `${sequence} from ${firstUnacknowledged}` : '';
  return `${kind} ${sessionId === 0 ? '' : `${sessionId}/`}${sequenceText}`.trim();
}

/** Creates a harness whose client has opened session 10 and has no request pending. */
export function harnessWithSession(settings: Partial<ClientSettings> = {}) {
  const harness = clientHarness(settings);
  harness.command();
  harness.answer(0, done(10));
  harness.answer(1, done(11));
  harness.outcomes.splice(0);
  harness.sends.splice(0);
  return harness;
}
