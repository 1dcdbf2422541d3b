/** Restoring one member from an old backup must not overwrite another's committed entries. */
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { fromReducer } from '../applying/fromReducer.js';
import { bootstrapServer, createServer, type Server } from '../server.js';
import { directoryStore } from '../store/nodeDirectoryStore.js';
import { systemClock } from '../time/clock.js';
import { memoryNetwork } from '../transport/memoryTransport.js';

const root = mkdtempSync(join(tmpdir(), 'raftchart-committed-'));
afterAll(() => rmSync(root, { recursive: true }));

const servers = { s1: 's1', s2: 's2', s3: 's3' };
const folder = (id: string): string => join(root, id);
const network = memoryNetwork({ defer: (run) => systemClock().defer(run) });
const counter = fromReducer({
  initial: 0,
  apply: (total, add: number) => ({ state: total + add, result: total + add }),
});

async function start(id: string): Promise<Server<number, number, void, number>> {
  const identity = { id, cluster: 'main', servers, store: directoryStore(folder(id)) };
  const server = createServer({
    ...identity,
    stateMachine: counter,
    transport: network.transport(id),
  });
  await server.start();
  return server;
}

const longTimeout = { timeoutMs: 60_000 };

it('stops a server that would lose committed entries, and keeps its log', async () => {
  for (const id of Object.keys(servers))
    await bootstrapServer({ id, cluster: 'main', servers, store: directoryStore(folder(id)) });
  cpSync(folder('s2'), folder('copy'), { recursive: true });
  const [s1, s2] = await Promise.all(['s1', 's2'].map(start));
  for (let count = 1; count <= 50; count++) expect(await s1!.execute(1, longTimeout)).toBe(count);
  const { term } = s1!.status();
  await Promise.all([s1!.stop(), s2!.stop()]);

  rmSync(folder('s2'), { recursive: true });
  cpSync(folder('copy'), folder('s2'), { recursive: true });
  const [restored, newServer] = await Promise.all(['s2', 's3'].map(start));
  expect(await newServer!.execute(7, longTimeout)).toBe(7);
  // A server that lost its vote can elect a second leader in the same term, so force a new term.
  while (newServer!.status().term <= term) {
    const leader = [restored!, newServer!].find((server) => server.status().role === 'leader');
    await leader?.transferLeadership().catch(() => {});
    await newServer!.execute(0, longTimeout); // waits for a leader
  }
  await newServer!.execute(1, longTimeout);

  const restarted = await start('s1');
  const failure = await new Promise<Error>((resolve) => {
    restarted.events$.subscribe((event) => event.type === 'failed' && resolve(event.error));
  });
  expect(failure).toMatchObject({ code: 'RAFT_COMMITTED_LOST' });
  expect(failure.message).toMatch(
    /has lost committed entries: .* Server s1 stopped, and keeps its/,
  );
  await Promise.all([restarted.stop(), restored!.stop(), newServer!.stop()]);

  const store = directoryStore(folder('s1'));
  const commands = await new Promise<number>((resolve) => {
    store.open((_error, { entries }) =>
      resolve(entries.filter(({ kind }) => kind === 'command').length),
    );
  });
  expect(commands).toBeGreaterThanOrEqual(50);
  await new Promise<void>((resolve) => store.close(resolve));
});
