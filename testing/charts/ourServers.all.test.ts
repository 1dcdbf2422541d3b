/**
 * Model-based tests of the server roles, over every transition. Each role is compared with the
 * production stepper, whose fast paths bypass XState.
 */
import { describe, expect, it } from 'vitest';
import type { AnyStateMachine } from 'xstate';
import { type Role, roleMachine, type ServerSnapshot, type server } from '../../machines/server.js';
import {
  noSnapshot,
  type ServerContext,
  type ServerEvent,
  type ServerInput,
} from '../../machines/state/context.js';
import { logStart } from '../../machines/state/log.js';
import { defaultSettings } from '../../machines/state/settings.js';
import { afterChunkAccepted } from '../../machines/state/snapshotInstallation.js';
import { createStepper, type Stepper } from '../../machines/stepper.js';
import { abstractServer } from '../../testSupport/charts/abstractServer.js';
import { roleEvents } from '../../testSupport/charts/roleEvents.js';
import {
  installSnapshot,
  logBase,
  logOfTerms,
  members,
  snapshotAt,
  threeServers,
} from '../../testSupport/charts/script.js';
import type { Sut } from './systemUnderTest.js';
import { testPaths } from './testPaths.js';

const jointMembers = { to: members(['S1', 'S2']), outgoing: members(threeServers) };
/** A time after all other events, so that they fall into the grace period. */
const blockedAtMs = 1e9;

describe('a server', () => {
  function inputOf(role: Role): ServerInput {
    const terms = [1, 1, 2];
    return {
      id: 'S1',
      // With leases, a follower would reject all votes right after it starts.
      settings: { ...defaultSettings, leaseReads: role === 'leader' },
      currentTerm: 2,
      votedFor: undefined,
      base: logStart,
      snapshot: noSnapshot,
      nowMs: 0,
      // The leader starts mid-change, so that it can finish one change and begin another.
      entries: logOfTerms(
        terms,
        members(threeServers),
        role === 'leader' ? jointMembers : undefined,
      ),
    };
  }

  /**
   * Completes a role's starting state. A role that runs alone is not entered through an event, so a
   * leader lacks contact times, and a candidate lacks the partial snapshot that it may have been
   * receiving as a follower.
   */
  function startingState(role: Role, snapshot: ServerSnapshot): ServerSnapshot {
    const { context } = snapshot;
    const chunk = installSnapshot({ from: 'S2', term: 2, index: 8 });
    if (role === 'follower') return snapshot;
    if (context.leadership === undefined) {
      return {
        ...snapshot,
        context: { ...context, installation: afterChunkAccepted(chunk) },
      } as never;
    }
    const progressEntries = Object.entries(context.leadership.progress);
    const progress = Object.fromEntries(
      progressEntries.map(([id, p]) => [id, { ...p, contactMs: 0 }]),
    );
    // Postponing a tick and resuming it takes more steps than the limit on states allows.
    const leadership = { ...context.leadership, progress, isTickPostponed: true };
    return { ...snapshot, context: { ...context, leadership } } as never;
  }

  function serverSut(stepper: Stepper): Sut<AnyStateMachine> {
    return {
      send: (event) => stepper.step(event as never),
      check: (expected) => {
        const [actual, wanted] = [stepper.snapshot, expected as ServerSnapshot].map(
          ({ value, context }) => ({ value, context }),
        );
        // Most states match, and `expect` is ten times slower than comparing JSON.
        if (JSON.stringify(actual) !== JSON.stringify(wanted)) expect(actual).toEqual(wanted);
      },
    };
  }

  /** The events that a server gets from its own disk about snapshots. */
  function diskSnapshotEvents({ log, commitIndex, installation }: ServerContext): ServerEvent[] {
    const base = installation?.base ?? logBase(log.lastIndex + 5, 2);
    const snapshot = { ...snapshotAt(1, 1), base };
    const taken = snapshotAt(commitIndex, log.termAt(commitIndex) ?? 0);
    return [
      ...(commitIndex > 0 ? [{ type: 'snapshotTaken', snapshot: taken, atMs: 0 } as const] : []),
      { type: 'chunkStored', base, offset: installation?.offset ?? 0, atMs: 0 },
      { type: 'snapshotStored', snapshot, atMs: 0 },
      { type: 'snapshotFailed', base, atMs: 0 },
    ];
  }

  /** A grace period adds only a few states, so that the limit suffices. */
  function abstractOf(snapshot: ServerSnapshot): string {
    const { graceEndMs, installation } = snapshot.context;
    if (graceEndMs >= blockedAtMs) return JSON.stringify(snapshot.value);
    return `${abstractServer(snapshot, 4)} ${installation?.state}`;
  }

  const unreachableForLeaders = {
    'raft: snapshotStored line 1': 'the leader has its own transition for this event',
    'raft: chunkStored line 1': 'a new leader abandons any snapshot that it was receiving',
  };

  it.each(['follower', 'preCandidate', 'candidate', 'leader'] as const)(
    'matches the chart of the %s on every transition',
    async (role) => {
      const machine = roleMachine(role);
      const input = inputOf(role);
      const { stepper } = createStepper(input, machine as typeof server);
      const from = startingState(role, stepper.snapshot);
      await testPaths(machine, {
        input: input as never,
        from,
        sut: () => {
          stepper.resume(from);
          return serverSut(stepper);
        },
        events: ({ context }) => [
          ...roleEvents(context as ServerContext),
          { type: 'entryBlocked', ms: 1, atMs: blockedAtMs },
          ...diskSnapshotEvents(context as ServerContext),
        ],
        abstract: (snapshot) => abstractOf(snapshot as ServerSnapshot),
        limit: 250,
        cover: 'transitions',
        // Each role also gets the events of the others, which it must ignore.
        waive: ['limit', 'unknown-name'],
        unreachable: role === 'leader' ? unreachableForLeaders : {},
      });
    },
  );
});
