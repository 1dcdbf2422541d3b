/** Log compaction, and servers that need a snapshot to catch up (rows R22 to R28). */
import type { Lab } from './lab/lab.js';
import { assertThat } from './lab/scenarioFailed.js';
import type { Scenario } from './scenario.js';

/** A server takes a snapshot when the index of its next command is a multiple of this. */
const snapshotEvery = 10;
const raftStateBytesMax = 2_000;

/** No trailing entries are kept after a snapshot. */
const snapshotSettings = {
  servers: 3,
  snapshotEvery,
  settings: { trailingEntriesMax: 0 },
} as const;

type VictimFault = 'none' | 'cut' | 'crash';

/** The log stays short. */
export const snapshotBasic = snapshotScenario('R22', 'SnapshotBasic', 'none');
/** A server that was disconnected receives a snapshot. */
export const snapshotInstall = snapshotScenario('R23', 'SnapshotInstall', 'cut');
export const snapshotInstallUnreliable = snapshotScenario(
  'R24',
  'SnapshotInstallUnreliable',
  'cut',
  true,
);
/** A server that was down receives a snapshot. */
export const snapshotInstallCrash = snapshotScenario('R25', 'SnapshotInstallCrash', 'crash');
export const snapshotInstallUnCrash = snapshotScenario(
  'R26',
  'SnapshotInstallUnCrash',
  'crash',
  true,
);

/** Nothing is lost when all servers crash. */
export const snapshotAllCrash: Scenario = {
  ...snapshotSettings,
  row: 'R27',
  name: 'SnapshotAllCrash',
  run(lab) {
    agreeOnRandomCommand(lab, 3);
    for (let i = 0; i < 5; i++) {
      const count = randomCommandCount(lab);
      for (let j = 0; j < count; j++) agreeOnRandomCommand(lab, 3);
      const before = agreeOnRandomCommand(lab, 3);
      lab.crash(...lab.numbers);
      lab.restart(...lab.numbers);
      const after = agreeOnRandomCommand(lab, 3);
      assertThat(after >= before + 1, `index ${after} was assigned after ${before}`);
    }
  },
};

/** A snapshot survives when later entries are persisted after a restart. */
export const snapshotInit: Scenario = {
  ...snapshotSettings,
  row: 'R28',
  name: 'SnapshotInit',
  run(lab) {
    for (let i = 0; i < 1 + snapshotEvery + 1; i++) agreeOnRandomCommand(lab, 3);
    for (let restarts = 0; restarts < 2; restarts++) {
      lab.crash(...lab.numbers);
      lab.restart(...lab.numbers);
      agreeOnRandomCommand(lab, 3);
    }
  },
};

function snapshotScenario(
  row: string,
  name: string,
  fault: VictimFault,
  unreliable = false,
): Scenario {
  const run = (lab: Lab) => {
    agreeOnRandomCommand(lab, 3);
    let leader = lab.checkOneLeader();
    for (let i = 0; i < 30; i++) {
      runIteration(lab, leader, i, fault);
      if (fault !== 'none') leader = lab.checkOneLeader();
    }
    assertThat(lab.applied.snapshots > 0, 'no snapshot was taken');
  };
  return { ...snapshotSettings, row, name, unreliable, run };
}

/** In every third iteration the leader is the victim, and a follower gets the commands. */
function runIteration(lab: Lab, leader: number, i: number, fault: VictimFault): void {
  const isLeaderVictim = i % 3 === 1;
  const other = lab.after(leader);
  const victim = isLeaderVictim ? leader : other;
  const sender = isLeaderVictim ? other : leader;
  if (fault === 'cut') lab.disconnect(victim);
  if (fault === 'crash') lab.crash(victim);
  if (fault !== 'none') agreeOnRandomCommand(lab, 2);
  const count = randomCommandCount(lab);
  for (let j = 0; j < count; j++) lab.start(sender, lab.draw(2 ** 31));
  agreeOnRandomCommand(lab, fault === 'none' ? 3 : 2);
  lab.checkRaftState(raftStateBytesMax - 1);
  if (fault === 'none') return;
  lab.restart(victim);
  agreeOnRandomCommand(lab, 3);
}

function agreeOnRandomCommand(lab: Lab, servers: number): number {
  return lab.agreeOn(lab.draw(2 ** 31), servers, true);
}

function randomCommandCount(lab: Lab): number {
  return snapshotEvery / 2 + lab.draw(snapshotEvery);
}
