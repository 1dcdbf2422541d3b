/** Combines the servers of a process into the one `CommandPort` behind its Redis front end. */

import type { CommandPort, ProcessAdmin, RunningScript } from '../redis/commandPort.js';
import { runRepairRequest } from '../sharding/admin/repairRequests.js';
import type { ShardsAdmin } from '../sharding/admin/shardsAdmin.js';
import { checkShards, type ShardsCheckOptions } from '../sharding/admin/shardsCheck.js';
import { isGroupLost } from '../sharding/shards/shardConfiguration.js';
import type { GroupServer } from './group/groupServer.js';
import type { KvReport } from './group/serverReport.js';
import type { ProcessGroups, ServiceFrontEnd } from './groupService.js';
import { GroupsMemory, type RemoteMemory } from './groupsMemoryLimit.js';
import type { ProcessBackups } from './processBackups.js';

export interface ProcessPortOptions {
  /** The hosted groups, starting with the process's first one. */
  readonly groups: readonly GroupServer[];
  /** The hosted groups that receive commands: those whose identity matches the plan. */
  readonly routed: readonly GroupServer[];
  /** The connections to all groups, hosted or remote. */
  readonly access: ShardsCheckOptions;
  readonly watch: ProcessGroups['watch'];
  readonly executeOnce: ProcessGroups['executeOnce'];
  readonly slowLog: CommandPort['slowLog'];
  readonly shardsAdmin: ShardsAdmin;
  readonly backups: ProcessBackups;
  readonly remoteMemory: RemoteMemory;
  readonly frontEnd: ServiceFrontEnd;
}

export function processPort(options: ProcessPortOptions): CommandPort {
  const { groups, routed, access, remoteMemory, watch, executeOnce } = options;
  const { connectionTo, clock } = access;
  const memory = new GroupsMemory(groups, () => remoteMemory.fullServers);
  const processInfo: ProcessGroups['processInfo'] = {
    memory,
    slowLog: options.slowLog,
    status: () => infoFieldsOf(groups, memory),
    wallMs: () => groups[0]!.actor.wallMs(),
    workMs: () => groups.reduce((sum, { actor }) => sum + actor.workMs, 0),
    sendOverdueHeartbeats: () => groups.forEach(({ actor }) => actor.breathe()),
    runningScripts: () => runningScriptsOf(groups),
    admin: createProcessAdmin(options),
  };
  const isLost = (name: string): boolean => isGroupLost(access.plan(), name);
  return options.frontEnd.createPort({
    hosted: routed,
    connectionTo,
    isLost,
    watch,
    executeOnce,
    processInfo,
    clock,
  });
}

const noScripts: readonly RunningScript[] = [];

/** Every request calls this, so it allocates nothing while no script is running. */
function runningScriptsOf(groups: readonly GroupServer[]): readonly RunningScript[] {
  let scripts = noScripts;
  for (const group of groups) {
    const script = group.runningScript();
    if (script !== undefined) scripts = scripts.concat(script);
  }
  return scripts;
}

/** Returns the INFO fields: the first group's status, a line for each other group, key totals. */
function infoFieldsOf(groups: readonly GroupServer[], memory: GroupsMemory) {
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

function combinedReportOf(groups: readonly GroupServer[]): KvReport {
  const reports = groups.map((group) => [group.name, group.report()] as const);
  return { ...groups[0]!.report(), groups: Object.fromEntries(reports) };
}
