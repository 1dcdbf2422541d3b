/**
 * XState on PostgreSQL, made by hand: the client locks a row, steps the machine, and stores the
 * state. A primary has two standbys, of which one must confirm each commit. That makes five round
 * trips. An optimistic client needs three: it reads without a lock, and updates the row only if its
 * version is unchanged.
 */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { chownSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { type AnyEventObject, type AnyStateMachine, fromPromise } from 'xstate';
import { freePorts } from '../../../cli/freePorts.js';
import type { ManagedProcess } from '../../../cli/managedProcess.js';
import { makeBenchFolder, spawnLogged } from '../../harness/processes.js';
import { createWorkflow, increment, initialStateOf, nextStateOf, turnstile } from '../charts.js';
import { delayedPorts, findRival, requireRival, type System, untilSuccess } from './system.js';

export interface PostgresOptions {
  readonly updates: 'locking' | 'optimistic';
  /** The delay of every connection in each direction. */
  readonly delayMs?: number;
}

const statements = {
  lock: 'select state from actors where key = $1 for update',
  insert: 'insert into actors values ($1, $2)',
  update: 'update actors set state = $2 where key = $1',
  read: 'select state, version from actors where key = $1',
  insertIfAbsent: 'insert into actors values ($1, $2) on conflict do nothing',
  swap: 'update actors set state = $2, version = version + 1 where key = $1 and version = $3',
};

export function programPath(name: string): string {
  const folder =
    process.env['POSTGRES_BIN'] ?? String(spawnSync('pg_config', ['--bindir']).stdout).trim();
  return join(folder, name);
}

export function hasPostgres(): boolean {
  return findRival('pg') !== undefined && existsSync(programPath('initdb'));
}

/** PostgreSQL refuses to run as root. Returns the prefix that runs a command as its own user. */
export function handOver(folder: string): string[] {
  if (process.getuid!() !== 0) return [];
  const [uid, gid] = ['-u', '-g'].map((flag) => Number(execFileSync('id', [flag, 'postgres'])));
  chownSync(folder, uid!, gid!);
  return ['setpriv', `--reuid=${uid}`, `--regid=${gid}`, '--clear-groups'];
}

export async function startPostgres({ updates, delayMs }: PostgresOptions): Promise<System> {
  const [folder, ports] = [makeBenchFolder(), await freePorts(3)];
  const prefix = handOver(folder);
  const commandFor = (name: string, n: number): string[] => [
    ...prefix,
    programPath(name),
    '-D',
    join(folder, `p${n}`),
  ];
  const runTool = ([program, ...args]: readonly string[]) =>
    execFileSync(program!, args, { cwd: folder });
  const serve = (n: number): ManagedProcess => {
    const address = ['-h', '127.0.0.1', '-p', String(ports[n]), '-k', ''];
    const quorum = ['-c', 'synchronous_standby_names=ANY 1 (*)'];
    return spawnLogged(
      [...commandFor('postgres', n), ...address, ...quorum],
      join(folder, `${n}.log`),
    );
  };
  runTool([...commandFor('initdb', 0), '-U', 'bench', '-A', 'trust', '-E', 'UTF8']);
  const processes = [serve(0)];
  // The client and the standbys all connect to this port.
  const [port] = await delayedPorts([ports[0]!], delayMs);
  const connectionString = `postgres://bench@127.0.0.1:${port}/postgres`;
  // The connections stay open during the rounds of the other systems.
  const pool = new (requireRival('pg').Pool)({ connectionString, max: 16, idleTimeoutMillis: 0 });
  pool.on('error', () => {});
  const select = async (text: string, values?: readonly unknown[]): Promise<any> =>
    Object.values((await pool.query(text, values)).rows[0])[0];
  for (const name of ['fsync', 'synchronous_commit'])
    assert.equal(await untilSuccess(processes, () => select(`show ${name}`)), 'on');
  for (const n of [1, 2]) {
    runTool([...commandFor('pg_basebackup', n), '-d', connectionString, '-R', '-c', 'fast']);
    processes.push(serve(n));
  }
  const standbys = "select count(*)::int from pg_stat_replication where sync_state = 'quorum'";
  await untilSuccess(processes, async () => assert.equal(await select(standbys), 2));
  await pool.query(
    'create table actors (key text primary key, state jsonb not null, version int default 0)',
  );

  const execute = (database: any, name: keyof typeof statements, values: readonly unknown[]) =>
    database.query({ name, text: statements[name], values });
  const applyWithLock = async (chart: AnyStateMachine, key: string, event: AnyEventObject) => {
    const database = await pool.connect();
    await database.query('begin');
    const [row] = (await execute(database, 'lock', [key])).rows;
    const state = nextStateOf(chart, row?.state, event);
    await execute(database, row === undefined ? 'insert' : 'update', [key, state]);
    await database.query('commit');
    database.release();
    return state;
  };
  const applyOptimistically: typeof applyWithLock = async (chart, key, event) => {
    for (;;) {
      const [row] = (await execute(pool, 'read', [key])).rows;
      const state = nextStateOf(chart, row?.state, event);
      const { rowCount } = await (row === undefined
        ? execute(pool, 'insertIfAbsent', [key, state])
        : execute(pool, 'swap', [key, state, row.version]));
      if (rowCount === 1) return state;
    }
  };
  const apply = updates === 'locking' ? applyWithLock : applyOptimistically;
  const workflow = createWorkflow(fromPromise<number, number>(({ input }) => increment(input)));
  return {
    processes,
    send: async (key, event) => (await apply(turnstile, key, event)).context,
    read: (key) => select("select state->'context' from actors where key = $1", [key]),
    async runWorkflow(key) {
      let state = initialStateOf(workflow);
      await execute(pool, 'insert', [key, state]);
      while (state.value !== 'end') {
        const output = await increment(state.context.count);
        state = await apply(workflow, key, { type: `xstate.done.actor.${state.value}`, output });
      }
      return state.context.count;
    },
    countFinishedWorkflows: () =>
      select("select count(*)::int from actors where state->>'value' = 'end'"),
    // Unlike SIGKILL, this signal also ends the children and releases the shared memory.
    kill: () => Promise.all(processes.map((child) => child.kill('SIGQUIT'))),
  };
}
