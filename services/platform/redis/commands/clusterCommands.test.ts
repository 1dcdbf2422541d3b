import { describe, expect, it } from 'vitest';
import { localPort } from '../../../kv/testSupport/commandPort.contract.js';
import { type FrontEndOptions, testFrontEnd } from '../../../kv/testSupport/testClient.fixture.js';
import { keySlot } from '../protocol/keySlot.js';
import { latin1Bytes } from '../protocol/latin1.js';
import { errorReply } from '../protocol/reply.js';
import type { SlotGroup, SlotMap } from '../slotMap.js';

const [first, second] = ['1'.repeat(40), '2'.repeat(40)];

/** Two groups. Each process leads one and follows in the other. */
const groups: readonly SlotGroup[] = [
  {
    name: 'main',
    isServed: true,
    slots: [
      { first: 0, last: 99 },
      { first: 8_000, last: 16_383 },
    ],
    processes: [
      { id: first, address: '10.0.0.1:7001' },
      { id: second, address: '[fe80::2]:7002' },
    ],
  },
  {
    name: 'main/2',
    isServed: true,
    slots: [{ first: 100, last: 7_999 }],
    processes: [
      { id: second, address: '[fe80::2]:7002' },
      { id: first, address: '10.0.0.1:7001' },
    ],
  },
];

/** A client of a clustered process or, without `slots`, of a standalone one. */
function client(slots?: Partial<SlotMap>, options?: FrontEndOptions) {
  const slotMap: SlotMap = {
    id: first,
    planNumber: 7,
    groups: (done) => done(groups),
    ownSlots: () => undefined,
    redirectFor: () => undefined,
    ...slots,
  };
  const port = slots === undefined ? localPort() : { ...localPort(), slots: slotMap };
  const testClient = testFrontEnd(port, options).connect();
  const send = (line: string) => testClient.send(...line.split(' ')).trimEnd();
  /** The values of a reply, without RESP's length headers. */
  const values = (line: string) =>
    send(line)
      .split('\r\n')
      .filter((part) => !/^[$*%]\d+$/u.test(part))
      .join(' ');
  return { testClient, send, values };
}

