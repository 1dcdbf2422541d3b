/**
 * Model-based tests of the protocol's machines, over every transition. Each machine is compared
 * with the production code: the server's step functions and the client stepper.
 */
import { describe, expect, it } from 'vitest';
import type { SnapshotFrom } from 'xstate';
import { clientMachine } from '../../machines/client/client.js';
import type {
  ClientContext,
  ClientEvent,
  ClientRequest,
} from '../../machines/client/clientContext.js';
import { createClientStepper } from '../../machines/client/clientStepper.js';
import { configuration } from '../../machines/state/configuration.js';
import {
  changeMachine,
  changeState,
  changeTo,
  jointConfiguration,
  settledConfiguration,
  votersOf,
} from '../../machines/state/membershipChange.js';
import { overloadRefusal } from '../../machines/state/outcome.js';
import {
  afterAccepted,
  afterChunkSent,
  afterEntriesSent,
  afterRefused,
  initialProgress,
  isCurrentRefusal,
  type Progress,
  progressMachine,
  startSnapshotting,
} from '../../machines/state/progress.js';
import {
  afterChunkAccepted,
  afterChunkStored,
  type Installation,
  installationMachine,
  isChunkWanted,
  isStoring,
  isWritingSnapshot,
} from '../../machines/state/snapshotInstallation.js';
import { logBase, members, threeServers } from '../../testSupport/charts/script.js';
import type { Sut } from './systemUnderTest.js';
import { testPaths } from './testPaths.js';

describe('a membership change', () => {
  const wantedMemberSets = [
    ['S1', 'S2', 'S3'],
    ['S1', 'S2'],
    ['S2', 'S3', 'S4'],
  ];

  function changeSut(): Sut<typeof changeMachine> {
    let config = configuration(0, members(threeServers));
    return {
      send(event) {
        const state = changeState(config);
        if (event.type === 'committed') {
          if (state === 'joint') config = settledConfiguration(config);
          else if (state === 'learning' && event.hasCaughtUp) config = jointConfiguration(config);
          return;
        }
        const hasSameSize = event.wanted.length === votersOf(config).length;
        const isSame = hasSameSize && event.wanted.every((id) => votersOf(config).includes(id));
        if (state === 'settled' || (state === 'learning' && isSame)) {
          config = changeTo(config, event.wanted, event.known);
        }
      },
      check: ({ value, context }) => {
        expect(config).toEqual(context.configuration);
        expect(changeState(config)).toBe(value);
      },
    };
  }

  it('matches its chart on every transition', async () => {
    const coverage = await testPaths(changeMachine, {
      input: { members: members(threeServers) },
      sut: changeSut,
      events: () => [
        ...wantedMemberSets.map((wanted) => ({
          type: 'ChangeMembers' as const,
          wanted,
          known: members(wanted),
        })),
        { type: 'committed', hasCaughtUp: false },
        { type: 'committed', hasCaughtUp: true },
      ],
      abstract: ({ value, context: { configuration: config } }) =>
        JSON.stringify([value, config.wanted, votersOf(config)]),
    });
    expect(coverage.untaken).toEqual([]);
  });
});

describe('the progress of a follower', () => {
  const nowMs = 1;
  const base = logBase(2, 1);

  function progressSut(): Sut<typeof progressMachine> {
    let progress = initialProgress(2, 0);
    const next: { [T in string]: (event: any) => Progress } = {
      sent: ({ lastIndex, bytes }) => afterEntriesSent(progress, lastIndex, bytes, nowMs),
      accepted: ({ matchIndex }) => afterAccepted(progress, matchIndex, nowMs),
      refused: (event) =>
        isCurrentRefusal(progress, event.prevLogIndex)
          ? afterRefused(progress, event.nextIndex)
          : progress,
      compacted: (event) => startSnapshotting(progress, event.base, nowMs),
      chunkSent: ({ offset }) =>
        progress.state === 'snapshotting' ? afterChunkSent(progress, offset, nowMs) : progress,
    };
    return {
      send: (event) => {
        progress = next[event.type]!(event);
      },
      check: ({ value, context }) => {
        expect(progress).toEqual(context.progress);
        expect(progress.state).toBe(value);
      },
    };
  }

  it('matches its chart on every transition', async () => {
    const coverage = await testPaths(progressMachine, {
      input: { nextIndex: 2 },
      sut: progressSut,
      events: ({ value, context: { progress } }) => [
        // Entries are not sent during a snapshot transfer.
        ...(value !== 'snapshotting' && progress.nextIndex <= 3
          ? ([{ type: 'sent', lastIndex: progress.nextIndex, bytes: 10, nowMs }] as const)
          : []),
        ...[0, 1, 2, 3].map((matchIndex) => ({ type: 'accepted', matchIndex, nowMs }) as const),
        ...[0, progress.nextIndex - 1].map(
          (prevLogIndex) => ({ type: 'refused', prevLogIndex, nextIndex: 1 }) as const,
        ),
        // A follower gets a snapshot only if it lacks entries that the snapshot covers.
        ...(progress.matchIndex < base.index
          ? ([{ type: 'compacted', base, nowMs }] as const)
          : []),
        { type: 'chunkSent', offset: 10, nowMs } as const,
      ],
      invariants: {
        Ordered: ({ context: { progress } }) => progress.matchIndex < progress.nextIndex,
      },
    });
    expect(coverage.untaken).toEqual([]);
  });
});

