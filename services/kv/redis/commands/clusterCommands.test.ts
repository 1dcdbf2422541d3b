import { describe, expect, it } from 'vitest';
import { keySlot } from '../../store/keySlot.js';
import { latin1Bytes } from '../../store/latin1.js';
import { localPort } from '../commandPort.contract.js';
import { type FrontOptions, testFront } from '../conversation.fixture.js';
import { failure } from '../reply.js';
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
function client(slots?: Partial<SlotMap>, options?: FrontOptions) {
  const all: SlotMap = {
    id: first,
    number: 7,
    groups: (done) => done(groups),
    own: () => undefined,
    redirection: () => undefined,
    ...slots,
  };
  const port = slots === undefined ? localPort() : { ...localPort(), slots: all };
  const conversation = testFront(port, options).connect();
  const ask = (line: string) => conversation.ask(...line.split(' ')).trimEnd();
  /** The values of a reply, without RESP's length headers. */
  const values = (line: string) =>
    ask(line)
      .split('\r\n')
      .filter((part) => !/^[$*%]\d+$/u.test(part))
      .join(' ');
  return { conversation, ask, values };
}

describe('CLUSTER', () => {
  it('reports which process serves which slots', () => {
    const { values } = client({});
    const one = `10.0.0.1 :7001 ${first}`;
    const other = `fe80::2 :7002 ${second}`;
    expect(values('CLUSTER SLOTS')).toBe(`:0 :99 ${one} :100 :7999 ${other} :8000 :16383 ${one}`);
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
    expect(values('INFO cluster')).toBe('# Cluster cluster_enabled:1');
  });

  it('shows a process that leads no group as a replica', () => {
    const led = groups.map((group) => ({ ...group, processes: groups[0]!.processes }));
    const { values } = client({ groups: (done) => done(led) });
    const both = `10.0.0.1 :7001 ${first} fe80::2 :7002 ${second}`;
    expect(values('CLUSTER SLOTS')).toBe(`:0 :99 ${both} :100 :7999 ${both} :8000 :16383 ${both}`);
    expect(values('CLUSTER NODES')).toBe(
      [
        `${first} 10.0.0.1:7001@0 myself,master - 0 0 7 connected 0-16383`,
        `${second} fe80::2:7002@0 slave ${first} 0 0 7 connected`,
      ].join('\n'),
    );
    expect(values(`CLUSTER REPLICAS ${first}`)).toContain(`${second} fe80::2:7002@0 slave`);
  });

  it('uses maps and verbatim strings in RESP3', () => {
    const { ask } = client({});
    expect(ask('HELLO 3')).toContain('\r\n$4\r\nmode\r\n$7\r\ncluster\r\n');
    const slots = ask('CLUSTER SLOTS');
    expect(slots.startsWith('*3\r\n*3\r\n:0\r\n:99\r\n*4\r\n$8\r\n10.0.0.1\r\n:7001\r\n')).toBe(
      true,
    );
    expect(slots.endsWith('%0')).toBe(true);
    expect(ask('CLUSTER SHARDS').startsWith('*2\r\n%2\r\n$5\r\nslots\r\n*4\r\n:0\r\n')).toBe(true);
    expect(ask('CLUSTER NODES')).toMatch(/^=\d+\r\ntxt:1{40} /u);
  });

  it('reports the cluster state', () => {
    const info = client({}).ask('CLUSTER INFO');
    for (const line of ['state:ok', 'slots_assigned:16384', 'known_nodes:2', 'size:2']) {
      expect(info).toContain(`cluster_${line}\r\n`);
    }
    const [main, ...rest] = groups;
    const lost = [{ ...main!, isServed: false }, ...rest];
    const without = client({ groups: (done) => done(lost) }).ask('CLUSTER INFO');
    for (const line of ['state:fail', 'slots_ok:7900', 'slots_fail:8484', 'size:2']) {
      expect(without).toContain(`cluster_${line}\r\n`);
    }
  });

  it('holds back later replies while it fetches the topology', () => {
    let answer = () => {};
    const { conversation, ask } = client({
      groups(done) {
        answer = () => done([]);
      },
    });
    expect([ask('CLUSTER SLOTS'), ask('PING')]).toEqual(['', '']);
    answer();
    expect(conversation.turn()).toBe('*0\r\n+PONG\r\n');
  });

  it('works on a standalone server', () => {
    const { ask, values } = client();
    const id = '0'.repeat(40);
    expect(values('CLUSTER SLOTS')).toBe(`:0 :16383 server :6379 ${id}`);
    expect(values('CLUSTER NODES')).toBe(
      `${id} server:6379@0 myself,master - 0 0 0 connected 0-16383`,
    );
    expect(ask('INFO cluster')).toContain('cluster_enabled:0');
  });

  it('computes slots, and counts and lists their keys', () => {
    const { ask, values } = client();
    ask('MSET {a}1 x {a}2 y {b}1 z');
    const slot = keySlot(latin1Bytes('a'));
    expect(ask('CLUSTER KEYSLOT {a}1')).toBe(`:${slot}`);
    expect(ask('CLUSTER KEYSLOT foo')).toBe(':12182');
    expect(ask(`CLUSTER COUNTKEYSINSLOT ${slot}`)).toBe(':2');
    expect(values(`CLUSTER GETKEYSINSLOT ${slot} 10`).split(' ').toSorted()).toEqual([
      '{a}1',
      '{a}2',
    ]);
    expect(values(`CLUSTER GETKEYSINSLOT ${slot} 1`)).toMatch(/^\{a\}\d$/u);
    expect(ask(`CLUSTER GETKEYSINSLOT ${slot} 0`)).toBe('*0');
  });

  it('returns the same errors as Redis', () => {
    const { ask } = client();
    const notAnInteger = '-ERR value is not an integer or out of range';
    for (const [asked, answer] of [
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
      expect(ask(asked), asked).toBe(answer);
    }
  });
});

describe('a client that asks for a slot of another process', () => {
  const redirection: SlotMap['redirection'] = () => failure('MOVED 15495 10.0.0.9:7009');

  it('is redirected once it has shown that it is cluster-aware', () => {
    for (const sign of ['READONLY', 'READWRITE', 'ASKING', 'CLUSTER SLOTS', 'CLUSTER NODES']) {
      const { ask } = client({ redirection });
      expect(ask('SET a 1')).toBe('+OK');
      ask(sign);
      expect(ask('GET a')).toBe('-MOVED 15495 10.0.0.9:7009');
      expect(ask('SET a 2')).toBe('-MOVED 15495 10.0.0.9:7009');
      ask('RESET');
      expect(ask('GET a')).toBe('$1\r\n1');
    }
  });

  it('is redirected from the start if all clients are treated as cluster-aware', () => {
    const { ask } = client({ redirection }, { isForClusters: true });
    expect(ask('GET a')).toBe('-MOVED 15495 10.0.0.9:7009');
    ask('RESET');
    expect(ask('GET a')).toBe('-MOVED 15495 10.0.0.9:7009');
  });

  it('is not redirected after CLUSTER INFO or MYID, nor in a transaction', () => {
    const { ask } = client({ redirection });
    ask('CLUSTER INFO');
    ask('CLUSTER MYID');
    expect(ask('SET a 1')).toBe('+OK');
    ask('READONLY');
    expect([ask('WATCH a'), ask('MULTI'), ask('GET a')]).toEqual(['+OK', '+OK', '+QUEUED']);
    expect(ask('EXEC')).toBe('*1\r\n$1\r\n1');
  });
});

describe('commands on the whole keyspace', () => {
  const own = [{ first: 0, last: 8_000 }];

  it("cover only this process's slots for a cluster-aware client", () => {
    const { ask, values } = client({ own: () => own });
    // Their slots are 15495, 3300, 7365 and 11298.
    expect(ask('MSET a 1 b 2 c 3 d 4')).toBe('+OK');
    expect(ask('DBSIZE')).toBe(':4');
    ask('READONLY');
    expect(ask('DBSIZE')).toBe(':2');
    expect(values('KEYS *')).toBe('b c');
    expect(values('RANDOMKEY')).toMatch(/^[bc]$/u);
    expect(ask('FLUSHALL')).toBe('+OK');
    expect(ask('DBSIZE')).toBe(':0');
    ask('RESET');
    expect(values('KEYS *')).toBe('d a');
  });

  it('cover no keys on a process that leads no group', () => {
    const { ask } = client({ own: () => [] }, { isForClusters: true });
    ask('SET a 1');
    const answers = ['DBSIZE', 'KEYS *', 'RANDOMKEY', 'SCAN 0', 'FLUSHALL'].map((line) =>
      ask(line),
    );
    expect(answers).toEqual([':0', '*0', '$-1', '*2\r\n$1\r\n0\r\n*0', '+OK']);
    expect(ask('GET a')).toBe('$1\r\n1');
  });
});
