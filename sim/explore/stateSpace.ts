/**
 * The state space: cluster states, their enabled actions, and their successors.
 *
 * The network is a set of messages, each of which may arrive at any time or never. That covers
 * delay, reordering and loss. Stale messages stay in the set, so that the search checks that
 * servers ignore them.
 */

import { maxOf } from '../../machines/basics/arrays.js';
import { roleOf } from '../../machines/server.js';
import type { ServerId } from '../../machines/state/entry.js';
import {
  type ActionName,
  actionIndexOf,
  actionNameOf,
  encodeAction,
  isMessageAction,
} from './action.js';
import { type Bounds, defaultBounds } from './bounds.js';
import type { ServerStepper, ServerStepResult } from './exploredServer.js';
import type { Fingerprints } from './fingerprint.js';
import {
  type HistoryDelta,
  type HistoryVariables,
  noHistory,
  withActionCounted,
  withDelta,
} from './history.js';
import type { ClusterView } from './safetyProperties.js';
import { factsOfHistory } from './stateFacts.js';
import { type BrokenInvariant, InternTable, StepCache } from './stepCache.js';

/** The bounds that prune individual states instead of ending the search. */
export type PruningBound = 'newTerms' | 'newEntries' | 'messages';

/** Bounds without any limit. They apply while the actions of the `prefix` option are replayed. */
const noBounds = Object.fromEntries(
  Object.keys(defaultBounds).map((name) => [name, Number.POSITIVE_INFINITY]),
) as Readonly<Record<keyof Bounds, number>>;

export interface ClusterState {
  /** The interned id of each server's state, in the order of the server ids. */
  readonly servers: readonly number[];
  /** The interned ids of the messages in flight, without duplicates, in the order sent. */
  readonly messages: readonly number[];
  readonly history: number;
}

export interface Fingerprint {
  readonly high: number;
  readonly low: number;
}

/** An action's result: the next state, a bound that it would exceed, or a failed assertion. */
export type Successor =
  | { readonly state: ClusterState }
  | { readonly cut: PruningBound }
  | { readonly broken: BrokenInvariant };

/** Maps each action with a limited count to the history variable that counts its uses. */
const actionCounters: Readonly<Partial<Record<ActionName, keyof HistoryVariables['spent']>>> = {
  ClientRequest: 'requests',
  Restart: 'crashes',
  DuplicateMessage: 'duplicates',
  DropMessage: 'drops',
  CheckQuorum: 'stepDowns',
};

export class StateSpace {
  readonly ids: readonly ServerId[];
  readonly steps: StepCache;
  readonly histories: InternTable<HistoryVariables>;
  readonly #fingerprints: Fingerprints;
  #bounds: Bounds = noBounds;
  #termMax = Number.POSITIVE_INFINITY;
  #indexMax = Number.POSITIVE_INFINITY;

  constructor(ids: readonly ServerId[], stepper: ServerStepper, fingerprints: Fingerprints) {
    this.ids = ids;
    this.#fingerprints = fingerprints;
    this.steps = new StepCache(ids, stepper, fingerprints);
    this.histories = new InternTable(fingerprints, factsOfHistory);
  }

  /** Builds a cluster state from one step result per server, with their messages in flight. */
  stateOf(results: readonly ServerStepResult[], history: HistoryVariables): ClusterState {
    const servers = results.map(({ server }) => this.steps.servers.idOf(server));
    const messages = new Set(results.flatMap(({ sends }) => this.steps.envelopeIdsOf(sends)));
    return { servers, messages: [...messages], history: this.histories.idOf(history) };
  }

  /** Sets the bounds relative to `state`, and returns that state with its action counts reset. */
  applyBounds(state: ClusterState, bounds: Bounds): ClusterState {
    const contexts = this.viewOf(state).servers;
    this.#bounds = bounds;
    this.#termMax = maxOf(contexts.map((context) => context.currentTerm)) + bounds.newTerms;
    this.#indexMax = maxOf(contexts.map((context) => context.log.lastIndex)) + bounds.newEntries;
    const history = { ...this.histories.values[state.history]!, spent: noHistory.spent };
    return { ...state, history: this.histories.idOf(history) };
  }

