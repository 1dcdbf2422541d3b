/**
 * The client statechart: each command is applied exactly once, or its outcome is reported as
 * unknown (§8, thesis §6.3).
 *
 * The client opens a session for its first command and gives each command a sequence number. It
 * retries a command with the same session and sequence until it gets a response; the servers'
 * session table deduplicates the retries.
 *
 * The servers may drop a session at any time. The response `expired` proves that its own attempt
 * had no effect. So a command whose attempts were all rejected moves to a new session, and only a
 * command that has lost a response ends as unknown.
 *
 * The states model the session. Requests are plain data in the context.
 */
import { setup } from 'xstate';
import { rule } from '../xstate/rule.js';
import {
  type ClientContext,
  type ClientEffect,
  type ClientEvent,
  type ClientEventOf,
  type ClientSettings,
  initialClientContext,
} from './clientContext.js';
import { closeRequestId, keepWaiting } from './clientRequests.js';
import * as calling from './rules/requests.js';
import * as sessions from './rules/sessions.js';

interface GuardArguments {
  readonly context: ClientContext;
  readonly event: ClientEvent;
}

/** Wraps a predicate as an XState guard, for use only on transitions for the event type `T`. */
function guardFor<T extends ClientEvent['type']>(
  predicate: (client: ClientContext, event: ClientEventOf<T>) => boolean,
) {
  return ({ context, event }: GuardArguments) => predicate(context, event as ClientEventOf<T>);
}

const clientSetup = setup({
  types: {
    context: {} as ClientContext,
    events: {} as ClientEvent,
    input: {} as Partial<ClientSettings>,
  },
  guards: {
    isOverloaded: guardFor<'ask'>(calling.isOverloaded),
    isQuery: guardFor<'ask'>((_, event) => event.kind === 'query'),
    maySend: guardFor<'ask'>(calling.maySend),
    hasWaiting: ({ context }) => context.waiting.length > 0,
    isOpened: guardFor<'answered'>(sessions.isOpened),
    isUnused: guardFor<'ask'>(sessions.isUnused),
    isExpired: guardFor<'answered'>(sessions.isExpired),
    isDrained: ({ context }) => sessions.isDrained(context),
    isDrainOverdue: guardFor<'wake'>(sessions.isDrainOverdue),
    isLate: guardFor<'answered'>(calling.isLate),
    isFinal: guardFor<'answered'>(calling.isFinal),
    isRefused: guardFor<'answered'>(calling.isRefused),
    isOfClose: guardFor<'answered'>((_, event) => event.number === closeRequestId),
    isCloseOverdue: guardFor<'wake'>(sessions.isCloseOverdue),
  },
  actions: {
    /**
     * A placeholder action whose parameters carry the effects of the other actions. It does nothing
     * here. `createClientStepper` collects the effects.
     */
    perform: (_args, _params: { effects: readonly ClientEffect[] }) => {},

    openSession: rule(sessions.openSession),
    adoptSession: rule(sessions.adoptSession),
    leaveSession: rule(sessions.leaveSession),
    drainSession: rule(sessions.drainSession),
    loseSession: rule(sessions.loseSession),
    closeSession: rule(sessions.closeSession),

    sendQuery: rule(calling.sendQuery),
    sendCommand: rule(calling.sendCommand),
    keepWaiting: rule(keepWaiting),
    refuseOverloaded: rule(calling.refuseOverloaded),
    refuseStopped: rule(sessions.refuseStopped),

    settle: rule(calling.settle),
    settleRefused: rule(calling.settleRefused),
    restBeforeRetry: rule(calling.restBeforeRetry),
    giveUp: rule(calling.giveUp),
    keepTime: rule(calling.keepTime),
    ignore: rule(calling.ignore),
    settleAll: rule(sessions.settleAll),
    end: rule(sessions.end),
  },
});

/** The client statechart. Its effects are the parameters of the action `perform`. */
export const clientMachine = clientSetup.createMachine({
  id: 'client',
  initial: 'idle',
  context: ({ input }) => initialClientContext(input),
  on: {
    ask: [
      { guard: 'isOverloaded', actions: 'refuseOverloaded' },
      { guard: 'isQuery', actions: 'sendQuery' },
      { actions: 'keepWaiting' },
    ],
    answered: [
      { guard: 'isLate', actions: 'ignore' },
      { guard: 'isFinal', actions: 'settle' },
      { guard: 'isRefused', actions: 'settleRefused' },
      { actions: 'restBeforeRetry' },
    ],
    abort: { actions: 'giveUp' },
    wake: { actions: 'keepTime' },
  },
  states: {
    /** No session is open, and no command needs one. */
    idle: {
      always: { guard: 'hasWaiting', target: 'opening' },
      on: { stop: { target: 'stopped', actions: 'settleAll' } },
    },
    opening: {
      entry: 'openSession',
      on: {
        answered: { guard: 'isOpened', target: 'open', actions: 'adoptSession' },
        stop: { target: 'stopped', actions: 'settleAll' },
      },
    },
    open: {
      on: {
        ask: [
          { guard: 'isOverloaded', actions: 'refuseOverloaded' },
          { guard: 'isUnused', target: 'opening', actions: 'leaveSession' },
          { guard: 'maySend', actions: 'sendCommand' },
        ],
        answered: { guard: 'isExpired', target: 'draining', actions: 'drainSession' },
        stop: { target: 'closing', actions: 'settleAll' },
      },
    },
    /** The session has expired. Waits for the responses to its attempts, and sends no command. */
    draining: {
      always: { guard: 'isDrained', target: 'idle', actions: 'loseSession' },
      on: {
        answered: { guard: 'isExpired', actions: 'drainSession' },
        wake: { guard: 'isDrainOverdue', target: 'idle', actions: ['loseSession', 'keepTime'] },
        stop: { target: 'stopped', actions: 'settleAll' },
      },
    },
    /** Asks the servers to free the session before it expires. The request is not retried. */
    closing: {
      entry: 'closeSession',
      on: {
        ask: { actions: 'refuseStopped' },
        answered: { guard: 'isOfClose', target: 'stopped' },
        wake: { guard: 'isCloseOverdue', target: 'stopped' },
      },
    },
    stopped: { entry: 'end', on: { ask: { actions: 'refuseStopped' } } },
  },
});
