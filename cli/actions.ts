/**
 * The implementations of the commands, which are injected into the command-line parser. Each is
 * loaded lazily, so that a server does not load the simulator, for example.
 */

export const actions = {
  start: lazy(async () => (await import('./cluster/start/startCluster.js')).startCluster),
  init: lazy(async () => (await import('./cluster/serve/init.js')).init),
  serve: lazy(async () => (await import('./cluster/serve/serve.js')).serve),
  dev: lazy(async () => (await import('./machines/dev.js')).dev),
  runWorker: lazy(async () => (await import('./worker/worker.js')).runWorker),
  runDevModule: lazy(async () => (await import('./machines/devProcess.js')).runDevModule),
  listMembers: lazy(async () => (await import('./cluster/members/member.js')).listMembers),
  changeMembers: lazy(async () => (await import('./cluster/members/member.js')).changeMembers),
  showShards: lazy(async () => (await import('./cluster/shards/shards.js')).showShards),
  changeShards: lazy(async () => (await import('./cluster/shards/shards.js')).changeShards),
  repairShards: lazy(async () => (await import('./cluster/shards/repair.js')).repairShards),
  recover: lazy(async () => (await import('./cluster/members/recover.js')).recover),
  skip: lazy(async () => (await import('./cluster/members/skip.js')).skip),
  status: lazy(async () => (await import('./cluster/admin/status.js')).showStatus),
  transfer: lazy(async () => (await import('./cluster/admin/transfer.js')).transferLeadership),
  snapshot: lazy(async () => (await import('./cluster/admin/snapshot.js')).takeSnapshots),
  finalize: lazy(async () => (await import('./cluster/admin/finalize.js')).finalizeUpgrade),
  backup: lazy(async () => (await import('./cluster/backup/backup.js')).backUp),
  restore: lazy(async () => (await import('./cluster/backup/restore.js')).restore),
  importKeys: lazy(async () => (await import('./cluster/backup/importKeys.js')).importKeys),
  exportKeys: lazy(async () => (await import('./cluster/backup/exportKeys.js')).exportKeys),
  get: lazy(async () => (await import('./cluster/admin/keyCommands.js')).getKey),
  set: lazy(async () => (await import('./cluster/admin/keyCommands.js')).setKey),
  listActors: lazy(async () => (await import('./actors/showActors.js')).listActors),
  showActor: lazy(async () => (await import('./actors/showActors.js')).showActor),
  showActorHistory: lazy(async () => (await import('./actors/showActors.js')).showActorHistory),
  checkActors: lazy(async () => (await import('./actors/checkActors.js')).checkActors),
  startActor: lazy(async () => (await import('./actors/repairActors.js')).startActor),
  eraseActors: lazy(async () => (await import('./actors/repairActors.js')).eraseActors),
  repairActors: lazy(async () => (await import('./actors/repairActors.js')).repairActors),
  playground: lazy(async () => (await import('./simulator/playground.js')).playground),
  simulate: lazy(async () => (await import('./simulator/simulate.js')).simulate),
  replay: lazy(async () => (await import('./simulator/replay.js')).replay),
  merge: lazy(async () => (await import('./simulator/merge.js')).merge),
  check: lazy(async () => (await import('./simulator/check.js')).check),
  explore: lazy(async () => (await import('./simulator/explore.js')).explore),
  runJob: lazy(async () => (await import('./mapReduce/mapReduce.js')).runJob),
  showJobs: lazy(async () => (await import('./mapReduce/mapReduceJobs.js')).mapReduceStatus),
  cancelJob: lazy(async () => (await import('./mapReduce/mapReduceJobs.js')).mapReduceCancel),
  serveJobs: lazy(async () => (await import('./mapReduce/mapReduceServe.js')).mapReduceServe),
  runWorkers: lazy(async () => (await import('./mapReduce/mapReduceWorker.js')).mapReduceWorker),
  runFilter: lazy(async () => (await import('./mapReduce/mapReduceStream.js')).mapReduceStream),
  diagram: lazy(async () => (await import('./diagram/drawDiagrams.js')).drawDiagrams),
  lint: lazy(async () => (await import('./diagram/lint.js')).lint),
};

export type Actions = typeof actions;

/** Returns a function that loads a command, and passes its arguments on to that command. */
function lazy<Args extends unknown[]>(load: () => Promise<(...args: Args) => Promise<void>>) {
  return async (...args: Args): Promise<void> => (await load())(...args);
}
