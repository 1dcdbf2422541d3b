import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import Fastify from 'fastify';
import { afterEach, describe, expect, it, onTestFinished } from 'vitest';
import { createMachine } from 'xstate';
import { type Cluster, createCluster } from '../../../../actors/cluster.js';
import { eventually } from '../../../../testSupport/eventually.js';
import { slow } from '../../../../testSupport/sampling.js';
import { replicate } from '../../../replicated/replicate.js';
import { sharded } from '../../sharding/shards/sharded.js';
import { ShardedClient } from '../../sharding/shards/shardedClient.js';
import { logEvents } from './nodeLogging.js';
import { createMonitoringHandler } from './nodeMonitoringHandler.js';

const explode = () => {
  throw new Error('exploded');
};
const machines = replicate({
  fuse: createMachine({ after: { 1: { guard: explode, actions: [] } } }),
});
const groups = new Map<string, Cluster<any, any, any, any>>();

afterEach(async () => {
  for (const cluster of groups.values()) await cluster.stop();
  groups.clear();
});

async function startGroup(group: string) {
  const neighbours = {
    execute: (to: string, command: unknown) => groups.get(to)!.execute(command),
  };
  const stateMachine = sharded(machines, { group, isFirst: group === 'west', neighbours });
  const settings = {
    electionTimeoutMinMs: 40,
    electionTimeoutMaxMs: 80,
    heartbeatMs: 10,
    retryMinMs: 4,
    retryMaxMs: 24,
  };
  groups.set(group, await createCluster({ servers: 1, stateMachine, settings }));
  return groups.get(group)!;
}

async function listen(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

describe('the monitoring of an app', () => {
  it('serves its paths through node:http, Fastify and fetch', slow, async () => {
    const handler = createMonitoringHandler(await startGroup('west'), { prefix: '/raft' });
    const url = await listen((request, response) =>
      handler.node(request, response, () => response.writeHead(418).end()),
    );
    const statusOf = async (path: string, method = 'GET') =>
      (await fetch(url + path, { method })).status;
    await eventually(async () => expect(await statusOf('/raft/ready')).toBe(200));
    expect(await statusOf('/raft/metrics', 'HEAD')).toBe(200);
    expect(await statusOf('/raft/live', 'POST')).toBe(405);
    expect(await statusOf('/raft/ready?group=east')).toBe(404);
    expect(await statusOf('/live')).toBe(418);
    const app = Fastify().register(handler.fastify, { prefix: '/app' });
    expect((await app.inject('/app/raft/live')).body).toBe('server s1 of memory is live\n');
    handler.drain();
    const response = await handler.fetch(new Request('http://app/raft/ready'));
    expect([response.status, await response.text()]).toEqual([
      503,
      'server s1 of memory is draining\n',
    ]);
    handler.close();
    expect(await statusOf('/raft/live')).toBe(503);
  });

  it('reports moves and failed instances of sharded actors', slow, async () => {
    const clusters = await Promise.all(['west', 'east'].map(startGroup));
    expect(() => createMonitoringHandler(clusters)).toThrow('two servers are s1 of memory');
    const { metrics } = createMonitoringHandler(groups);
    const records: object[] = [];
    logEvents(groups, {
      format: 'json',
      level: 'error',
      write: (line) => records.push(JSON.parse(line)),
    });
    const client = new ShardedClient({ groups: Object.fromEntries(groups), machine: machines });
    await client.move({ first: 0, last: 255, to: 'east' });
    await machines.actor(client, 'fuse', 'a').start();
    const expected = [
      'raftchart_moves_total{server="s1",group="west",outcome="committed"} 1',
      'raftchart_shards{server="s1",group="east"} 256',
      'raftchart_failed_instances{server="s1",group="east"} 1',
      'raftchart_instance_failures_total{server="s1",group="east"} 1',
    ];
    await eventually(async () =>
      expect((await metrics()).split('\n')).toEqual(expect.arrayContaining(expected)),
    );
    expect(records).toMatchObject([
      { group: 'east', message: expect.stringMatching(/^instance a of fuse failed: .*exploded/su) },
    ]);
  });

  it('rejects what is not a server, and a prefix that is not a path', () => {
    expect(() => createMonitoringHandler({ status() {} })).toThrow('expected the result of');
    expect(() => createMonitoringHandler([], { prefix: 'raft/' })).toThrow('is not a path');
  });
});
