import { describe, expect, it } from 'vitest';
import { dataCommandNames } from '../../../platform/redis/access/dataCommandNames.js';
import { withSubcommands } from '../../../platform/redis/commands/command.js';
import { adminCommandTable } from '../../../platform/redis/commands/hostCommands.js';
import { latin1Bytes } from '../../../platform/redis/protocol/latin1.js';
import { localPort } from '../../testSupport/commandPort.contract.js';
import { type FrontEndOptions, testFrontEnd } from '../../testSupport/testClient.fixture.js';
import type { Subscriber } from '../pubSub/pubSub.js';
import { findCommand, redisCommands } from './commandTable.js';

/** A client on a local port. `send` strips the final line end from replies. */
function client(options: FrontEndOptions = {}) {
  const port = localPort();
  const { frontEnd, connect } = testFrontEnd(port, options);
  const testClient = connect();
  const send = (line: string) => testClient.send(...line.split(' ')).replace(/\r\n$/, '');
  return { port, frontEnd, connect, testClient, send };
}

/** Sends each command and asserts its reply. */
function expectReplies(
  lines: readonly (readonly [string, string])[],
  options?: FrontEndOptions,
): void {
  const { send } = client(options);
  for (const [command, expected] of lines) expect(send(command), command).toBe(expected);
}

const wrongArityError = (name: string) => `-ERR wrong number of arguments for '${name}' command`;
const notAnInteger = '-ERR value is not an integer or out of range';

describe('the command table', () => {
  it('finds exactly the known commands, ignoring case', () => {
    const request = (name: string) => {
      const bytes = latin1Bytes(name);
      return { bytes, count: 1, starts: [0], ends: [bytes.length] };
    };
    for (const command of redisCommands) {
      expect(findCommand(request(command.name))).toBe(command);
      expect(findCommand(request(command.name.toUpperCase()))).toBe(command);
    }
    // The last one has the hash of 'get'.
    for (const name of [
      '',
      'ge',
      'gets',
      'g\x45\x54x',
      'nosuch',
      'get\x00',
      'x'.repeat(1000),
      'gc\xb2',
    ]) {
      expect(findCommand(request(name)), name).toBeUndefined();
    }
  });

  it('reports a wrong number of arguments as Redis does', () => {
    const { send } = client();
    for (const command of redisCommands) {
      if (Math.abs(command.arity) < 2) continue;
      expect(send(command.name)).toBe(wrongArityError(command.name));
    }
    expect(send('GET a b')).toBe(wrongArityError('get'));
    expect(send('CLIENT SETNAME')).toBe(wrongArityError('client|setname'));
    expect(send('MSET a 1 b')).toBe(wrongArityError('mset'));
    expect(send('PING a b')).toBe(wrongArityError('ping'));
    expect(send('CONFIG SET a 1 b')).toBe(wrongArityError('config|set'));
  });

  it('reports unknown commands as Redis does', () => {
    expectReplies([
      ['FOO', "-ERR unknown command 'FOO', with args beginning with: "],
      ['foo a b', "-ERR unknown command 'foo', with args beginning with: 'a' 'b' "],
      ['CLIENT FOO', "-ERR unknown subcommand 'FOO'. Try CLIENT HELP."],
    ]);
    const { testClient } = client();
    expect(testClient.send('a\r\nb', 'c\nd')).toBe(
      "-ERR unknown command 'a  b', with args beginning with: 'c d' \r\n",
    );
    expect(testClient.send('x'.repeat(9000), 'y'.repeat(9000)).length).toBeLessThan(400);
  });

  it('lists the subcommands of a command for HELP', () => {
    expect(client().send('CONFIG HELP')).toMatch(/\+GET: /);
  });

  it('ends a connection that speaks HTTP', () => {
    const { testClient } = client();
    expect(testClient.sendRaw('POST / HTTP/1.1\r\nHost: x\r\nSET a 1\r\n')).toBe('');
    expect(testClient.isClosed).toBe(true);
  });
});

