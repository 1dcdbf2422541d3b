/** The interface between the command-line parser and the implementations of the commands. */

import type { MembersChange } from '../actors/membersFormat.js';
import type { PlanRequest } from '../services/kv/hosting/planRequests.js';
import type { RepairRequest } from '../services/kv/hosting/repairRequests.js';
import type { BackupActions } from './cluster/backup/backupCommands.js';
import type { InitOptions } from './cluster/init.js';
import type { KeyOptions } from './cluster/keyCommands.js';
import type { MemberOptions } from './cluster/members/member.js';
import type { RecoverOptions } from './cluster/members/recover.js';
import type { ServeOptions } from './cluster/serve.js';
import type { ServersOptions } from './cluster/serverReports.js';
import type { RepairOptions } from './cluster/shards/repair.js';
import type { ShardsOptions } from './cluster/shards/shards.js';
import type { StartOptions } from './cluster/startCluster.js';
import type { StatusOptions } from './cluster/status.js';
import type { TransferOptions } from './cluster/transfer.js';
import type { DiagramOptions } from './diagram/diagram.js';
import type { MapReduceInvocation } from './mapReduce/mapReduceOptions.js';
import type { CheckOptions } from './simulator/check.js';
import type { ExploreOptions } from './simulator/explore.js';
import type { MergeOptions } from './simulator/merge.js';
import type { PlaygroundOptions } from './simulator/playground.js';
import type { ReplayOptions } from './simulator/replay.js';
import type { SimulateOptions } from './simulator/simulate.js';

/** The commands' implementations. They are injected, so that the parser loads without them. */
export interface Actions extends BackupActions {
  start(options: StartOptions): Promise<void>;
  init(options: InitOptions): Promise<void>;
  serve(options: ServeOptions): Promise<void>;
  listMembers(options: MemberOptions): Promise<void>;
  changeMembers(change: MembersChange, options: MemberOptions): Promise<void>;
  showShards(options: ShardsOptions): Promise<void>;
  changeShards(request: PlanRequest, options: ShardsOptions): Promise<void>;
  repairShards(request: RepairRequest | undefined, options: RepairOptions): Promise<void>;
  recover(options: RecoverOptions): Promise<void>;
  status(options: StatusOptions): Promise<void>;
  transfer(options: TransferOptions): Promise<void>;
  snapshot(options: ServersOptions): Promise<void>;
  get(key: string, options: KeyOptions): Promise<void>;
  set(key: string, value: string, options: KeyOptions): Promise<void>;
  playground(options: PlaygroundOptions): Promise<void>;
  simulate(options: SimulateOptions): Promise<void>;
  replay(file: string, options: ReplayOptions): Promise<void>;
  merge(files: readonly string[], options: MergeOptions): Promise<void>;
  check(file: string, options: CheckOptions): Promise<void>;
  explore(options: ExploreOptions): Promise<void>;
  mapreduce(command: MapReduceInvocation): Promise<void>;
  diagram(machine: string, options: DiagramOptions): Promise<void>;
}
