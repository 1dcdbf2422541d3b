import { describe, expect, it } from 'vitest';
import {
  clusterPlan,
  planWithoutServers,
  raftAddresses,
  replacementLines,
} from './localClusterLayout.js';

describe('the cluster of start', () => {
  const plan = clusterPlan({ cluster: 'main', data: 'data', port: 7001, servers: 3 });

  it('has servers s1 to s3, each on the next port and in a folder of its own', () => {
    expect(plan.servers).toEqual([
      { id: 's1', redisPort: 7001, raftPort: 7101, folder: 'data/s1' },
      { id: 's2', redisPort: 7002, raftPort: 7102, folder: 'data/s2' },
      { id: 's3', redisPort: 7003, raftPort: 7103, folder: 'data/s3' },
    ]);
  });

  it('listens on loopback only', () => {
    expect(raftAddresses(plan)).toEqual({
      s1: '127.0.0.1:7101',
      s2: '127.0.0.1:7102',
      s3: '127.0.0.1:7103',
    });
  });

  it('continues without a server that lost its data, and explains how to replace it', () => {
    expect(replacementLines(plan)).toEqual([]);
    const reducedPlan = planWithoutServers(plan, plan.servers.slice(1, 2));
    expect(reducedPlan.servers.map(({ id }) => id)).toEqual(['s1', 's3']);
    expect(raftAddresses(reducedPlan)).toEqual(raftAddresses(plan));
    expect(replacementLines({ ...reducedPlan, retired: ['s4'] })).toEqual([
      's2 has no data in data, and is not started. If it is lost, replace it:',
      '  raftchart serve --join 127.0.0.1:7101 --id s5 --data data/s5 --listen 127.0.0.1:7102 ' +
        '--redis 127.0.0.1:7002',
      '  raftchart member replace s2 s5=127.0.0.1:7102 --connect 127.0.0.1:7001',
    ]);
  });

  it('gives a replacement the settings of the others, and quotes its folder', () => {
    const reducedPlan = { ...planWithoutServers(plan, plan.servers.slice(2)), folder: 'my data' };
    const lines = replacementLines(reducedPlan, { password: 'secret', redisCluster: true });
    expect(lines[1]).toMatch(/ --data 'my data\/s4' .* --redis-cluster$/u);
    expect(lines[3]).toBe('These commands need RAFTCHART_PASSWORD.');
  });
});
