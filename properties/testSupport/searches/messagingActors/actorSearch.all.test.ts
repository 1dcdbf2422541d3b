/** For a longer search, run `npm run search -- --only actors`. */
import { expect, it } from 'vitest';
import { drawn } from '../../../search/campaign.js';
import { actorLaws } from './actorLaws.js';
import { peerSchedules, playPeers } from './actorSearch.js';
import { PeerObserver } from './peerObserver.js';

it('keeps the guarantees of replicated actors under faults, moves and upgrades', () => {
  const situations = actorLaws(new PeerObserver(), []).flatMap((law) =>
    Object.keys(law.watch().sometimes),
  );
  const missed = new Set([...situations, 'a snapshot was installed']);
  const schedules = peerSchedules();
  for (let run = 0; run < 100 && missed.size > 0; run++) {
    const { violations, sometimes } = playPeers(drawn(schedules, 1, run));
    expect(violations, `run ${run}`).toEqual([]);
    for (const situation of missed) if (sometimes[situation]! > 0) missed.delete(situation);
  }
  expect([...missed]).toEqual([]);
});

it('keeps them while workers run the activities, crash and freeze', () => {
  const schedules = peerSchedules({ isDense: true }).map((drawnSchedule) => ({
    ...drawnSchedule,
    workers: 2,
  }));
  for (let run = 0; run < 2; run++)
    expect(playPeers(drawn(schedules, 57, run)).violations, `run ${run}`).toEqual([]);
});