describe('strings', () => {
  it('are binary-safe', () => {
    const { testClient } = client();
    expect(testClient.send('SET', '\x00\r\nkey', '\xff\x00\r\n')).toBe('+OK\r\n');
    expect(testClient.send('GET', '\x00\r\nkey')).toBe('$4\r\n\xff\x00\r\n\r\n');
    expect(testClient.send('GET', 'other')).toBe('$-1\r\n');
    expect(testClient.send('SET', '', '')).toBe('+OK\r\n');
    expect(testClient.send('GET', '')).toBe('$0\r\n\r\n');
  });

  it('are set conditionally', () => {
    expectReplies([
      ['SET a 1 XX', '$-1'],
      ['SET a 1 NX', '+OK'],
      ['SET a 2 nx', '$-1'],
      ['SET a 3 XX GET', '$1\r\n1'],
      ['SET a 4 GET', '$1\r\n3'],
      ['SET a 5 NX GET', '$1\r\n4'],
      ['SET b 6 NX GET', '$-1'],
      ['MGET a b c', '*3\r\n$1\r\n4\r\n$1\r\n6\r\n$-1'],
      ['SET a 1 NX XX', '-ERR syntax error'],
      ['SET a 1 FOO', '-ERR syntax error'],
      ['SETNX a 1', ':0'],
      ['SETNX c 1', ':1'],
      ['GETSET c 2', '$1\r\n1'],
      ['GETDEL c', '$1\r\n2'],
      ['GETDEL c', '$-1'],
    ]);
  });

  it('expire according to the options of SET', () => {
    const { port, send } = client();
    send('SET s 1 EX 10');
    send('SET ms 1 PX 10000');
    send(`SET sAt 1 EXAT ${port.nowMs / 1000 + 10}`);
    send(`SET msAt 1 PXAT ${port.nowMs + 10_000}`);
    for (const key of ['s', 'ms', 'sAt', 'msAt']) expect(send(`PTTL ${key}`)).toBe(':10000');
    send('SET s 2 KEEPTTL');
    send('SET ms 2');
    expect(send('TTL s')).toBe(':10');
    expect(send('TTL ms')).toBe(':-1');
    expect(send('TTL none')).toBe(':-2');
    port.nowMs += 9999;
    expect(send('EXISTS s ms sAt msAt')).toBe(':4');
    port.nowMs += 1;
    expect(send('EXISTS s ms sAt msAt')).toBe(':1');
  });

  it('with an expiry in the past are removed immediately', () => {
    expectReplies([
      ['SET a 1', '+OK'],
      ['SET a 2 PXAT 1', '+OK'],
      ['GET a', '$-1'],
      ['SET a 1', '+OK'],
      ['EXPIRE a -1', ':1'],
      ['EXISTS a', ':0'],
      ['SET a 1', '+OK'],
      ['EXPIRE a 0', ':1'],
      ['EXISTS a', ':0'],
    ]);
  });

  it('reject invalid expiry times', () => {
    const invalid = (name: string) => `-ERR invalid expire time in '${name}' command`;
    expectReplies([
      ['SET a 1 EX 0', invalid('set')],
      ['SET a 1 PX -1', invalid('set')],
      ['SET a 1 EXAT 0', invalid('set')],
      ['SET a 1 EX 9223372036854775807', invalid('set')],
      ['SET a 1 PX 9223372036854775807', invalid('set')],
      ['SET late 1 PX 9007199254740991', '+OK'],
      ['PEXPIREAT late 9223372036854775807', ':1'],
      ['PEXPIRETIME late', ':9007199254740991'],
      ['SETEX a 0 1', invalid('setex')],
      ['PSETEX a -5 1', invalid('psetex')],
      ['EXPIRE a 9223372036854775807', invalid('expire')],
      ['EXPIRE a -9223372036854776', invalid('expire')],
      ['EXPIREAT a -9223372036854776', invalid('expireat')],
      ['EXPIRE a -9223372036854775', ':0'],
      ['PEXPIRE a -9223372036854775808', ':0'],
      ['EXPIRE a 1 \xff\n', '-ERR Unsupported option \xff '],
      ['SET a 1 EX x', notAnInteger],
      ['SET a 1 EX 1.5', notAnInteger],
      ['SET a 1 EX', '-ERR syntax error'],
      ['SET a 1 EX 1 PX 1', '-ERR syntax error'],
      ['SET a 1 EX 1 KEEPTTL', '-ERR syntax error'],
      ['SET a 1 KEEPTTL EX 1', '-ERR syntax error'],
      ['EXISTS a', ':0'],
    ]);
  });

  it('support APPEND and STRLEN', () => {
    expectReplies([
      ['APPEND a abc', ':3'],
      ['APPEND a de', ':5'],
      ['GET a', '$5\r\nabcde'],
      ['STRLEN a', ':5'],
      ['STRLEN b', ':0'],
      ['SET e 1 EX 10', '+OK'],
      ['APPEND e 2', ':2'],
      ['TTL e', ':10'],
    ]);
  });

  it('are incremented and decremented within 64 bits', () => {
    expectReplies([
      ['INCR n', ':1'],
      ['INCRBY n 41', ':42'],
      ['DECR n', ':41'],
      ['DECRBY n 50', ':-9'],
      ['DECRBY n -9223372036854775807', ':9223372036854775798'],
      ['INCRBY n 100', '-ERR increment or decrement would overflow'],
      ['GET n', '$19\r\n9223372036854775798'],
      ['DECRBY n -9223372036854775808', '-ERR decrement would overflow'],
      ['INCRBY n x', notAnInteger],
      ['SET n abc', '+OK'],
      ['INCR n', notAnInteger],
    ]);
  });

  it('are incremented by decimal numbers exactly', () => {
    const notAFloat = '-ERR value is not a valid float';
    expectReplies([
      ['SET n 10.50', '+OK'],
      ['INCRBYFLOAT n 0.1', '$4\r\n10.6'],
      ['INCRBYFLOAT n -5', '$3\r\n5.6'],
      ['SET n 5.0e3 EX 10', '+OK'],
      ['INCRBYFLOAT n 2.0e2', '$4\r\n5200'],
      ['TTL n', ':10'],
      ['INCRBYFLOAT new .1', '$3\r\n0.1'],
      ['INCRBYFLOAT new .2', '$3\r\n0.3'],
      ['INCRBYFLOAT new -0.3', '$1\r\n0'],
      ['INCRBYFLOAT new 1e-17', '$19\r\n0.00000000000000001'],
      ['INCRBYFLOAT new 1e-18', '$19\r\n0.00000000000000001'],
      ['INCRBYFLOAT tiny 5e-18', '$19\r\n0.00000000000000001'],
      ['INCRBYFLOAT tiny -5e-18', '$1\r\n0'],
      ['INCRBYFLOAT n +inf', '-ERR increment would produce NaN or Infinity'],
      ['INCRBYFLOAT n e5', notAFloat],
      ['INCRBYFLOAT n .', notAFloat],
      ['INCRBYFLOAT n nan', notAFloat],
      ['INCRBYFLOAT n 1e99999', notAFloat],
      ['SET n x', '+OK'],
      ['INCRBYFLOAT n 1', notAFloat],
      ['SET n 9e4931', '+OK'],
      ['INCRBYFLOAT n 1e4931', '-ERR increment would produce NaN or Infinity'],
    ]);
  });

  it('support GETRANGE and SETRANGE', () => {
    expectReplies([
      ['SETRANGE a 3 xy', ':5'],
      ['GET a', '$5\r\n\0\0\0xy'],
      ['SET a 0123456789 EX 10', '+OK'],
      ['SETRANGE a 8 abc', ':11'],
      ['TTL a', ':10'],
      ['GETRANGE a -4 -1', '$4\r\n7abc'],
      ['GETRANGE a 9 100', '$2\r\nbc'],
      ['GETRANGE a -100 1', '$2\r\n01'],
      ['GETRANGE a 3 2', '$0\r\n'],
      ['GETRANGE a -100 -101', '$0\r\n'],
      ['SUBSTR a 1 2', '$2\r\n12'],
      ['GETRANGE nosuch 0 -1', '$0\r\n'],
      ['GETRANGE a 0 x', notAnInteger],
      ['SETRANGE a -1 x', '-ERR offset is out of range'],
      ['SETRANGE a 8388608 x', '-ERR string exceeds maximum allowed size (proto-max-bulk-len)'],
    ]);
    const { testClient } = client();
    expect(testClient.send('SETRANGE', 'a', '5', '')).toBe(':0\r\n');
    expect(testClient.send('EXISTS', 'a')).toBe(':0\r\n');
  });

  it('support GETEX', () => {
    const invalid = "-ERR invalid expire time in 'getex' command";
    expectReplies([
      ['GETEX a EX 10', '$-1'],
      ['GETEX a EX 0', '$-1'],
      ['SET a 1', '+OK'],
      ['GETEX a', '$1\r\n1'],
      ['GETEX a EX 10', '$1\r\n1'],
      ['TTL a', ':10'],
      ['GETEX a PERSIST', '$1\r\n1'],
      ['TTL a', ':-1'],
      ['GETEX a EX 0', invalid],
      ['GETEX a PX x', notAnInteger],
      ['GETEX a FOO', '-ERR syntax error'],
      ['GETEX a PERSIST EX 1', '-ERR syntax error'],
      ['GETEX a PXAT 1', '$1\r\n1'],
      ['EXISTS a', ':0'],
    ]);
  });

  it('support MSET, MSETNX, SETEX and PSETEX', () => {
    expectReplies([
      ['MSET a 1 b 2 a 3', '+OK'],
      ['MGET a b', '*2\r\n$1\r\n3\r\n$1\r\n2'],
      ['MSETNX new 1 a 1', ':0'],
      ['EXISTS new', ':0'],
      ['MSETNX new 1 new 2', ':1'],
      ['GET new', '$1\r\n2'],
      ['MSETNX new 1 new', wrongArityError('msetnx')],
      ['SETEX c 10 x', '+OK'],
      ['TTL c', ':10'],
      ['PSETEX c 1500 y', '+OK'],
      ['PTTL c', ':1500'],
    ]);
  });
});

