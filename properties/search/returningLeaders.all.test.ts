import { expect, it } from 'vitest';
import { defaultSettings } from '../../machines/state/settings.js';
import { drawn } from './campaign.js';
import { playForTrace } from './play.js';
import { returningLeaders } from './returningLeaders.js';

it('a leader whose log was overwritten receives responses from its earlier term', () => {
  const schedules = returningLeaders(defaultSettings.electionTimeoutMinMs, {
    restartsLeader: true,
  });
  const isReached = (runNumber: number): boolean => {
    const { run, trace } = playForTrace(drawn(schedules, 1, runNumber));
    expect(run.violations).toEqual([]);
    const steps = trace.filter((event) => event.type === 'step');
    return steps.some(({ server, event, role, term, cause, at }) => {
      const sent = trace[cause - 1];
      if (event !== 'AppendEntriesResponse' || role !== 'leader' || sent?.type !== 'step')
        return false;
      const between = steps.filter(
        (step) => step.server === server && step.at > sent.at && step.at < at,
      );
      return sent.term < term && between.some(({ lastIndex }) => lastIndex < sent.lastIndex);
    });
  };
  expect([0, 1, 2, 3, 4].filter(isReached).length).toBeGreaterThan(2);
});
