/** MULTI, EXEC and WATCH, with replies worded as in Redis 7. */
import { describe, expect, it } from 'vitest';
import { localPort } from '../commandPort.contract.js';
import { type FrontOptions, testFront } from '../conversation.fixture.js';

function clients(options: FrontOptions = {}) {
  const port = localPort();
  const { connect } = testFront(port, options);
  const client = () => {
    const conversation = connect();
    const ask = (line: string) => conversation.ask(...line.split(' ')).replace(/\r\n$/, '');
    return { conversation, ask };
  };
  return { port, client };
}

/** Sends each command and asserts its reply. */
function dialogue(...lines: readonly (readonly [string, string])[]): void {
  const { ask } = clients().client();
  for (const [asked, answer] of lines) expect(ask(asked), asked).toBe(answer);
}

const aborted = '-EXECABORT Transaction discarded because of previous errors.';

describe('a transaction', () => {
  it('has no effect before EXEC, and then runs as one log entry', () => {
    const { port, client } = clients();
    const [{ ask }, other] = [client(), client()];
    expect(ask('MULTI')).toBe('+OK');
    expect(ask('SET a 1')).toBe('+QUEUED');
    expect(ask('INCRBY a 41')).toBe('+QUEUED');
    expect(ask('GET a')).toBe('+QUEUED');
    expect(other.ask('GET a')).toBe('$-1');
    const before = port.status().appliedIndex as number;
    expect(ask('EXEC')).toBe('*3\r\n+OK\r\n:42\r\n$2\r\n42');
    expect(port.status().appliedIndex).toBe(before + 1);
    expect(ask('GET a')).toBe('$2\r\n42');
  });

  it('continues after a failing command, without rolling back', () => {
    dialogue(
      ['MULTI', '+OK'],
      ['SET a abc', '+QUEUED'],
      ['INCR a', '+QUEUED'],
      ['SET a 1 FOO', '+QUEUED'],
      ['SET b 1', '+QUEUED'],
      [
        'EXEC',
        '*4\r\n+OK\r\n-ERR value is not an integer or out of range\r\n-ERR syntax error\r\n+OK',
      ],
      ['MGET a b', '*2\r\n$3\r\nabc\r\n$1\r\n1'],
    );
  });

  it.each([
    ['SET a', "-ERR wrong number of arguments for 'set' command"],
    ['NOSUCH', "-ERR unknown command 'NOSUCH', with args beginning with: "],
    ['CLIENT NOSUCH', "-ERR unknown subcommand 'NOSUCH'. Try CLIENT HELP."],
  ])('with a rejected command (%s) has no effect', (refused, error) => {
    dialogue(
      ['MULTI', '+OK'],
      ['SET b 1', '+QUEUED'],
      [refused, error],
      ['SET c 1', '+QUEUED'],
      ['EXEC', aborted],
      ['EXISTS b c', ':0'],
      ['EXEC', '-ERR EXEC without MULTI'],
    );
  });

  it('rejects nested MULTI and WATCH without being aborted', () => {
    dialogue(
      ['MULTI', '+OK'],
      ['MULTI', '-ERR MULTI calls can not be nested'],
      ['WATCH a', '-ERR WATCH inside MULTI is not allowed'],
      ['SET a 1', '+QUEUED'],
      ['EXEC', '*1\r\n+OK'],
      ['MULTI', '+OK'],
      ['EXEC', '*0'],
    );
  });

  it('ends with DISCARD, RESET or a malformed EXEC', () => {
    dialogue(
      ['DISCARD', '-ERR DISCARD without MULTI'],
      ['MULTI', '+OK'],
      ['SET a 1', '+QUEUED'],
      ['DISCARD', '+OK'],
      ['EXEC', '-ERR EXEC without MULTI'],
      ['MULTI', '+OK'],
      ['SET a 1', '+QUEUED'],
      ['RESET', '+RESET'],
      ['EXEC', '-ERR EXEC without MULTI'],
      ['MULTI', '+OK'],
      [
        'EXEC now',
        "-EXECABORT Transaction discarded because of: wrong number of arguments for 'exec' command",
      ],
      ['EXISTS a', ':0'],
    );
  });

  it('runs local commands in position, and applies their settings from there on', () => {
    const { ask } = clients().client();
    for (const line of ['MULTI', 'PING', 'GET a', 'HELLO 3', 'GET a', 'CLIENT SETNAME me'])
      ask(line);
    expect(ask('SELECT 1')).toBe('+QUEUED');
    expect(ask('EXEC')).toMatch(
      /^\*6\r\n\+PONG\r\n\$-1\r\n%7\r\n.*\r\n_\r\n\+OK\r\n-ERR DB index is out of range$/s,
    );
    expect(ask('GET a')).toBe('_');
    expect(ask('CLIENT GETNAME')).toBe('$2\r\nme');
    // A transaction without reads or writes needs no log entry.
    ask('MULTI');
    ask('HELLO 2');
    ask('ECHO x');
    expect(ask('EXEC')).toMatch(/^\*2\r\n\*14\r\n.*\$1\r\nx$/s);
    expect(ask('GET a')).toBe('$-1');
  });

  it('can be pipelined together with later commands', () => {
    const { conversation } = clients().client();
    const all = 'WATCH a\r\nMULTI\r\nHELLO 3\r\nINCR a\r\nEXEC\r\nGET b\r\nQUIT\r\n';
    expect(conversation.say(all)).toMatch(
      /^\+OK\r\n\+OK\r\n\+QUEUED\r\n\+QUEUED\r\n\*2\r\n%7\r\n.*:1\r\n_\r\n\+OK\r\n$/s,
    );
  });

  it('honours CLIENT REPLY, but replies in full if that is inside the transaction', () => {
    const { conversation } = clients().client();
    expect(conversation.say('CLIENT REPLY SKIP\r\nMULTI\r\nINCR a\r\nEXEC\r\n')).toBe(
      '+QUEUED\r\n*1\r\n:1\r\n',
    );
    const inside = 'MULTI\r\nCLIENT REPLY OFF\r\nINCR a\r\nEXEC\r\nPING\r\nCLIENT REPLY ON\r\n';
    expect(conversation.say(inside)).toBe(
      '+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n:2\r\n+OK\r\n',
    );
  });

  it('that exceeds the command size limit is aborted', () => {
    const { ask } = clients({ limits: { commandBytesMax: 1000 } }).client();
    ask('MULTI');
    expect(ask(`SET a ${'x'.repeat(600)}`)).toBe('+QUEUED');
    expect(ask(`SET b ${'x'.repeat(600)}`)).toMatch(/^-ERR the transaction takes more than 1000/);
    expect(ask('CLIENT LIST')).toBe('+QUEUED');
    expect(ask('EXEC')).toBe(aborted);
    ask('MULTI');
    for (let n = 0; n < 10; n++) ask('PING');
    expect(ask('EXEC')).toBe(aborted);
  });

  it('limits its reply to one message, and still runs the commands whose replies fit', () => {
    const { ask } = clients().client();
    ask(`SET a ${'x'.repeat(4_000_000)}`);
    ask('MULTI');
    for (const line of ['GET a', 'GET a', 'GET a', 'GET a', 'GETDEL a', 'SET b 1']) ask(line);
    const answer = ask('EXEC');
    expect(answer.split('$4000000').length - 1).toBe(3);
    expect(answer.split('-ERR the replies of a transaction exceed').length - 1).toBe(2);
    expect(answer.length).toBeLessThan(16 * 1024 * 1024);
    expect(ask('EXISTS a b')).toBe(':2');
  });
});