describe('keys', () => {
  it('support DEL, EXISTS, TYPE, DBSIZE and FLUSHALL', () => {
    expectReplies([
      ['MSET a 1 b 2 c 3', '+OK'],
      ['DBSIZE', ':3'],
      ['EXISTS a a nosuch', ':2'],
      ['TOUCH a b', ':2'],
      ['TYPE a', '+string'],
      ['TYPE nosuch', '+none'],
      ['DEL a a nosuch', ':1'],
      ['UNLINK b', ':1'],
      ['FLUSHALL FOO', '-ERR syntax error'],
      ['FLUSHALL ASYNC', '+OK'],
      ['DBSIZE', ':0'],
      ['SET a 1', '+OK'],
      ['FLUSHDB', '+OK'],
      ['EXISTS a', ':0'],
    ]);
  });

  it('are renamed and copied with their expiries', () => {
    expectReplies([
      ['RENAME a b', '-ERR no such key'],
      ['SET a 1 EX 10', '+OK'],
      ['SET b 2', '+OK'],
      ['RENAMENX a b', ':0'],
      ['RENAME a b', '+OK'],
      ['MGET a b', '*2\r\n$-1\r\n$1\r\n1'],
      ['TTL b', ':10'],
      ['RENAME b b', '+OK'],
      ['RENAMENX b c', ':1'],
      ['COPY c d', ':1'],
      ['COPY c d DB 0', ':0'],
      ['TTL d', ':10'],
      ['SET c 3', '+OK'],
      ['COPY c d REPLACE', ':1'],
      ['TTL d', ':-1'],
      ['COPY c c', '-ERR source and destination objects are the same'],
      ['COPY c d DB 1', '-ERR DB index is out of range'],
      ['COPY c d DB', '-ERR syntax error'],
      ['COPY nosuch d REPLACE', ':0'],
      ['GET d', '$1\r\n3'],
    ]);
  });

  it('with long values are independent of their copies', () => {
    const { send } = client();
    const long = 'x'.repeat(5000);
    send(`SET a ${long}`);
    send('APPEND a 1');
    send('COPY a b');
    send('APPEND a 2');
    send('APPEND b 3');
    send('RENAME a c');
    send('APPEND c 4');
    expect(send('GETRANGE c -3 -1')).toBe('$3\r\n124');
    expect(send('GETRANGE b -2 -1')).toBe('$2\r\n13');
  });

  it('are found by SCAN, KEYS and RANDOMKEY', () => {
    const { send } = client();
    expect(send('RANDOMKEY')).toBe('$-1');
    expect(send('SCAN 0')).toBe('*2\r\n$1\r\n0\r\n*0');
    send('MSET user:1 a user:2 b Other c');
    const keysIn = (reply: string) =>
      reply.match(/user:1|user:2|Other/g)?.toSorted((a, b) => (a < b ? -1 : 1));
    expect(keysIn(send('SCAN 0'))).toEqual(['Other', 'user:1', 'user:2']);
    expect(keysIn(send('SCAN 0 MATCH user:* COUNT 100 TYPE string'))).toEqual(['user:1', 'user:2']);
    expect(send('SCAN 0 TYPE hash')).toBe('*2\r\n$1\r\n0\r\n*0');
    expect(keysIn(send('KEYS o*'))).toBeUndefined();
    expect(keysIn(send('KEYS [Ou]*[1r]'))).toEqual(['Other', 'user:1']);
    expect(keysIn(send('RANDOMKEY'))?.length).toBe(1);
    for (const [command, error] of [
      ['SCAN x', '-ERR invalid cursor'],
      ['SCAN 99999999999999999999', '-ERR invalid cursor'],
      ['SCAN 0 COUNT 0', '-ERR syntax error'],
      ['SCAN 0 COUNT x', notAnInteger],
      ['SCAN 0 MATCH', '-ERR syntax error'],
      ['SCAN 0 FOO 1', '-ERR syntax error'],
    ] as const) {
      expect(send(command), command).toBe(error);
    }
    expect(send('SCAN 18446744073709551615')).toBe('*2\r\n$1\r\n0\r\n*0');
  });

  it('are given expiries conditionally', () => {
    expectReplies([
      ['EXPIRE a 10', ':0'],
      ['SET a 1', '+OK'],
      ['EXPIRE a 10 XX', ':0'],
      ['EXPIRE a 10 GT', ':0'],
      ['EXPIRE a 10 NX', ':1'],
      ['EXPIRE a 5 NX', ':0'],
      ['EXPIRE a 5 GT', ':0'],
      ['PEXPIRE a 20000 GT', ':1'],
      ['PEXPIRE a 30000 LT', ':0'],
      ['TTL a', ':20'],
      ['PERSIST a', ':1'],
      ['PERSIST a', ':0'],
      ['TTL a', ':-1'],
      ['EXPIREAT a 1700000100', ':1'],
      ['EXPIRETIME a', ':1700000100'],
      ['PEXPIREAT a 1700000100001', ':1'],
      ['PEXPIRETIME a', ':1700000100001'],
      ['EXPIRE a 1 NX GT', '-ERR NX and XX, GT or LT options at the same time are not compatible'],
      ['EXPIRE a 1 GT LT', '-ERR GT and LT options at the same time are not compatible'],
      ['EXPIRE a 1 FOO', '-ERR Unsupported option FOO'],
      ['EXPIRE a x', notAnInteger],
    ]);
  });
});

