/** Agreement while servers are disconnected, with and without a majority (rows R6 to R9). */
import { electionMs } from './lab/lab.js';
import { assertThat } from './lab/scenarioFailed.js';
import type { Scenario } from './scenario.js';

/** Two of three servers can commit. A leader on its own accepts a command but never commits it. */
export const followerFailure: Scenario = {
  row: 'R6',
  name: 'FollowerFailure',
  servers: 3,
  run(lab) {
    lab.agreeOn(101, 3);
    const leader = lab.checkOneLeader();
    lab.disconnect(lab.after(leader));
    lab.agreeOn(102, 2);
    lab.sleep(electionMs);
    lab.agreeOn(103, 2);
    const last = lab.checkOneLeader();
    lab.disconnect(lab.after(last), lab.after(last, 2));
    const { index } = lab.mustStart(last, 104);
    assertThat(index === 4, `the command went to ${index}, not 4`);
    lab.sleep(2 * electionMs);
    lab.checkUncommitted(4);
  },
};

/** Like `followerFailure`, but the leaders are disconnected. */
export const leaderFailure: Scenario = {
  row: 'R7',
  name: 'LeaderFailure',
  servers: 3,
  run(lab) {
    lab.agreeOn(101, 3);
    lab.disconnect(lab.checkOneLeader());
    lab.agreeOn(102, 2);
    lab.sleep(electionMs);
    lab.agreeOn(103, 2);
    lab.disconnect(lab.checkOneLeader());
    for (const server of lab.numbers) lab.start(server, 104);
    lab.sleep(2 * electionMs);
    lab.checkUncommitted(4);
  },
};

/** A follower that reconnects catches up. */
export const failAgree: Scenario = {
  row: 'R8',
  name: 'FailAgree',
  servers: 3,
  run(lab) {
    lab.agreeOn(101, 3);
    const follower = lab.after(lab.checkOneLeader());
    lab.disconnect(follower);
    lab.agreeOn(102, 2);
    lab.agreeOn(103, 2);
    lab.sleep(electionMs);
    lab.agreeOn(104, 2);
    lab.agreeOn(105, 2);
    lab.connect(follower);
    lab.agreeOn(106, 3, true);
    lab.sleep(electionMs);
    lab.agreeOn(107, 3, true);
  },
};

/**
 * Two of five servers commit nothing. After reconnection their entry may survive or be replaced.
 */
export const failNoAgree: Scenario = {
  row: 'R9',
  name: 'FailNoAgree',
  servers: 5,
  run(lab) {
    lab.agreeOn(10, 5);
    const leader = lab.checkOneLeader();
    const disconnected = [1, 2, 3].map((offset) => lab.after(leader, offset));
    lab.disconnect(...disconnected);
    const { index } = lab.mustStart(leader, 20);
    assertThat(index === 2, `the command went to ${index}, not 2`);
    lab.sleep(2 * electionMs);
    lab.checkUncommitted(2);
    lab.connect(...disconnected);
    const next = lab.mustStart(lab.checkOneLeader(), 30).index;
    assertThat(next === 2 || next === 3, `the command went to ${next}, not 2 or 3`);
    lab.agreeOn(1_000, 5, true);
  },
};