describe('a watched key', () => {
  it.each([
    ['SET a 1'],
    ['APPEND a 1'],
    ['DEL a'],
    ['EXPIRE a 100'],
    ['FLUSHALL'],
    ['RENAME a b'],
    ['COPY z a REPLACE'],
  ])('that %s changed makes EXEC fail', (change) => {
    const { client } = clients();
    const [{ ask }, other] = [client(), client()];
    ask('MSET a 0 z 0');
    expect(ask('WATCH z a')).toBe('+OK');
    other.ask(change);
    ask('MULTI');
    ask('SET done 1');
    expect(ask('EXEC')).toBe('*-1');
    expect(ask('EXISTS done')).toBe(':0');
    ask('MULTI');
    ask('SET done 1');
    expect(ask('EXEC'), 'no longer watched').toBe('*1\r\n+OK');
  });

  it('that is unchanged lets EXEC run, even if other keys changed', () => {
    const { client } = clients();
    const [{ ask }, other] = [client(), client()];
    ask('SET a 0');
    ask('WATCH a nosuch');
    other.ask('SET b 1');
    other.ask('GET a');
    other.ask('DEL nosuch');
    ask('MULTI');
    ask('INCR a');
    expect(ask('EXEC')).toBe('*1\r\n:1');
  });

  it("is also affected by the client's own writes, and released by UNWATCH, DISCARD and EXEC", () => {
    const { ask } = clients().client();
    const tryExec = () => {
      ask('MULTI');
      ask('PING');
      return ask('EXEC');
    };
    ask('WATCH a');
    ask('SET a 1');
    expect(tryExec()).toBe('*-1');
    expect(tryExec()).toBe('*1\r\n+PONG');
    for (const end of ['UNWATCH', 'RESET']) {
      ask('WATCH a');
      ask('INCR a');
      ask(end);
      expect(tryExec(), end).toBe('*1\r\n+PONG');
    }
    ask('WATCH a');
    ask('INCR a');
    ask('MULTI');
    ask('DISCARD');
    expect(tryExec()).toBe('*1\r\n+PONG');
  });

  it('counts as changed if it expires, but not if it had expired before WATCH', () => {
    const { port, client } = clients();
    const { ask } = client();
    ask('SET a 1 PX 100');
    ask('WATCH a');
    port.nowMs += 100;
    ask('MULTI');
    ask('SET b 1');
    expect(ask('EXEC')).toBe('*-1');
    ask('SET a 1 PX 100');
    port.nowMs += 100;
    ask('WATCH a');
    ask('MULTI');
    ask('SET b 1');
    expect(ask('EXEC')).toBe('*1\r\n+OK');
  });

  it('is counted by CLIENT INFO', () => {
    const { ask } = clients().client();
    ask('WATCH a b a');
    expect(ask('CLIENT INFO')).toContain(' multi=-1 watch=2 ');
    ask('MULTI');
    ask('CLIENT INFO');
    expect(ask('EXEC')).toContain(' multi=-1 watch=0 ');
  });

  it('beyond the size limit is rejected, and makes EXEC fail', () => {
    const { ask } = clients({ limits: { commandBytesMax: 1000 } }).client();
    expect(ask(`WATCH ${'x'.repeat(600)}`)).toBe('+OK');
    expect(ask('WATCH a')).toBe('-ERR too many keys are watched: UNWATCH, and begin again');
    ask('MULTI');
    ask('SET b 1');
    expect(ask('EXEC')).toBe('*-1');
  });

  it('whose version could not be read counts as changed', () => {
    const local = localPort();
    let isDown = true;
    const { connect } = testFront({
      ...local,
      query: (query, done) =>
        isDown ? done({ type: 'notDone', reason: 'a test' }) : local.query(query, done),
    });
    const conversation = connect();
    expect(conversation.say('WATCH a\r\nMULTI\r\nSET b 1\r\nEXEC\r\n')).toMatch(
      /^-CLUSTERDOWN .*\r\n\+OK\r\n\+QUEUED\r\n\*-1\r\n$/,
    );
    isDown = false;
    expect(conversation.say('WATCH a\r\nMULTI\r\nSET b 1\r\nEXEC\r\n')).toMatch(/\*1\r\n\+OK\r\n$/);
  });
});

describe('a transaction without a leader', () => {
  it('can be started and discarded, and EXEC reports that it was not executed', () => {
    const local = localPort();
    const { connect } = testFront({
      ...local,
      execute: (_command, done) => done({ type: 'notDone', reason: 'a test' }),
    });
    const conversation = connect();
    expect(conversation.say('MULTI\r\nSET a 1\r\nDISCARD\r\n')).toBe('+OK\r\n+QUEUED\r\n+OK\r\n');
    const replies = conversation.say('MULTI\r\nPING\r\nSET a 1\r\nEXEC\r\nEXEC\r\nPING\r\n');
    expect(replies).toMatch(/QUEUED\r\n-CLUSTERDOWN .*\r\n-ERR EXEC without MULTI\r\n\+PONG\r\n$/);
  });
});