describe('the connection', () => {
  it('speaks RESP2 until HELLO 3, and again after RESET', () => {
    const { send } = client();
    expect(send('HELLO')).toMatch(/^\*14\r\n\$6\r\nserver\r\n.*proto\r\n:2\r\n/s);
    expect(send('HELLO 3')).toMatch(/^%7\r\n\$6\r\nserver\r\n.*proto\r\n:3\r\n/s);
    expect(send('GET a')).toBe('_');
    expect(send('HELLO 4')).toBe('-NOPROTO unsupported protocol version');
    expect(send('HELLO x')).toBe('-ERR Protocol version is not an integer or out of range');
    expect(send('HELLO 3 FOO')).toBe("-ERR Syntax error in HELLO option 'FOO'");
    expect(send('RESET')).toBe('+RESET');
    expect(send('GET a')).toBe('$-1');
  });

  it('requires the password before any other command', () => {
    expectReplies(
      [
        ['GET a', '-NOAUTH Authentication required.'],
        ['PING', '-NOAUTH Authentication required.'],
        ['AUTH wrong', '-WRONGPASS invalid username-password pair or user is disabled.'],
        ['AUTH someone secret', '-WRONGPASS invalid username-password pair or user is disabled.'],
        ['AUTH default secre', '-WRONGPASS invalid username-password pair or user is disabled.'],
        ['AUTH a b c', '-ERR syntax error'],
        ['AUTH secret', '+OK'],
        ['PING', '+PONG'],
        ['RESET', '+RESET'],
        ['PING', '-NOAUTH Authentication required.'],
        ['AUTH default secret', '+OK'],
        ['PING', '+PONG'],
      ],
      { password: 'secret' },
    );
    const { send } = client({ password: 'secret' });
    expect(send('HELLO 3')).toMatch(/^-NOAUTH HELLO must be called with the client already/);
    expect(send('HELLO 3 AUTH default wrong')).toMatch(/^-WRONGPASS/);
    expect(send('HELLO 3 AUTH default secret SETNAME me')).toMatch(/^%7/);
    expect(send('CLIENT GETNAME')).toBe('$2\r\nme');
  });

  it('reports an error for AUTH if no password is configured', () => {
    const { send } = client();
    expect(send('AUTH any')).toMatch(
      /^-ERR AUTH <password> called without any password configured/,
    );
    expect(send('AUTH default any')).toBe('+OK');
  });

  it('has one database', () => {
    expectReplies([
      ['SELECT 0', '+OK'],
      ['SELECT 1', '-ERR DB index is out of range'],
      ['SELECT x', notAnInteger],
    ]);
  });

  it('describes itself with CLIENT', () => {
    const { port, send } = client();
    expect(send('CLIENT ID')).toBe(':1');
    expect(send('CLIENT GETNAME')).toBe('$-1');
    expect(send('CLIENT SETNAME me')).toBe('+OK');
    expect(send('CLIENT SETINFO LIB-NAME lib')).toBe('+OK');
    expect(send('CLIENT SETINFO lib-ver 1.2')).toBe('+OK');
    expect(send('CLIENT SETINFO foo 1')).toBe("-ERR Unrecognized option 'foo'");
    expect(send('CLIENT NO-EVICT on')).toBe('+OK');
    expect(send('CLIENT NO-TOUCH maybe')).toBe('-ERR syntax error');
    port.nowMs += 3000;
    const line = send('CLIENT INFO');
    expect(line).toMatch(
      /id=1 addr=client:1 laddr=server:6379 fd=-1 name=me age=3 idle=0 flags=e db=0/,
    );
    expect(line).toMatch(/cmd=client\|info user=default redir=-1 resp=2 lib-name=lib lib-ver=1.2/);
    const { testClient } = client();
    expect(testClient.send('CLIENT', 'SETNAME', 'a b')).toMatch(/^-ERR Client names cannot/);
    expect(testClient.send('CLIENT', 'SETNAME', '\xff\n')).toMatch(/^-ERR Client names cannot/);
  });

  it('lists and kills other connections', () => {
    const { connect, send } = client();
    const [second, third] = [connect(), connect()];
    expect(send('CLIENT LIST').match(/id=/g)?.length).toBe(3);
    expect(send('CLIENT LIST TYPE pubsub')).toBe('$0\r\n');
    expect(send('CLIENT LIST ID 2 9').match(/id=\d/g)).toEqual(['id=2']);
    expect(send('CLIENT LIST TYPE foo')).toBe("-ERR Unknown client type 'foo'");
    expect(send('CLIENT LIST FOO')).toBe('-ERR syntax error');
    expect(send('CLIENT KILL nowhere:1')).toBe('-ERR No such client');
    expect(send('CLIENT KILL client:2')).toBe('+OK');
    expect([second.isKilled, third.isKilled]).toEqual([true, false]);
    expect(send('CLIENT KILL ID 3 TYPE normal SKIPME yes')).toBe(':1');
    expect(third.isKilled).toBe(true);
    expect(send('CLIENT KILL ID 0')).toBe('-ERR client-id should be greater than 0');
    expect(send('CLIENT KILL ID 1')).toBe(':0');
  });

  it('tells subscribers from other clients by their type', () => {
    const { connect, send } = client();
    const [subscribed, other] = [connect(), connect()];
    subscribed.connection.client.subscriber = { isSubscribed: true, leave() {} } as Subscriber;
    expect(send('CLIENT KILL TYPE pubsub')).toBe(':1');
    expect([subscribed.isKilled, other.isKilled]).toEqual([true, false]);
  });

  it('replies to a client that kills itself, and closes', () => {
    const { send, testClient } = client();
    expect(send('CLIENT KILL ID 1 SKIPME no')).toBe(':1');
    expect(testClient.isClosed).toBe(true);
  });

  it('suppresses replies according to CLIENT REPLY', () => {
    const { testClient } = client();
    const replies = testClient.sendRaw(
      'CLIENT REPLY SKIP\r\nSET a 1\r\nGET a\r\nCLIENT REPLY OFF\r\nSET a 2\r\nGET a\r\nFOO\r\n' +
        'CLIENT REPLY SKIP\r\nPING\r\nCLIENT REPLY ON\r\nGET a\r\n',
    );
    expect(replies).toBe('$1\r\n1\r\n+OK\r\n$1\r\n2\r\n');
  });

  it('closes after QUIT without running later commands', () => {
    const { testClient, port } = client();
    expect(testClient.sendRaw('SET a 1\r\nQUIT\r\nSET b 1\r\n')).toBe('+OK\r\n+OK\r\n');
    expect(testClient.isClosed).toBe(true);
    expect(port.store.counts().keys).toBe(1);
  });
});

