import { expect, it, onTestFinished, vi } from 'vitest';
import { drawn } from '../../search/campaign.js';
import { KvWorkload } from '../../services/kv/kvWorkload.js';
import { allSearches, type ScheduleSearch } from '../searches/allSearches.js';

const repliesPerRun = 50;
/** With its usual budget, the general checker takes seconds to give up. */
const workMax = 200_000;

it('kv3 fails 100 of 100 histories in which one GET returns a value that nobody wrote', () => {
  const linearize = vi.spyOn(KvWorkload.prototype, 'linearize');
  onTestFinished(() => linearize.mockRestore());
  const search = allSearches.kv3!.create() as ScheduleSearch;
  const verdicts: string[] = [];
  for (let run = 0; verdicts.length < 100; run++) {
    const testCase = drawn(search.schedules, 31, run);
    // The check forgives the keys of a lost group.
    if (Reflect.get(testCase.schedule, 'losses').length > 0) continue;
    expect(search.play(testCase).violations).toEqual([]);
    const workload = linearize.mock.contexts.at(-1) as KvWorkload;
    const reads = workload.history.filter(
      ({ commands, outcome }) => commands[0]![0] === 'GET' && outcome === 'done',
    );
    const spacing = Math.ceil(reads.length / repliesPerRun);
    for (const read of reads.filter((_, n) => n % spacing === 0)) {
      const { output } = read;
      read.output = 'nobody wrote this';
      verdicts.push(workload.linearize(true, workMax).verdict);
      read.output = output!;
    }
  }
  // If the witness fails and the general checker gives up, the run fails as undecided.
  expect(verdicts).not.toContain('linearizable');
  expect(verdicts.filter((verdict) => verdict === 'violated').length).toBeGreaterThan(50);
});
