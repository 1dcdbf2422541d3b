import { describe, expect, it } from 'vitest';
import { localPort } from '../commandPort.contract.js';
import type { Operator, ServerOperator } from '../commandPort.js';
import { type FrontOptions, testFront } from '../conversation.fixture.js';

/** A client of a fake server that records admin commands, and fails them with `error` if given. */
function client(refusal?: string, options?: FrontOptions) {
  const orders: (string | undefined)[][] = [];
  const waiting: Parameters<Operator['changeMembers']>[1][] = [];
  const main: ServerOperator = {
    transfer: (to) => {
      orders.push(['transfer', to]);
      return refusal;
    },
    snapshot: () => {
      orders.push(['snapshot']);
      return refusal;
    },
    report: () => ({ id: 's1', leaderId: undefined, followers: {} }),
    members: () => ({ index: 1, members: [], leaderId: undefined }),
    changeMembers: (change, done) => {
      orders.push(['change', change]);
      waiting.push(done);
    },
  };
  const operator: Operator = {
    ...main,
    servers: new Map([['main', main]]),
    shards: (done) => done(undefined, { plan: 1, groups: [] }),
    plan: (event, done) => done(event === '{}' ? 'type: give join' : undefined, { number: 2 }),
  };
  const conversation = testFront({ ...localPort(), operator }, options).connect();
  const ask = (line: string) => conversation.ask(...line.split(' ')).trimEnd();
  const settle = (...answer: [refusal: string | undefined, index?: number]) => {
    waiting.shift()!(...answer);
    return conversation.turn().trimEnd();
  };
  return { orders, ask, settle };
}

describe('RAFTCHART', () => {
  it('passes on admin commands, ignoring case', () => {
    const { orders, ask } = client();
    expect(ask('RAFTCHART TRANSFER')).toBe('+OK');
    expect(ask('raftchart transfer s2')).toBe('+OK');
    expect(ask('Raftchart Snapshot')).toBe('+OK');
    expect(orders).toEqual([['transfer', undefined], ['transfer', 's2'], ['snapshot']]);
  });

  it('reports why a command failed', () => {
    const { ask } = client('server s1 does not lead, s2 does');
    expect(ask('RAFTCHART TRANSFER')).toBe('-ERR server s1 does not lead, s2 does');
    expect(ask('RAFTCHART SNAPSHOT')).toBe('-ERR server s1 does not lead, s2 does');
  });

  it('reports JSON with null for missing values', () => {
    const { ask } = client();
    const document = (word: string) => JSON.parse(ask(`RAFTCHART ${word}`).split('\r\n')[1]!);
    expect(document('STATUS')).toEqual({ id: 's1', leaderId: null, followers: {} });
    expect(document('MEMBERS')).toEqual({ index: 1, members: [], leaderId: null });
  });

  it('holds back later replies until a membership change has started', () => {
    const { orders, ask, settle } = client();
    expect([ask('RAFTCHART CHANGE {"remove":["s3"]}'), ask('PING')]).toEqual(['', '']);
    expect(settle(undefined, 12)).toBe(':12\r\n+PONG');
    expect(ask('RAFTCHART CHANGE {}')).toBe('');
    expect(settle('a change is under way')).toBe('-ERR a change is under way');
    expect(orders).toEqual([
      ['change', '{"remove":["s3"]}'],
      ['change', '{}'],
    ]);
  });

  it('addresses the server of a given group', () => {
    const { orders, ask } = client();
    expect(ask('RAFTCHART TRANSFER s2 main')).toBe('+OK');
    expect(ask('RAFTCHART SNAPSHOT main')).toBe('+OK');
    expect(ask('RAFTCHART SNAPSHOT main/2')).toContain('no server of group main/2; it hosts main');
    expect(orders).toEqual([['transfer', 's2'], ['snapshot']]);
  });

  it('reports and changes the shard plan', () => {
    const { ask } = client();
    expect(ask('RAFTCHART SHARDS')).toContain('{"plan":1,"groups":[]}');
    expect(ask('RAFTCHART PLAN {"type":"leave"}')).toContain('{"number":2}');
    expect(ask('RAFTCHART PLAN {}')).toBe('-ERR type: give join');
  });

  it('rejects a membership change inside a transaction', () => {
    const { orders, ask } = client();
    ask('MULTI');
    expect(ask('RAFTCHART CHANGE {}')).toBe('-ERR Command not allowed inside a transaction');
    expect(ask('EXEC')).toContain('EXECABORT');
    expect(orders).toEqual([]);
  });

  it('offers help, and rejects invalid usage', () => {
    const { orders, ask } = client();
    for (const word of ['TRANSFER', 'SNAPSHOT', 'STATUS', 'CHANGE']) {
      expect(ask('RAFTCHART HELP')).toContain(`+${word}: `);
    }
    expect(ask('RAFTCHART')).toContain('wrong number of arguments');
    expect(ask('RAFTCHART TRANSFER s2 main s3')).toContain('wrong number of arguments');
    expect(ask('RAFTCHART STATUS main now')).toContain('wrong number of arguments');
    expect(ask('RAFTCHART STATUS main/2')).toContain('no server of group main/2; it hosts main');
    expect(ask('RAFTCHART STOP')).toContain('unknown subcommand');
    expect(orders).toEqual([]);
  });

  it('requires authentication', () => {
    const { orders, ask } = client(undefined, { password: 'secret' });
    for (const words of ['TRANSFER', 'SNAPSHOT', 'STATUS', 'TRANSFER s2']) {
      expect(ask(`RAFTCHART ${words}`)).toBe('-NOAUTH Authentication required.');
    }
    expect(orders).toEqual([]);
    ask('AUTH secret');
    expect(ask('RAFTCHART SNAPSHOT')).toBe('+OK');
  });

  it('fails on a port without servers', () => {
    const conversation = testFront(localPort()).connect();
    for (const word of ['TRANSFER', 'SNAPSHOT', 'STATUS', 'MEMBERS']) {
      expect(conversation.ask('RAFTCHART', word)).toContain('-ERR no server of a cluster');
    }
  });

  it('is listed by COMMAND', () => {
    const { ask } = client();
    expect(ask('COMMAND LIST')).toContain('raftchart');
    expect(ask('COMMAND DOCS raftchart')).toContain('raftchart|transfer');
    expect(ask('COMMAND INFO raftchart|snapshot')).toContain('+admin');
  });
});
