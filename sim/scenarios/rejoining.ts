/** Servers that rejoin with uncommitted entries (rows R11 and R12). */
import type { Lab } from './lab/lab.js';
import { assertThat } from './lab/scenarioFailed.js';
import type { Scenario } from './scenario.js';

/** The entries that a disconnected leader accepted are discarded, and do not block agreement. */
export const rejoinWithStaleEntries: Scenario = {
  row: 'R11',
  name: 'Rejoin',
  servers: 3,
  run(lab) {
    lab.agreeOn(101, 3, true);
    const first = lab.checkOneLeader();
    lab.disconnect(first);
    for (const orphan of [102, 103, 104]) lab.mustStart(first, orphan);
    lab.agreeOn(103, 2, true);
    const second = lab.checkOneLeader();
    lab.disconnect(second);
    lab.connect(first);
    lab.agreeOn(104, 2, true);
    lab.connect(second);
    lab.agreeOn(105, 3, true);
    const committed = lab.applied.commands;
    assertThat(committed.join(' ') === '101 103 104 105', `committed: ${committed.join(' ')}`);
  },
};

/** Logs that diverge by many entries over several terms converge quickly. */
export const backup: Scenario = {
  row: 'R12',
  name: 'Backup',
  servers: 5,
  run(lab) {
    agreeRepeatedly(lab, 1, 5);
    const first = lab.checkOneLeader();
    const [follower, ...others] = [1, 2, 3, 4].map((offset) => lab.after(first, offset));
    lab.disconnect(...others);
    submitUncommittable(lab, first, 50);
    lab.sleep(500);
    lab.disconnect(first, follower!);
    lab.connect(...others);
    agreeRepeatedly(lab, 50, 3);
    const second = lab.checkOneLeader();
    const third = others.find((server) => server !== second)!;
    lab.disconnect(third);
    submitUncommittable(lab, second, 50);
    lab.sleep(500);
    lab.disconnect(...lab.numbers);
    lab.connect(first, follower!, third);
    agreeRepeatedly(lab, 50, 3);
    lab.connect(...lab.numbers);
    agreeRepeatedly(lab, 1, 5);
  },
};

function agreeRepeatedly(lab: Lab, count: number, servers: number): void {
  for (let i = 0; i < count; i++) lab.agreeOn(lab.draw(2 ** 31), servers, true);
}

/** Submits commands to a leader that cannot commit them. */
function submitUncommittable(lab: Lab, leader: number, count: number): void {
  for (let i = 0; i < count; i++) lab.mustStart(leader, lab.draw(2 ** 31));
}
