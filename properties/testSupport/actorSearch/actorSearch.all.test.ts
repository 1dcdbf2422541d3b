/** For a longer search, set ACTOR_RUNS and ACTOR_SEED. */
import { describe, expect, it } from 'vitest';
import { runSearch } from '../../search/assertLaws.js';
import { triesAll } from '../sampling.js';
import { actorLaws } from './actorLaws.js';
import { actorSchedules, playActors } from './actorSearch.js';
import { PeerObserver } from './peerObserver.js';

const { ACTOR_RUNS: runs = 20, ACTOR_SEED: seed = 1 } = process.env;

describe('replicated actors', () => {
  it.runIf(triesAll)('keep their guarantees under faults, moves and upgrades', () => {
    const { found, sometimes } = runSearch({
      schedules: actorSchedules(),
      play: playActors,
      runs: Number(runs),
      seed: Number(seed),
      failuresMax: 1,
      shrinkRunsMax: 50,
    });
    expect(found).toBeUndefined();
    const situations = actorLaws(new PeerObserver()).flatMap((law) =>
      Object.keys(law.watch().sometimes),
    );
    const required = [...situations, 'a snapshot was installed'];
    expect(required.filter((situation) => !sometimes[situation])).toEqual([]);
  });
});
