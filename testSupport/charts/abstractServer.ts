/**
 * Abstracts a server's state to the properties that determine its behaviour, so that the state
 * space is small enough to explore exhaustively.
 */

import type { ServerSnapshot } from '../../machines/server.js';
import { changeState } from '../../machines/state/membershipChange.js';

/** Returns the abstraction as text. Log lengths are capped at `lengthMax`. */
export function abstractServer(snapshot: ServerSnapshot, lengthMax: number): string {
  const { log, leadership, ...context } = snapshot.context;
  const relativeIndex = (index: number) =>
    index === 0 ? 'none' : index === log.lastIndex ? 'all' : 'some';
  const followers = Object.values(leadership?.progress ?? {});
  return JSON.stringify([
    snapshot.value,
    context.votedFor,
    context.leaderId,
    context.votesGranted.toSorted(),
    context.votesRefused.toSorted(),
    Math.min(log.lastIndex, lengthMax),
    log.lastTerm === context.currentTerm,
    relativeIndex(context.commitIndex),
    leadership && relativeIndex(leadership.durableIndex),
    followers.map((p) => [relativeIndex(p.matchIndex), p.contactMs]),
    followers.every((p) => p.answeredSentMs < 0),
    leadership?.transfer?.isTold,
    leadership?.transfer?.sinceMs,
    leadership?.hasToldTimeoutNow,
    context.leaderContactMs,
    context.disk,
    changeState(context.configuration),
    context.configuration.voters,
    context.configuration.index <= context.commitIndex,
  ]);
}
