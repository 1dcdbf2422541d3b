/** Elections (rows R1 to R3). */
import { electionMs, type Lab } from './lab/lab.js';
import { assertThat } from './lab/scenarioFailed.js';
import type { Scenario } from './scenario.js';

/**
 * A leader is elected, all servers agree on the term, and the term does not change. The labs only
 * warn about a term change; here it is a failure.
 */
export const initialElection: Scenario = {
  row: 'R1',
  name: 'InitialElection',
  servers: 3,
  run(lab) {
    lab.checkOneLeader();
    lab.sleep(50);
    const term = lab.checkTerms();
    assertThat(term >= 1, `the term is ${term}`);
    lab.sleep(2 * electionMs);
    assertThat(lab.checkTerms() === term, `the term was ${term}, and changed without a reason`);
    lab.checkOneLeader();
  },
};

/** A disconnected leader is replaced, and there is no leader without a majority. */
export const reElection: Scenario = {
  row: 'R2',
  name: 'ReElection',
  servers: 3,
  run(lab) {
    const first = lab.checkOneLeader();
    lab.disconnect(first);
    lab.checkOneLeader();
    lab.connect(first);
    const second = checkOnlyLeader(lab);
    lab.disconnect(second, lab.after(second));
    lab.sleep(2 * electionMs);
    lab.checkNoLeader();
    lab.connect(lab.after(second));
    lab.checkOneLeader();
    lab.connect(second);
    checkOnlyLeader(lab);
  },
};

/** There is a leader whenever a majority is connected. */
export const manyElections: Scenario = {
  row: 'R3',
  name: 'ManyElections',
  servers: 7,
  run(lab) {
    lab.checkOneLeader();
    for (let round = 0; round < 9; round++) {
      const disconnected = [lab.draw(7), lab.draw(7), lab.draw(7)];
      lab.disconnect(...disconnected);
      lab.checkOneLeader();
      lab.connect(...disconnected);
    }
    lab.checkOneLeader();
  },
};

/** Asserts that exactly one connected server considers itself leader, in any term. */
function checkOnlyLeader(lab: Lab): number {
  const leader = lab.checkOneLeader();
  assertThat(lab.leaders.length === 1, `${lab.leaders.length} servers consider themselves leader`);
  return leader;
}