describe('the installation of a snapshot', () => {
  const bytes = new Uint8Array(4);
  const bases = [logBase(2, 1), logBase(5, 1)];
  const chunks = [1, 2].flatMap((term) =>
    bases.flatMap((base) =>
      [0, 4].flatMap((offset) =>
        [false, true].map(
          (isLast) => ({ type: 'chunk', from: 'S2', term, base, offset, bytes, isLast }) as const,
        ),
      ),
    ),
  );

  function installationSut(): Sut<typeof installationMachine> {
    let installation: Installation | undefined;
    return {
      send: (event) => {
        if (event.type === 'chunk') {
          if (isChunkWanted(installation, event)) installation = afterChunkAccepted(event);
        } else if (event.type === 'chunkStored') {
          if (isStoring(installation, event.base, event.offset)) {
            installation = afterChunkStored(installation);
          }
        } else if (
          installation !== undefined &&
          isWritingSnapshot(installation, installation.base)
        ) {
          const isOver = event.type === 'snapshotFailed' || installation.state === 'completing';
          if (isOver) installation = undefined;
        }
      },
      check: ({ value, context }) => {
        expect(installation).toEqual(context.installation);
        expect(installation?.state ?? 'idle').toBe(value);
      },
    };
  }

  it('matches its chart on every transition', async () => {
    const coverage = await testPaths(installationMachine, {
      sut: installationSut,
      events: () => [
        ...chunks,
        ...bases.map((base) => ({ type: 'chunkStored', base, offset: 4 }) as const),
        { type: 'snapshotStored' } as const,
        { type: 'snapshotFailed' } as const,
      ],
    });
    expect(coverage.untaken).toEqual([]);
  });
});

describe('a client', () => {
  const settings = { requestsInFlightMax: 2, unansweredMax: 2, sessionUnusedMs: 1_000 };
  const bytes = new Uint8Array(1);

  function clientSut(): Sut<typeof clientMachine> {
    const stepper = createClientStepper(settings);
    return {
      send: (event) => stepper.step(event),
      check: ({ value, context }) => {
        expect(stepper.state).toBe(value);
        expect(stepper.context).toEqual(context);
      },
    };
  }

  function clientEvents({ context }: SnapshotFrom<typeof clientMachine>): readonly ClientEvent[] {
    const { waiting, inFlight, usedMs: atMs } = context;
    const all = [...inFlight, ...waiting];
    const number = Math.max(0, ...all.map((request) => request.number)) + 1;
    const request = { type: 'ask', number, bytes, timeoutMs: 400 } as const;
    return [
      { ...request, kind: 'command', atMs },
      { ...request, kind: 'query', atMs },
      { ...request, kind: 'command', atMs: atMs + 2_000 },
      ...inFlight.flatMap((request) => responseEvents(request, atMs)),
      ...all.map((request) => ({ type: 'abort', number: request.number, atMs }) as const),
      { type: 'wake', atMs: atMs + 300 },
      { type: 'wake', atMs: atMs + 3_000 },
      { type: 'stop', atMs },
    ];
  }

  function responseEvents(
    { number, attempts }: ClientRequest,
    atMs: number,
  ): readonly ClientEvent[] {
    const answered = { type: 'answered', number, attempt: attempts, atMs } as const;
    return [
      { ...answered, answer: { type: 'done', index: 7, bytes } },
      { ...answered, answer: { type: 'notDone', reason: 'no' } },
      { ...answered, answer: overloadRefusal },
      { ...answered, answer: { type: 'expired', reason: 'gone' } },
      { ...answered, attempt: attempts - 1, answer: { type: 'unknown', reason: 'late' } },
    ];
  }

  function abstractionOf({ value, context }: { value: unknown; context: ClientContext }): string {
    const requestOf = ({ kind, state, attempts, isUncertain }: ClientRequest) =>
      [kind, state, Math.min(2, attempts), isUncertain].join();
    const { sessionId, waiting, inFlight } = context;
    return JSON.stringify([value, sessionId, waiting.map(requestOf), inFlight.map(requestOf)]);
  }

  it('matches its chart on every transition', async () => {
    const coverage = await testPaths(clientMachine, {
      input: settings,
      sut: clientSut,
      events: clientEvents,
      abstract: abstractionOf,
      limit: 60,
      waive: ['limit'],
    });
    expect(coverage.untaken).toEqual([]);
  });
});
