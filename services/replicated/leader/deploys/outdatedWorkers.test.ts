import { expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { newestSemantics } from '../../model/semanticsVersions.js';
import { StoredCharts } from '../../model/state/storedCharts.js';
import type { Heartbeat } from '../../model/workerProtocol.js';
import { definitionOf, replicate, unnamedSiblingsOption } from '../../replicate.js';
import { activity } from '../../step/activity.js';
import { activitiesByKey, chartSetOf } from '../../step/adapting/skeleton.js';
import { activityTextsOf, describeOutdated } from './outdatedWorkers.js';

/** Compares two inline invocations with the same ones from another compiler. */
function compare(ids: readonly string[], isDevelopment: boolean): string | undefined {
  const codeOf = (...functions: (() => Promise<number>)[]) => {
    const invoke = functions.map((work, n) => ({ id: ids[n], src: activity(work) }));
    const options: object = { [unnamedSiblingsOption]: true };
    return definitionOf(replicate({ m: createMachine({ invoke } as never) }, options)).codeVersions;
  };
  const servers = Object.assign(
    codeOf(
      async () => 1,
      async () => 2,
    ),
    { isDevelopment },
  );
  const worker = codeOf(
    () => Promise.resolve(1),
    () => Promise.resolve(2),
  );
  const heartbeat: Partial<Heartbeat> = {
    release: 1,
    activities: { m: [] },
    keys: [...activitiesByKey(worker).keys()],
    texts: activityTextsOf(worker.newest),
  };
  const charts = StoredCharts.first(chartSetOf(servers.newest), true);
  return describeOutdated(
    heartbeat as Heartbeat,
    { machinesVersion: 1, semanticsLevel: newestSemantics, charts } as never,
    servers,
  );
}

it('a worker from another compiler is reported until its inline logic has ids', () => {
  expect(compare([], false)).toMatch(/lacks m\/.* give each piece of inline logic an id/u);
  expect(compare(['a', 'b'], false)).toBeUndefined();
});

it('development also reports a worker whose functions differ', () => {
  expect(compare(['a', 'b'], true)).toContain('has other functions');
});

it.each([
  [4, 'was started before the latest edit; restart it'],
  [5, undefined],
])(
  'development judges a worker that started at %i ms, after an edit at 5 ms',
  (startedAtMs, reason) => {
    const codeVersions = Object.assign(
      definitionOf(replicate({ m: createMachine({}) })).codeVersions,
      {
        isDevelopment: true,
        editedAtMs: 5,
      },
    );
    const heartbeat = {
      release: 1,
      activities: {},
      keys: [],
      texts: activityTextsOf(codeVersions.newest),
      startedAtMs,
    };
    const store = {
      machinesVersion: 1,
      semanticsLevel: newestSemantics,
      charts: StoredCharts.first(chartSetOf(codeVersions.newest), true),
    };
    expect(describeOutdated(heartbeat as never, store as never, codeVersions)).toBe(reason);
  },
);
