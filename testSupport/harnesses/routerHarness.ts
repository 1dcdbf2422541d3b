/** A test harness for a router, with a fake server and fake streams that the test controls. */
import { Subject } from 'rxjs';
import type { BytesStateMachine } from '../../actors/applying/bytesStateMachine.js';
import type { EntryOutcome, SettleCallback } from '../../actors/outcome.js';
import { IndexWaiters } from '../../actors/pending/indexWaiters.js';
import type { ReadCallback } from '../../actors/pending/readQueue.js';
import { Router } from '../../actors/routing/router.js';
import type { Applied, ProposeResult, ServerActor } from '../../actors/serverActor.js';
import { transportResponses } from '../../actors/transport/pendingRequests.js';
import type {
  ForwardAnswer,
  Forwarded,
  ForwardRequest,
  ForwardStream,
  Transport,
} from '../../actors/transport/transport.js';
import { type Entry, type ProposedEntry, proposal } from '../../machines/state/entry.js';
import { ManualClock } from '../manualClock.js';

export type RequestKind = Forwarded['kind'];

export const timeoutMs = 5_000;
export const done = (index = 1): ForwardAnswer => ({ type: 'done', index, bytes: Uint8Array.of() });
export const refused: ForwardAnswer = { type: 'notDone', reason: 'does not lead' };
export const lost: ForwardAnswer = transportResponses.streamEnded;

/** A request that the router sent, to `a` itself or over a stream, and a way to respond. */
export interface SentRequest {
  readonly to: string;
  readonly kind: RequestKind;
  readonly name: string;
  readonly sequence: number;
  answer(answer: ForwardAnswer): void;
}

/** Builds a request whose payload is the single byte `name`. */
export function requested(kind: RequestKind, name: number): ForwardRequest {
  return { kind, sessionId: 0, sequence: 0, firstUnacknowledged: 0, bytes: Uint8Array.of(name) };
}

export interface RouterHarnessOptions {
  readonly encodeValue?: (value: unknown) => Uint8Array;
  readonly watch?: BytesStateMachine['watch'];
  /** The feature levels of the other servers. */
  readonly random?: () => number;
}

/** Starts a router at server `a`. The test plays all servers. */
export function startRouter({
  encodeValue = (value) => value as Uint8Array,
  watch,
  random,
}: RouterHarnessOptions = {}) {
  const clock = new ManualClock();
  const events$ = new Subject<{ type: string }>();
  const applied$ = new Subject<Applied>();
  const waits = new IndexWaiters();
  const forwarded$ = new Subject<Forwarded>();
  const clients$ = new Subject<Forwarded>();
  const now = {
    leaderId: undefined as string | undefined,
    term: 1,
    leaderContactMs: 0,
    commitIndex: 0,
  };
  const sent: SentRequest[] = [];
  const proposed: ProposedEntry[] = [];
  const streams: { to: string; term: number; isOpen: boolean }[] = [];
  const nameOf = (bytes: Uint8Array) => `${bytes[0]}`;
  /** If set, leaders respond immediately with this. Otherwise the test responds. */
  const atOnce: { answer: ForwardAnswer | undefined } = { answer: undefined };

  const actor = {
    id: 'a',
    events$,
    applied$,
    whenApplied: (index: number, callback: ReadCallback) => waits.add(index, callback),
    stateMachine: { query: (bytes: Uint8Array) => bytes, watch },
    lastApplied: 1,
    groupCommit: { isHolding: false },
    pause: { isHolding: false },
    requestClock: clock,
    snapshot: { context: now },
    get leaderId() {
      return now.leaderId;
    },
    get term() {
      return now.term;
    },
    propose(entry: ProposedEntry, settle: SettleCallback): ProposeResult {
      const { kind, sequence, bytes } = entry;
      proposed.push(entry);
      if (now.leaderId !== 'a' || atOnce.answer !== undefined) {
        return { refusal: 'RAFT_NOT_LEADER', reason: 'does not lead' };
      }
      const answer = (response: ForwardAnswer) =>
        settle(
          (response.type === 'done'
            ? { ...response, value: response.bytes }
            : response) as EntryOutcome,
        );
      sent.push({ to: 'a', kind: kind as RequestKind, name: nameOf(bytes), sequence, answer });
      return { index: 1, term: now.term };
    },
    read(callback: ReadCallback) {
      const answer = (response: ForwardAnswer) =>
        callback(response.type === 'done' ? undefined : 'leads no more');
      sent.push({ to: 'a', kind: 'query', name: '', sequence: 0, answer });
    },
  } as unknown as ServerActor & { lastApplied: number };

  const forward = (to: string, term: number): ForwardStream => {
    const stream = { to, term, isOpen: true };
    streams.push(stream);
    const pending = new Set<(answer: ForwardAnswer) => void>();
    return {
      request({ kind, sequence, bytes }, callback) {
        const answer = (response: ForwardAnswer) => {
          if (pending.delete(callback)) callback(response);
        };
        pending.add(callback);
        sent.push({ to, kind, name: nameOf(bytes), sequence, answer });
        if (atOnce.answer !== undefined) answer(atOnce.answer);
      },
      close() {
        stream.isOpen = false;
        for (const callback of pending) {
          pending.delete(callback);
          callback(lost);
        }
      },
    };
  };
  const transport = { forwarded$, clients$, forward } as unknown as Transport;
  const router = new Router({ actor, transport, clock, encodeValue, timeoutMs, random });

  const ended: Record<string, string[]> = {};
  const ask = (name: number, kind: RequestKind = 'command', then?: () => void) => {
    const outcomes: string[] = [];
    ended[name] = outcomes;
    router.request(requested(kind, name), ({ type }) => {
      outcomes.push(type);
      then?.();
    });
  };
  const follow = (leaderId: string | undefined, term = now.term + 1) => {
    Object.assign(now, { leaderId, term });
    events$.next({ type: 'changed' });
  };
  /** Applies a sessionless entry at `a`, with the result `value`. */
  const apply = (fields: Pick<Entry, 'index' | 'sequence'> & Partial<Entry>, value: unknown) => {
    const { index } = fields;
    const entry = { ...proposal('command'), term: now.term, stampMs: 0, ...fields };
    applied$.next({ entry, outcome: { type: 'done', index, value } });
    actor.lastApplied = index;
    waits.advanceTo(index);
  };
  const names = (to?: string) =>
    sent.filter((s) => to === undefined || s.to === to).map(({ name }) => name);
  const harness = { router, clock, now, sent, streams, atOnce, ended, ask, follow, apply, names };
  return { ...harness, actor, waits, proposed, forwarded$, clients$ };
}
