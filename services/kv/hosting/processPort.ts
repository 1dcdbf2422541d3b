/** Combines the servers of a process into the one `CommandPort` behind its Redis front end. */
import type { Clock } from '../../../actors/time/clock.js';
import { GroupsPort } from '../groups/groupsPort.js';
import type { KvReport } from '../kvReport.js';
import type { CommandPort, ProcessAdmin } from '../redis/commandPort.js';
import { firstGroup } from './groupName.js';
import { GroupsMemory } from './groupsMemory.js';
import type { GroupServer } from './nodeGroupServer.js';
import { decodeEvent } from './planEvent.js';
import type { RemoteMemory } from './remoteMemory.js';
import type { GroupWay, ShardsOperator } from './shardsOperator.js';

export interface ProcessPortOptions {
  /** The hosted groups, starting with the process's first one. */
  readonly groups: readonly GroupServer[];
  /** Returns the connection to any group. */
  readonly to: (group: string) => GroupWay;
  /** Handles the cluster-wide admin commands. */
  readonly shards: ShardsOperator;
  /** The memory state of the groups that are not hosted here. */
  readonly elsewhere: RemoteMemory;
  readonly clock: Clock;
}

export function processPort(options: ProcessPortOptions): CommandPort {
  const { groups, to, shards, elsewhere, clock } = options;
  const memory = new GroupsMemory(groups, () => elsewhere.fullServers);
  const rest = {
    memory,
    status: () => statusOf(groups, memory),
    wallMs: () => groups[0]!.actor.wallMs(),
    breathe: () => groups.forEach(({ actor }) => actor.breathe()),
    operator: operatorOf(groups, shards),
  };
  return new GroupsPort({ hosted: groups, remote: to, rest, clock });
}

/** Fields for INFO: those of the first group, one line per other group, and total key counts. */
function statusOf(groups: readonly GroupServer[], memory: GroupsMemory) {
  const [first, ...others] = groups.map((group) => group.statusLines());
  const all = groups.map((group) => group.counts());
  const lines = others.map((status, at) => {
    const figures = ['role', 'term', 'leader', 'commit_index', 'applied_index', 'keys'];
    const text = figures.map((name) => `${name}=${status[name]}`).join(',');
    return [`group_${groups[at + 1]!.name}`, text];
  });
  return {
    ...first,
    full_servers: memory.fullServers.join(','),
    keys: all.reduce((sum, { keys }) => sum + keys, 0),
    expires: all.reduce((sum, { expires }) => sum + expires, 0),
    ...Object.fromEntries(lines),
  };
}

function operatorOf(groups: readonly GroupServer[], shards: ShardsOperator): ProcessAdmin {
  const first = groups[0]!;
  return {
    ...first.operator,
    servers: new Map(groups.map((group) => [group.name, group.operator])),
    snapshot: () => firstOf(groups.map(({ operator }) => operator.snapshot())),
    report: () => (groups.length === 1 ? first.report() : reportOf(groups)),
    shards: (done) => answerBy(shards.report(), done),
    plan(text, done) {
      const event = decodeEvent(text, firstGroup(first.name));
      if (typeof event === 'string') done(event);
      else answerBy(shards.change(event), done);
    },
  };
}

function answerBy(
  answer: Promise<object>,
  done: (refusal: string | undefined, answer?: object) => void,
): void {
  answer.then(
    (value) => done(undefined, value),
    (error: Error) => done(error.message),
  );
}

function reportOf(groups: readonly GroupServer[]): KvReport {
  const reports = groups.map((group) => [group.name, group.report()] as const);
  return { ...groups[0]!.report(), groups: Object.fromEntries(reports) };
}

const firstOf = (refusals: readonly (string | undefined)[]): string | undefined =>
  refusals.find((refusal) => refusal !== undefined);