describe('CLUSTER', () => {
  it('marks a failed process, and leaves it out of SLOTS', () => {
    const processes = [groups[0]!.processes[0]!, { ...groups[0]!.processes[1]!, isFailed: true }];
    const { send, values } = client({ groups: (done) => done([{ ...groups[0]!, processes }]) });
    expect(values('CLUSTER SLOTS')).not.toContain(second);
    expect(send('CLUSTER NODES')).toContain(`:7002@0 slave,fail ${first} 0 0 7 disconnected`);
    expect(values('CLUSTER SHARDS')).toMatch(/health online .* health fail$/u);
  });

  it('gives the announced address for a cluster of one group', () => {
    const { values } = client(undefined, { announce: 'nat.example:16379' });
    expect(values('CLUSTER SLOTS')).toContain('nat.example :16379');
  });

  it('reports which process serves which slots', () => {
    const { values } = client({});
    const firstEndpoint = `10.0.0.1 :7001 ${first}`;
    const secondEndpoint = `fe80::2 :7002 ${second}`;
    expect(values('CLUSTER SLOTS')).toBe(
      `:0 :99 ${firstEndpoint} :100 :7999 ${secondEndpoint} :8000 :16383 ${firstEndpoint}`,
    );
    const node = (id: string, host: string, port: string, role: string) =>
      `id ${id} port ${port} ip ${host} endpoint ${host} role ${role} ` +
      'replication-offset :0 health online';
    expect(values('CLUSTER SHARDS')).toBe(
      [
        'slots :0 :99 :8000 :16383 nodes',
        node(first, '10.0.0.1', ':7001', 'master'),
        'slots :100 :7999 nodes',
        node(second, 'fe80::2', ':7002', 'master'),
      ].join(' '),
    );
    expect(values('CLUSTER NODES')).toBe(
      [
        `${first} 10.0.0.1:7001@0 myself,master - 0 0 7 connected 0-99 8000-16383`,
        `${second} fe80::2:7002@0 master - 0 0 7 connected 100-7999`,
      ].join('\n'),
    );
    expect(values('CLUSTER MYID')).toBe(first);
    expect(values('INFO cluster')).toBe('# Cluster cluster_enabled:1 cluster_serves_all_keys:1');
  });

  it('shows a process that leads no group as a replica', () => {
    const withOneLeader = groups.map((group) => ({ ...group, processes: groups[0]!.processes }));
    const { values } = client({ groups: (done) => done(withOneLeader) });
    const bothEndpoints = `10.0.0.1 :7001 ${first} fe80::2 :7002 ${second}`;
    expect(values('CLUSTER SLOTS')).toBe(
      `:0 :99 ${bothEndpoints} :100 :7999 ${bothEndpoints} :8000 :16383 ${bothEndpoints}`,
    );
    expect(values('CLUSTER NODES')).toBe(
      [
        `${first} 10.0.0.1:7001@0 myself,master - 0 0 7 connected 0-16383`,
        `${second} fe80::2:7002@0 slave ${first} 0 0 7 connected`,
      ].join('\n'),
    );
    expect(values(`CLUSTER REPLICAS ${first}`)).toContain(`${second} fe80::2:7002@0 slave`);
  });

  it('uses maps and verbatim strings in RESP3', () => {
    const { send } = client({});
    expect(send('HELLO 3')).toContain('\r\n$4\r\nmode\r\n$7\r\ncluster\r\n');
    const slots = send('CLUSTER SLOTS');
    expect(slots.startsWith('*3\r\n*3\r\n:0\r\n:99\r\n*4\r\n$8\r\n10.0.0.1\r\n:7001\r\n')).toBe(
      true,
    );
    expect(slots.endsWith('%0')).toBe(true);
    expect(send('CLUSTER SHARDS').startsWith('*2\r\n%2\r\n$5\r\nslots\r\n*4\r\n:0\r\n')).toBe(true);
    expect(send('CLUSTER NODES')).toMatch(/^=\d+\r\ntxt:1{40} /u);
  });

  it('reports the cluster state', () => {
    const info = client({}).send('CLUSTER INFO');
    for (const line of ['state:ok', 'slots_assigned:16384', 'known_nodes:2', 'size:2']) {
      expect(info).toContain(`cluster_${line}\r\n`);
    }
    const [main, ...rest] = groups;
    const withUnservedGroup = [{ ...main!, isServed: false }, ...rest];
    const degradedInfo = client({ groups: (done) => done(withUnservedGroup) }).send('CLUSTER INFO');
    for (const line of ['state:fail', 'slots_ok:7900', 'slots_fail:8484', 'size:2']) {
      expect(degradedInfo).toContain(`cluster_${line}\r\n`);
    }
  });

  it('holds back later replies while it fetches the topology', () => {
    let complete = () => {};
    const { testClient, send } = client({
      groups(done) {
        complete = () => done([]);
      },
    });
    expect([send('CLUSTER SLOTS'), send('PING')]).toEqual(['', '']);
    complete();
    expect(testClient.tick()).toBe('*0\r\n+PONG\r\n');
  });

  it('works on a standalone server', () => {
    const { send, values } = client();
    const id = '0'.repeat(40);
    expect(values('CLUSTER SLOTS')).toBe(`:0 :16383 server :6379 ${id}`);
    expect(values('CLUSTER NODES')).toBe(
      `${id} server:6379@0 myself,master - 0 0 0 connected 0-16383`,
    );
    expect(send('INFO cluster')).toContain('cluster_enabled:0');
  });

  it('computes slots, and counts and lists their keys', () => {
    const { send, values } = client();
    send('MSET {a}1 x {a}2 y {b}1 z');
    const slot = keySlot(latin1Bytes('a'));
    expect(send('CLUSTER KEYSLOT {a}1')).toBe(`:${slot}`);
    expect(send('CLUSTER KEYSLOT foo')).toBe(':12182');
    expect(send(`CLUSTER COUNTKEYSINSLOT ${slot}`)).toBe(':2');
    expect(values(`CLUSTER GETKEYSINSLOT ${slot} 10`).split(' ').toSorted()).toEqual([
      '{a}1',
      '{a}2',
    ]);
    expect(values(`CLUSTER GETKEYSINSLOT ${slot} 1`)).toMatch(/^\{a\}\d$/u);
    expect(send(`CLUSTER GETKEYSINSLOT ${slot} 0`)).toBe('*0');
  });

  it('returns the same errors as Redis', () => {
    const { send } = client();
    const notAnInteger = '-ERR value is not an integer or out of range';
    for (const [command, expected] of [
      ['CLUSTER', "-ERR wrong number of arguments for 'cluster' command"],
      ['CLUSTER SLOTS x', "-ERR wrong number of arguments for 'cluster|slots' command"],
      ['CLUSTER ADDSLOTS 1', "-ERR unknown subcommand 'ADDSLOTS'. Try CLUSTER HELP."],
      ['CLUSTER COUNTKEYSINSLOT x', notAnInteger],
      ['CLUSTER COUNTKEYSINSLOT 16384', '-ERR Invalid slot'],
      ['CLUSTER COUNTKEYSINSLOT -1', '-ERR Invalid slot'],
      ['CLUSTER GETKEYSINSLOT 1 x', notAnInteger],
      ['CLUSTER GETKEYSINSLOT 1 -1', '-ERR Invalid slot or number of keys'],
      ['CLUSTER GETKEYSINSLOT 99999 1', '-ERR Invalid slot or number of keys'],
      ['CLUSTER REPLICAS abc', '-ERR Unknown node abc'],
      ['CLUSTER COUNT-FAILURE-REPORTS abc', '-ERR Unknown node abc'],
      [`CLUSTER COUNT-FAILURE-REPORTS ${'0'.repeat(40)}`, ':0'],
      [`CLUSTER REPLICAS ${'0'.repeat(40)}`, '*0'],
      ['CLUSTER LINKS', '*0'],
      ['READONLY x', "-ERR wrong number of arguments for 'readonly' command"],
    ] as const) {
      expect(send(command), command).toBe(expected);
    }
  });
});