describe('the server', () => {
  it('answers PING, ECHO and TIME', () => {
    expectReplies([
      ['PING', '+PONG'],
      ['PING hello', '$5\r\nhello'],
      ['ECHO hello', '$5\r\nhello'],
      ['TIME', '*2\r\n$10\r\n1700000000\r\n$1\r\n0'],
    ]);
  });

  it('has the INFO that clients look for', () => {
    const { port, send } = client();
    send('MSET a 1 b 2');
    send('EXPIRE a 10');
    port.nowMs += 5000;
    const info = send('INFO');
    for (const line of [
      '# Server',
      'redis_version:7.4.0',
      'redis_mode:standalone',
      'uptime_in_seconds:5',
      'connected_clients:1',
      'loading:0',
      'role:master',
      'db0:keys=2,expires=1,avg_ttl=0',
      '# Raftchart',
      'id:local',
      'raftchart_role:leader',
      'used_memory:3145728',
      'total_commands_processed:3',
    ]) {
      expect(info).toContain(`${line}\r\n`);
    }
    // Clients use the last of two lines with the same name.
    const names = info.match(/^\w+(?=:)/gm) ?? [];
    expect(new Set(names).size).toBe(names.length);
    expect(send('INFO raftchart')).toContain('\r\nrole:leader\r\n');
    expect(send('INFO keyspace')).toMatch(/^\$\d+\r\n# Keyspace\r\ndb0:[^#]*$/);
    expect(send('INFO replication RAFTCHART').match(/# \w+/g)).toEqual([
      '# Replication',
      '# Raftchart',
    ]);
    send('CONFIG RESETSTAT');
    expect(send('INFO stats')).toContain('total_commands_processed:1\r\n');
  });

  it('counts error replies by their code, for a limited number of codes', () => {
    const { send, testClient } = client();
    const failWith = (text: string) => testClient.send('EVAL', 'return {err=ARGV[1]}', '0', text);
    for (const line of ['SET a x', 'NOSUCH', 'MULTI', 'INCR a', 'LPOP a', 'EXEC']) send(line);
    failWith('TRYAGAIN later');
    failWith('no:code here');
    expect(send('INFO errorstats').match(/errorstat_.*/gu)).toEqual([
      'errorstat_ERR:count=3',
      'errorstat_WRONGTYPE:count=1',
      'errorstat_TRYAGAIN:count=1',
    ]);
    send('CONFIG RESETSTAT');
    for (let n = 0; n < 130; n++) failWith(`CODE${n} text`);
    expect(send('INFO errorstats').match(/errorstat_/gu)).toHaveLength(128);
    expect(send('INFO stats')).toContain('total_error_replies:130\r\n');
  });

  it('stores settings, and rejects changes to read-only ones', () => {
    expectReplies([
      ['CONFIG GET save', '*2\r\n$4\r\nsave\r\n$0\r\n'],
      ['CONFIG GET APPENDONLY', '*2\r\n$10\r\nappendonly\r\n$3\r\nyes'],
      ['CONFIG SET foo bar', '+OK'],
      ['CONFIG GET fo*', '*2\r\n$3\r\nfoo\r\n$3\r\nbar'],
      ['CONFIG GET nosuch', '*0'],
      [
        'CONFIG SET maxclients 5',
        "-ERR CONFIG SET failed (possibly related to argument 'maxclients') - " +
          "can't set immutable config",
      ],
    ]);
  });

  it('describes its commands', () => {
    const { send } = client();
    expect(send('COMMAND COUNT')).toBe(`:${redisCommands.length}`);
    expect(send('COMMAND')).toMatch(new RegExp(`^\\*${redisCommands.length}\r\n\\*10\r\n`));
    expect(send('COMMAND INFO get nosuch')).toBe(
      '*2\r\n*10\r\n$3\r\nget\r\n:2\r\n*2\r\n+readonly\r\n+fast\r\n:1\r\n:1\r\n:1\r\n' +
        '*3\r\n+@read\r\n+@string\r\n+@fast\r\n*0\r\n*0\r\n*0\r\n$-1',
    );
    expect(send('COMMAND DOCS get nosuch')).toMatch(
      /^\*2\r\n\$3\r\nget\r\n\*6\r\n\$7\r\nsummary.*group\r\n\$6\r\nstring.*arguments\r\n\*1\r\n/s,
    );
    expect(send('COMMAND DOCS exec client|id')).toMatch(
      /group\r\n\$12\r\ntransactions.*connection/s,
    );
    expect(send('ROLE')).toBe('*3\r\n$6\r\nmaster\r\n:0\r\n*0');
    expect(send('COMMAND GETKEYS mset a 1 b 2')).toBe('*2\r\n$1\r\na\r\n$1\r\nb');
    expect(send('COMMAND GETKEYS del a b')).toBe('*2\r\n$1\r\na\r\n$1\r\nb');
    expect(send('COMMAND GETKEYS ping')).toBe('-ERR The command has no key arguments');
    expect(send('COMMAND GETKEYS nosuch')).toBe('-ERR Invalid command specified');
    expect(send('COMMAND GETKEYS get')).toBe(
      '-ERR Invalid number of arguments specified for command',
    );
    expect(send('COMMAND LIST')).toMatch(
      new RegExp(`^\\*${withSubcommands(redisCommands).length}\r\n`),
    );
    expect(send('COMMAND LIST FILTERBY PATTERN g?t')).toBe('*1\r\n$3\r\nget');
    expect(send('COMMAND LIST FILTERBY ACLCAT read')).toMatch(/\r\nmget/);
    expect(send('COMMAND LIST FILTERBY MODULE x')).toBe('*0');
    expect(send('COMMAND LIST FOO')).toBe('-ERR syntax error');
  });

  it('has the stubs that test suites call', () => {
    expectReplies([
      ['FUNCTION FLUSH', '+OK'],
      ['FUNCTION FLUSH ASYNC', '+OK'],
      ['FUNCTION FLUSH NOW', '-ERR syntax error'],
      ['DEBUG SLEEP 0', '+OK'],
    ]);
  });
});

it('the host knows the names of exactly the commands that the store adds', () => {
  const hostNames = new Set(withSubcommands(adminCommandTable).map(({ name }) => name));
  const added = withSubcommands(redisCommands).filter(({ name }) => !hostNames.has(name));
  expect([...dataCommandNames]).toEqual(added.map(({ name }) => name).sort());
});
