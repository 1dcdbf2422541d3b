/** Concurrent agreements over an unreliable network (row R18). */
import type { Scenario } from './scenario.js';

/** Rounds of five concurrent agreements, then one of all servers over a reliable network. */
export const unreliableAgree: Scenario = {
  row: 'R18',
  name: 'UnreliableAgree',
  servers: 5,
  unreliable: true,
  run(lab) {
    const background = [];
    for (let round = 1; round < 50; round++) {
      for (const j of [0, 1, 2, 3])
        background.push(lab.spawn(lab.agreement(100 * round + j, 1, true)));
      lab.agreeOn(round, 1, true);
    }
    lab.setUnreliable(false);
    lab.join(background, 15_000);
    lab.agreeOn(100, 5, true);
  },
};