describe('a client that asks for a slot of another process', () => {
  const redirectFor: SlotMap['redirectFor'] = () => errorReply('MOVED 15495 10.0.0.9:7009');

  it('is redirected once it has shown that it is cluster-aware', () => {
    for (const command of ['READWRITE', 'ASKING', 'CLUSTER SLOTS', 'CLUSTER NODES']) {
      const { send } = client({ redirectFor });
      expect(send('SET a 1')).toBe('+OK');
      send(command);
      expect(send('GET a')).toBe('-MOVED 15495 10.0.0.9:7009');
      expect(send('SET a 2')).toBe('-MOVED 15495 10.0.0.9:7009');
      send('RESET');
      expect(send('GET a')).toBe('$1\r\n1');
    }
  });

  it.each(['READWRITE', 'RESET'])('may read between READONLY and %s', (ending) => {
    const { send } = client({ redirectFor }, { isForClusters: true });
    const moved = '-MOVED 15495 10.0.0.9:7009';
    const lines = ['READONLY', 'GET a', 'ASKING', 'EXISTS a', 'SET a 1'];
    expect(lines.map((line) => send(line))).toEqual(['+OK', '$-1', '+OK', ':0', moved]);
    send(ending);
    expect(send('GET a')).toBe(moved);
  });

  it('is redirected from the start if all clients are treated as cluster-aware', () => {
    const { send } = client({ redirectFor }, { isForClusters: true });
    expect(send('GET a')).toBe('-MOVED 15495 10.0.0.9:7009');
    send('RESET');
    expect(send('GET a')).toBe('-MOVED 15495 10.0.0.9:7009');
  });

  it('is not redirected after CLUSTER INFO or MYID, nor in a transaction', () => {
    const { send } = client({ redirectFor });
    send('CLUSTER INFO');
    send('CLUSTER MYID');
    expect(send('SET a 1')).toBe('+OK');
    send('READONLY');
    expect([send('WATCH a'), send('MULTI'), send('GET a')]).toEqual(['+OK', '+OK', '+QUEUED']);
    expect(send('EXEC')).toBe('*1\r\n$1\r\n1');
  });
});

describe('commands on the whole keyspace', () => {
  const ledSlots = [{ first: 0, last: 8_000 }];

  it("cover only this process's slots for a cluster-aware client", () => {
    const { send, values } = client({ ownSlots: () => ledSlots });
    // Their slots are 15495, 3300, 7365 and 11298.
    expect(send('MSET a 1 b 2 c 3 d 4')).toBe('+OK');
    expect(send('DBSIZE')).toBe(':4');
    send('READONLY');
    expect(send('DBSIZE')).toBe(':2');
    expect(values('KEYS *')).toBe('b c');
    expect(values('RANDOMKEY')).toMatch(/^[bc]$/u);
    expect(send('FLUSHALL')).toBe('+OK');
    expect(send('DBSIZE')).toBe(':0');
    send('RESET');
    expect(values('KEYS *')).toBe('d a');
  });

  it('cover no keys on a process that leads no group', () => {
    const { send } = client({ ownSlots: () => [] }, { isForClusters: true });
    send('SET a 1');
    const replies = ['DBSIZE', 'KEYS *', 'RANDOMKEY', 'SCAN 0', 'FLUSHALL'].map((line) =>
      send(line),
    );
    expect(replies).toEqual([':0', '*0', '$-1', '*2\r\n$1\r\n0\r\n*0', '+OK']);
    expect(send('GET a')).toBe('$1\r\n1');
  });
});
