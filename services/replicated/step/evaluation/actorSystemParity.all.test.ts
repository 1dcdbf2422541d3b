/** A differential test: random charts behave in an instance as they do under `createActor`. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { Dice } from '../../../../testSupport/runs/dice.js';
import { newestSemantics } from '../../model/semanticsVersions.js';
import type { ComputedDraft } from '../../model/stepResult.js';
import { DraftedInstance } from '../../testSupport/drafts.fixture.js';
import { buildMachine, chartFamily } from '../../testSupport/randomCharts.fixture.js';
import { compareWithXState } from './actorSystem.fuzz.js';

it('random charts with children behave as under createActor', async () => {
  // XState warns of events for stopped actors.
  vi.spyOn(console, 'warn').mockImplementation(() => {});
  const report = vi.spyOn(DraftedInstance.prototype, 'report');
  const send = vi.spyOn(DraftedInstance.prototype, 'send');
  onTestFinished(() => void vi.restoreAllMocks());
  const [dice, seen] = [new Dice(1), new Set<string>()];
  for (let run = 0; run < 110; run++) {
    const family = dice.sample(chartFamily);
    const drafts = await compareWithXState(dice, (it) => buildMachine(family, it), newestSemantics);
    for (const feature of drafts.flatMap(featuresOf)) seen.add(feature);
  }
  for (const [, kind] of report.mock.calls) seen.add(`a report: ${kind}`);
  if (send.mock.results.some(({ type }) => type === 'throw')) seen.add('an error at the root');
  expect([...seen].sort()).toEqual([
    'a child that ended: done',
    'a child that ended: error',
    'a child that ended: stopped',
    'a grandchild',
    'a report: done',
    'a report: error',
    'a report: event',
    'a report: snapshot',
    'a systemId',
    'a timer between actors',
    'an activity of a child',
    'an error at the root',
    'an event for an activity',
    'an order of entry',
  ]);
});

function featuresOf({ state, timers, activities, activityEvents }: ComputedDraft): string[] {
  const { actors = [] } = state;
  const features = {
    'a grandchild': actors.some(({ parent }) => parent > 0),
    'a systemId': actors.some(({ systemId }) => systemId !== undefined),
    'a timer between actors': timers.some(({ actor, to }) => actor !== to),
    'an activity of a child': activities.some(({ source }) => source.startsWith('[')),
    'an event for an activity': activityEvents.length > 0,
    'an order of entry': state.order !== undefined,
  };
  const ended = actors.flatMap((actor) =>
    actor.state === undefined || actor.state.status === 'active'
      ? []
      : `a child that ended: ${actor.state.status}`,
  );
  return [...ended, ...Object.entries(features).flatMap(([name, isSeen]) => (isSeen ? name : []))];
}
