import { describe, expect, it } from 'vitest';
import { localPort } from '../../../kv/testSupport/commandPort.contract.js';
import { type FrontEndOptions, testFrontEnd } from '../../../kv/testSupport/testClient.fixture.js';
import type { ProcessAdmin, ServerAdmin } from '../commandPort.js';

/** A client of a fake server that records admin commands, and fails them with `error` if given. */
function client(error?: string, options?: FrontEndOptions) {
  const calls: (string | undefined)[][] = [];
  const pendingChanges: Parameters<ProcessAdmin['changeMembers']>[1][] = [];
  const main: ServerAdmin = {
    transfer: (to) => {
      calls.push(['transfer', to]);
      return error;
    },
    snapshot: () => {
      calls.push(['snapshot']);
      return error;
    },
    report: () => ({ id: 's1', leaderId: undefined, followers: {} }),
    members: () => ({ index: 1, members: [], leaderId: undefined }),
    changeMembers: (change, done) => {
      calls.push(['change', change]);
      pendingChanges.push(done);
    },
  };
  const admin: ProcessAdmin = {
    ...main,
    servers: new Map([['main', main]]),
    shards: (done) => done(undefined, { plan: 1, groups: [] }),
    plan: (event, done) => done(event === '{}' ? 'type: give join' : undefined, { number: 2 }),
  };
  const testClient = testFrontEnd({ ...localPort(), admin }, options).connect();
  const send = (line: string) => testClient.send(...line.split(' ')).trimEnd();
  const settle = (...result: [refusal: string | undefined, index?: number]) => {
    pendingChanges.shift()!(...result);
    return testClient.tick().trimEnd();
  };
  return { calls, send, settle };
}

describe('RAFTCHART', () => {
  it('passes on admin commands, ignoring case', () => {
    const { calls, send } = client();
    expect(send('RAFTCHART TRANSFER')).toBe('+OK');
    expect(send('raftchart transfer s2')).toBe('+OK');
    expect(send('Raftchart Snapshot')).toBe('+OK');
    expect(calls).toEqual([['transfer', undefined], ['transfer', 's2'], ['snapshot']]);
  });

  it('reports why a command failed', () => {
    const { send } = client('server s1 does not lead, s2 does');
    expect(send('RAFTCHART TRANSFER')).toBe('-ERR server s1 does not lead, s2 does');
    expect(send('RAFTCHART SNAPSHOT')).toBe('-ERR server s1 does not lead, s2 does');
  });

  it('reports JSON with null for missing values', () => {
    const { send } = client();
    const document = (word: string) => JSON.parse(send(`RAFTCHART ${word}`).split('\r\n')[1]!);
    expect(document('STATUS')).toEqual({ id: 's1', leaderId: null, followers: {} });
    expect(document('MEMBERS')).toEqual({ index: 1, members: [], leaderId: null });
  });

  it('holds back later replies until a membership change has started', () => {
    const { calls, send, settle } = client();
    expect([send('RAFTCHART CHANGE {"remove":["s3"]}'), send('PING')]).toEqual(['', '']);
    expect(settle(undefined, 12)).toBe(':12\r\n+PONG');
    expect(send('RAFTCHART CHANGE {}')).toBe('');
    expect(settle('a change is under way')).toBe('-ERR a change is under way');
    expect(calls).toEqual([
      ['change', '{"remove":["s3"]}'],
      ['change', '{}'],
    ]);
  });

  it('addresses the server of a given group', () => {
    const { calls, send } = client();
    expect(send('RAFTCHART TRANSFER s2 main')).toBe('+OK');
    expect(send('RAFTCHART SNAPSHOT main')).toBe('+OK');
    expect(send('RAFTCHART SNAPSHOT main/2')).toContain('no server of group main/2; it hosts main');
    expect(calls).toEqual([['transfer', 's2'], ['snapshot']]);
  });

  it('reports and changes the shard plan', () => {
    const { send } = client();
    expect(send('RAFTCHART SHARDS')).toContain('{"plan":1,"groups":[]}');
    expect(send('RAFTCHART PLAN {"type":"leave"}')).toContain('{"number":2}');
    expect(send('RAFTCHART PLAN {}')).toBe('-ERR type: give join');
  });

  it('rejects a membership change inside a transaction', () => {
    const { calls, send } = client();
    send('MULTI');
    expect(send('RAFTCHART CHANGE {}')).toBe('-ERR Command not allowed inside a transaction');
    expect(send('EXEC')).toContain('EXECABORT');
    expect(calls).toEqual([]);
  });

  it('offers help, and rejects invalid usage', () => {
    const { calls, send } = client();
    for (const word of ['TRANSFER', 'SNAPSHOT', 'STATUS', 'CHANGE']) {
      expect(send('RAFTCHART HELP')).toContain(`+${word}: `);
    }
    expect(send('RAFTCHART')).toContain('wrong number of arguments');
    expect(send('RAFTCHART TRANSFER s2 main s3')).toContain('wrong number of arguments');
    expect(send('RAFTCHART STATUS main now')).toContain('wrong number of arguments');
    expect(send('RAFTCHART STATUS main/2')).toContain('no server of group main/2; it hosts main');
    expect(send('RAFTCHART STOP')).toContain('unknown subcommand');
    expect(calls).toEqual([]);
  });

  it('requires authentication', () => {
    const { calls, send } = client(undefined, { password: 'secret' });
    for (const words of ['TRANSFER', 'SNAPSHOT', 'STATUS', 'TRANSFER s2']) {
      expect(send(`RAFTCHART ${words}`)).toBe('-NOAUTH Authentication required.');
    }
    expect(calls).toEqual([]);
    send('AUTH secret');
    expect(send('RAFTCHART SNAPSHOT')).toBe('+OK');
  });

  it('fails on a port without servers', () => {
    const testClient = testFrontEnd(localPort()).connect();
    for (const word of ['TRANSFER', 'SNAPSHOT', 'STATUS', 'MEMBERS']) {
      expect(testClient.send('RAFTCHART', word)).toContain('-ERR no server of a cluster');
    }
  });

  it('is listed by COMMAND', () => {
    const { send } = client();
    expect(send('COMMAND LIST')).toContain('raftchart');
    expect(send('COMMAND DOCS raftchart')).toContain('raftchart|transfer');
    expect(send('COMMAND INFO raftchart|snapshot')).toContain('+admin');
  });
});
