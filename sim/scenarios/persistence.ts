/** Crashes and restarts (rows R14 to R16). */
import { electionMs } from './lab/lab.js';
import { assertThat } from './lab/scenarioFailed.js';
import type { Scenario } from './scenario.js';

/** Restarts all servers, then the leader, then a leader and a follower that each miss an entry. */
export const persist1: Scenario = {
  row: 'R14',
  name: 'Persist1',
  servers: 3,
  run(lab) {
    lab.agreeOn(11, 3, true);
    lab.crash(...lab.numbers);
    lab.restart(...lab.numbers);
    lab.agreeOn(12, 3, true);
    const first = lab.checkOneLeader();
    lab.crash(first);
    lab.restart(first);
    lab.agreeOn(13, 3, true);
    const second = lab.checkOneLeader();
    lab.crash(second);
    lab.agreeOn(14, 2, true);
    lab.restart(second);
    const applied = lab.wait(4, 3);
    assertThat(applied === 14, `${String(applied)} is at 4, not 14`);
    const follower = lab.after(lab.checkOneLeader());
    lab.crash(follower);
    lab.agreeOn(15, 2, true);
    lab.restart(follower);
    lab.agreeOn(16, 3, true);
  },
};

/** Successive majorities share only one server. The other servers are crashed. */
export const persist2: Scenario = {
  row: 'R15',
  name: 'Persist2',
  servers: 5,
  run(lab) {
    let command = 10;
    for (let round = 0; round < 5; round++) {
      lab.agreeOn(++command, 5, true);
      const leader = lab.checkOneLeader();
      const [a, b, c, d] = [1, 2, 3, 4].map((offset) => lab.after(leader, offset));
      lab.crash(a!, b!);
      lab.agreeOn(++command, 3, true);
      lab.crash(leader, c!, d!);
      lab.restart(a!, b!);
      lab.sleep(electionMs);
      lab.restart(c!);
      lab.agreeOn(++command, 3, true);
      lab.restart(d!, leader);
    }
    lab.agreeOn(1_000, 5, true);
  },
};

/** In a majority where one server has a shorter log, the other is elected. */
export const persist3: Scenario = {
  row: 'R16',
  name: 'Persist3',
  servers: 3,
  run(lab) {
    lab.agreeOn(101, 3, true);
    const leader = lab.checkOneLeader();
    const [other, disconnected] = [lab.after(leader), lab.after(leader, 2)];
    lab.disconnect(disconnected);
    lab.agreeOn(102, 2, true);
    lab.crash(leader, other);
    lab.connect(disconnected);
    lab.restart(leader);
    lab.agreeOn(103, 2, true);
    lab.restart(other);
    lab.agreeOn(104, 3, true);
  },
};
