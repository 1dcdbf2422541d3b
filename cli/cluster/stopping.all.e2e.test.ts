import { connect } from 'node:net';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { eventually } from '../../testSupport/eventually.js';
import { TempWorkspace } from '../testSupport/commandRun.fixture.js';
import { ServeCluster, type ServeClusterMember } from '../testSupport/serveCluster.fixture.js';

let workspace: TempWorkspace;
let cluster: ServeCluster;

beforeEach(() => {
  workspace = new TempWorkspace();
});

afterEach(async () => {
  cluster.closeClients();
  await workspace.remove();
});

/** Appends tags to one key through one server, sequentially, until it is stopped. */
class Writer {
  readonly acknowledged: string[] = [];
  readonly ended: Promise<void>;
  isStopped = false;

  constructor(server: ServeClusterMember) {
    this.ended = this.#write(server);
  }

  async #write(server: ServeClusterMember): Promise<void> {
    let client = cluster.client(server);
    for (let number = 0; !this.isStopped; number++) {
      const tag = `${server.id}.${number};`;
      try {
        await client.append('tags', tag);
      } catch {
        // A tag with unknown outcome is not resent; the next tag uses a new connection.
        client = cluster.client(server);
        continue;
      }
      this.acknowledged.push(tag);
    }
  }
}

describe('a server that gets SIGTERM', () => {
  it('transfers leadership first, loses no acknowledged write, and exits with 0', async () => {
    cluster = await ServeCluster.create(workspace, 3);
    for (const server of cluster.servers) {
      cluster.serve(server, '--drain-ms=60000');
    }
    const leader = await cluster.leader();
    const others = cluster.servers.filter((server) => server !== leader);
    const writers = cluster.servers.map((server) => new Writer(server));
    const [leaderWriter, ...followerWriters] = [
      writers[cluster.servers.indexOf(leader)]!,
      ...others.map((server) => writers[cluster.servers.indexOf(server)]!),
    ];
    await eventually(() =>
      expect(writers.every(({ acknowledged }) => acknowledged.length > 20)).toBe(true),
    );

    leader.run!.signal('SIGTERM');
    // npm forwards a signal that its children already received from the terminal.
    leader.run!.signal('SIGINT');
    expect(await leader.run!.ended).toBe(0);
    leaderWriter.isStopped = true;
    await leaderWriter.ended;
    const before = followerWriters.map(({ acknowledged }) => acknowledged.length);
    await eventually(() => {
      expect(
        followerWriters.every(({ acknowledged }, i) => acknowledged.length > before[i]! + 20),
      ).toBe(true);
    });
    for (const writer of writers) writer.isStopped = true;
    await Promise.all(writers.map(({ ended }) => ended));

    const value = (await cluster.client(others[0]!).get('tags')) ?? '';
    const tags = new Set(value.match(/[^;]+;/gu));
    const acknowledgedTags = writers.flatMap(({ acknowledged }) => acknowledged);
    expect(acknowledgedTags.filter((tag) => !tags.has(tag))).toEqual([]);
    expect(leader.run!.stderr).toContain('hands leadership over to');
  });

  it('exits in time without a majority, even while a client waits for a reply', async () => {
    cluster = await ServeCluster.create(workspace, 2);
    const [first, second] = cluster.servers;
    for (const server of cluster.servers) cluster.serve(server, '--drain-ms=500');
    const leader = await cluster.leader();
    const follower = leader === first ? second! : first!;
    follower.run!.signal('SIGKILL');
    await follower.run!.ended;
    const waiting = cluster.client(leader);
    const outcome = waiting.set('key', 'value').then(
      () => 'done',
      () => 'not known to be done',
    );
    await eventually(() => expect(waiting.status).toBe('ready'));
    leader.run!.signal('SIGTERM');
    expect(await leader.run!.ended).toBe(0);
    expect(await outcome).toBe('not known to be done');
  });

  it('exits immediately on a later second signal, and warns about requests in flight', async () => {
    cluster = await ServeCluster.create(workspace, 2);
    const [server] = cluster.servers;
    // A lone server has no leader, so the request stays pending.
    const run = cluster.serve(server!, '--drain-ms=60000');
    await run.printed(/up; Ctrl-C stops it/u);
    const socket = connect(server!.redisPort, '127.0.0.1');
    socket.on('error', () => {});
    socket.write('GET key\r\n');
    await eventually(async () => {
      const clients = (await cluster.client(server!).client('LIST')) as string;
      expect(clients).toContain('cmd=get');
    });
    cluster.closeClients();
    let hasEnded = false;
    const ended = run.ended.finally(() => (hasEnded = true));
    await eventually(() => {
      run.signal('SIGTERM');
      expect(hasEnded).toBe(true);
    });
    socket.destroy();
    expect(await ended).toBe(1);
    expect(run.stderr).toContain('exiting immediately');
  });
});