  actionsOf({ servers, messages, history }: ClusterState): number[] {
    const { spent } = this.histories.values[history]!;
    const isAllowed = (name: ActionName) => {
      const counter = actionCounters[name]!;
      return spent[counter] < this.#bounds[counter];
    };
    const actions: number[] = [];
    for (let i = 0; i < servers.length; i++) {
      const { snapshot, pendingWrites } = this.steps.servers.values[servers[i]!]!;
      if (snapshot.context.leadership === undefined) actions.push(encodeAction('Timeout', i));
      else {
        actions.push(encodeAction('HeartbeatTimer', i));
        if (isAllowed('ClientRequest')) actions.push(encodeAction('ClientRequest', i));
        if (isAllowed('CheckQuorum')) actions.push(encodeAction('CheckQuorum', i));
      }
      if (pendingWrites.length > 0) actions.push(encodeAction('Persisted', i));
      if (isAllowed('Restart')) actions.push(encodeAction('Restart', i));
    }
    for (let i = 0; i < messages.length; i++) {
      actions.push(encodeAction('Receive', i));
      if (isAllowed('DuplicateMessage')) actions.push(encodeAction('DuplicateMessage', i));
      if (isAllowed('DropMessage')) actions.push(encodeAction('DropMessage', i));
    }
    return actions;
  }

  successor(state: ClusterState, action: number): Successor {
    const name = actionNameOf(action);
    const index = actionIndexOf(action);
    if (name === 'DropMessage') {
      const messages = state.messages.toSpliced(index, 1);
      return { state: { ...state, messages, history: this.#nextHistory(state.history, name) } };
    }
    const envelopeId = isMessageAction(name) ? state.messages[index]! : undefined;
    const server = envelopeId === undefined ? index : this.steps.envelopes.values[envelopeId]!.to;
    const step = this.steps.step(state.servers[server]!, name, envelopeId);
    if ('law' in step) return { broken: step };
    const cut = this.#exceededBound(step.after);
    if (cut !== undefined) return { cut };
    const servers = state.servers.with(server, step.after);
    const remainingMessages =
      name === 'Receive' ? state.messages.toSpliced(index, 1) : state.messages;
    const newMessages = step.sends.filter((sent) => !remainingMessages.includes(sent));
    const messages =
      newMessages.length === 0 ? remainingMessages : [...remainingMessages, ...newMessages];
    if (messages.length > this.#bounds.messages) return { cut: 'messages' };
    const history = this.#nextHistory(state.history, name, step.historyDelta);
    return { state: { servers, messages, history } };
  }

  /** Returns a fingerprint that is the same for all permutations of the servers. */
  fingerprintOf({ servers, messages, history }: ClusterState): Fingerprint {
    const { servers: serverTable, envelopes: envelopeTable } = this.steps;
    const signatures = servers.map((server) => serverTable.signatures[server]!);
    const sums = servers.map((server) => serverTable.sumsOf(server));
    for (const envelopeId of messages) sums.push(envelopeTable.sumsOf(envelopeId));
    sums.push(this.histories.sumsOf(history));
    let smallestFingerprint: Fingerprint | undefined;
    for (const permutation of this.#fingerprints.permutationsFor(signatures)) {
      let high = 0;
      let low = 0;
      for (const sum of sums) {
        high = (high + sum[2 * permutation]!) | 0;
        low = (low + sum[2 * permutation + 1]!) | 0;
      }
      const isSmaller = smallestFingerprint === undefined || high < smallestFingerprint.high;
      if (isSmaller || (high === smallestFingerprint!.high && low < smallestFingerprint!.low))
        smallestFingerprint = { high, low };
    }
    return smallestFingerprint!;
  }

  viewOf({ servers, history }: ClusterState): ClusterView {
    const contexts = servers.map((server) => this.steps.servers.values[server]!.snapshot.context);
    return {
      servers: contexts,
      leaders: contexts.filter(({ leadership }) => leadership !== undefined),
      history: this.histories.values[history]!,
    };
  }

  #nextHistory(historyId: number, name: ActionName, delta?: HistoryDelta): number {
    const counter = actionCounters[name];
    if (counter === undefined && delta === undefined) return historyId;
    let history = this.histories.values[historyId]!;
    if (counter !== undefined) history = withActionCounted(history, counter);
    if (delta !== undefined) history = withDelta(history, delta);
    return this.histories.idOf(history);
  }

  #exceededBound(server: number): PruningBound | undefined {
    const { snapshot } = this.steps.servers.values[server]!;
    const { currentTerm, log } = snapshot.context;
    const targetTerm = roleOf(snapshot) === 'preCandidate' ? currentTerm + 1 : currentTerm;
    if (targetTerm > this.#termMax) return 'newTerms';
    return log.lastIndex > this.#indexMax ? 'newEntries' : undefined;
  }
}
