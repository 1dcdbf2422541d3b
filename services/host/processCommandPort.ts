/** Combines the servers of a process into the one `CommandPort` behind its Redis front end. */

import { runRepairRequest } from '../sharding/admin/repairRequests.js';
import type { ShardsAdmin } from '../sharding/admin/shardsAdmin.js';
import { checkShards, type ShardsCheckOptions } from '../sharding/admin/shardsCheck.js';
import { isGroupLost } from '../sharding/shards/shardConfiguration.js';
import { errorReply } from './protocol/reply.js';
import type { CommandPort, ProcessAdmin, RunningScript } from './redis/commandPort.js';
import { GroupsPort, type GroupsPortOptions } from '../kv/routing/groupsPort.js';
import type { GroupAccess } from './connections/hostedGroup.js';
import { outcomeWithReply } from '../kv/routing/slotRouter.js';
import { encodeRedirect, slotsOf } from '../kv/store/slots.js';
import type { KvGroupServer } from './group/groupServer.js';
import { GroupsMemory, type RemoteMemory } from './groupsMemoryLimit.js';
import type { ProcessBackups } from './processBackups.js';
import type { KvReport } from './group/serverReport.js';

export interface ProcessPortOptions {
  /** The hosted groups, starting with the process's first one. */
  readonly groups: readonly KvGroupServer[];
  /** The hosted groups that receive commands: those whose identity matches the plan. */
  readonly routed: readonly KvGroupServer[];
  /** The connections to all groups, hosted or remote. */
  readonly access: ShardsCheckOptions;
  readonly watch?: GroupsPortOptions['watch'];
  readonly executeOnce?: GroupsPortOptions['executeOnce'];
  readonly slowLog: CommandPort['slowLog'];
  readonly shardsAdmin: ShardsAdmin;
  readonly backups: ProcessBackups;
  readonly remoteMemory: RemoteMemory;
  /** If set, the port serves only administration, and data commands get this error. */
  readonly rejection?: string | undefined;
}

export function processPort(options: ProcessPortOptions): CommandPort {
  const { groups, routed, access, remoteMemory, watch, executeOnce } = options;
  const { connectionTo, clock } = access;
  const memory = new GroupsMemory(groups, () => remoteMemory.fullServers);
  const processInfo: GroupsPortOptions['processInfo'] = {
    memory,
    slowLog: options.slowLog,
    status: () => infoFieldsOf(groups, memory),
    wallMs: () => groups[0]!.actor.wallMs(),
    sendOverdueHeartbeats: () => groups.forEach(({ actor }) => actor.breathe()),
    runningScripts: () => runningScriptsOf(groups),
    admin: createProcessAdmin(options),
  };
  if (options.rejection !== undefined) {
    const outcome = outcomeWithReply(errorReply(`ERR ${options.rejection}`));
    const reject: CommandPort['execute'] = (_, done) => clock.defer(() => done(outcome));
    return { ...processInfo, execute: reject, query: reject };
  }
  const remote = (name: string) =>
    redirectingIfLost(connectionTo(name), () => isGroupLost(access.plan(), name));
  return new GroupsPort({ hosted: routed, remote, watch, executeOnce, processInfo, clock });
}

const noScripts: readonly RunningScript[] = [];

/** Every request calls this, so it allocates nothing while no script is running. */
function runningScriptsOf(groups: readonly KvGroupServer[]): readonly RunningScript[] {
  let scripts = noScripts;
  for (const group of groups) {
    const script = group.runningScript();
    if (script !== undefined) scripts = scripts.concat(script);
  }
  return scripts;
}

/**
 * Wraps a group so that queries are redirected once the group is declared lost. Backpressure can
 * delay a query long after it was routed, and it would otherwise wait for a timeout.
 */
function redirectingIfLost(group: GroupAccess, isLost: () => boolean): GroupAccess {
  return {
    execute: (command, done) => group.execute(command, done),
    query: (query, done, whenWritable = (run) => run()) =>
      whenWritable(() => {
        const slots = isLost() ? slotsOf(query) : 'all';
        if (slots === 'all' || slots.length === 0) group.query(query, done);
        else done(outcomeWithReply(encodeRedirect('moved', slots[0]!, '')));
      }),
  };
}

/** Returns the INFO fields: the first group's status, a line for each other group, key totals. */
function infoFieldsOf(groups: readonly KvGroupServer[], memory: GroupsMemory) {
  const [first, ...otherGroups] = groups.map((group) => group.statusLines());
  const counts = groups.map((group) => group.counts());
  const lines = otherGroups.map((status, index) => {
    const fieldNames = ['role', 'term', 'leader', 'commit_index', 'applied_index', 'keys'];
    const text = fieldNames.map((name) => `${name}=${status[name]}`).join(',');
    return [`group_${groups[index + 1]!.name}`, text];
  });
  return {
    ...first,
    full_servers: memory.fullServers.join(','),
    keys: counts.reduce((sum, { keys }) => sum + keys, 0),
    expires: counts.reduce((sum, { expires }) => sum + expires, 0),
    ...Object.fromEntries(lines),
  };
}

function createProcessAdmin(options: ProcessPortOptions): ProcessAdmin {
  const { groups, shardsAdmin, access, backups } = options;
  // Look up the first group each time, because permanently stopped groups leave `groups`.
  const first = () => groups[0]!;
  return {
    transfer: (to) => first().admin.transfer(to),
    members: () => first().admin.members(),
    changeMembers: (change, done) => first().admin.changeMembers(change, done),
    get servers() {
      return new Map(groups.map((group) => [group.name, group.admin]));
    },
    snapshot: () =>
      groups.map(({ admin }) => admin.snapshot()).find((error) => error !== undefined),
    report: () => (groups.length === 1 ? first().report() : combinedReportOf(groups)),
    finalize: () => groups.forEach(({ actor }) => actor.featureLevels.finalize()),
    ...shardsAdmin.commands,
    backup: (client, offset, done) => backups.read(client, offset, done),
    check: (done) => checkShards(access, (report) => done(undefined, report)),
    plan: (text, done) =>
      runRepairRequest(access, text, done, () => shardsAdmin.commands.plan(text, done)),
  };
}

function combinedReportOf(groups: readonly KvGroupServer[]): KvReport {
  const reports = groups.map((group) => [group.name, group.report()] as const);
  return { ...groups[0]!.report(), groups: Object.fromEntries(reports) };
}
