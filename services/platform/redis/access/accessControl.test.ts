/** Users of an ACL file, as a client sees them. */
import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { redisCommands } from '../../../kv/redis/commands/commandTable.js';
import { localPort } from '../../../kv/testSupport/commandPort.contract.js';
import {
  type FrontEndOptions,
  type TestClient,
  testFrontEnd,
} from '../../../kv/testSupport/testClient.fixture.js';
import { checkRedisAuth, loadRedisUsers } from '../checkRedisAuth.js';
import { withSubcommands } from '../commands/command.js';
import { sha256 } from '../nodeRedisServer.js';

const acl = [
  'user admin on >root ~* &* +@all',
  'user reader on >look ~* +@read',
  'user app on >work ~app:* %R~shared:* &news.* +@all -@dangerous +keys',
  'user monitor on >see +raftchart|status',
  'user retired off >old ~* +@all',
].join('\n');

const lineOf = (client: TestClient, ...words: readonly string[]) =>
  client.send(...words).replace(/\r\n$/u, '');

function start(options: FrontEndOptions = { acl }) {
  const { frontEnd, notices, connect } = testFrontEnd(localPort(), options);
  const logIn = (user?: string, password?: string) => {
    const client = connect();
    const send = (line: string | readonly string[]) =>
      lineOf(client, ...(typeof line === 'string' ? line.split(' ') : line));
    if (user !== undefined) expect(send(['AUTH', user, password!])).toBe('+OK');
    return Object.assign(send, { client });
  };
  return { frontEnd, notices, logIn };
}

const noKey = /^-NOPERM .* keys used as arguments/u;
const noCommand = /^-NOPERM .* to run the/u;

describe('a login', () => {
  it('is needed if the file has no default user, and fails for a disabled or unknown one', () => {
    const { logIn, frontEnd, notices } = start();
    const send = logIn();
    expect(send('GET a')).toMatch(/^-NOAUTH/u);
    for (const line of ['AUTH root', 'AUTH admin look', 'AUTH retired old', 'AUTH hunter2 x'])
      expect(send(line), line).toMatch(/^-WRONGPASS/u);
    expect(frontEnd.totals.failedLogins).toBe(4);
    expect(notices.join()).not.toContain('hunter2');
    expect(send('HELLO 3 AUTH app work')).toMatch(/^%7/u);
    expect(send('ACL WHOAMI')).toBe('$3\r\napp');
    expect(send('CLIENT INFO')).toContain(' user=app ');
    expect(send('RESET')).toBe('+RESET');
    expect(send('GET app:1')).toMatch(/^-NOAUTH/u);
  });

  it('accepts hashed passwords, several passwords, and text beyond ASCII', () => {
    const hash = createHash('sha256').update('first').digest('hex');
    const { logIn } = start({ acl: `user zoë on #${hash} >sécond ~é* +@all` });
    const bytewise = (text: string) => Buffer.from(text).toString('latin1');
    logIn(bytewise('zoë'), 'first');
    const send = logIn(bytewise('zoë'), bytewise('sécond'));
    expect(send(['SET', bytewise('été'), '1'])).toBe('+OK');
    expect(send('ACL LIST')).toContain(`#${hash}`);
    expect(send('ACL LIST')).not.toContain('cond');
    expect(logIn()(['AUTH', bytewise('zoë'), hash])).toMatch(/^-WRONGPASS/u);
  });

  it('waits longer after each failure, also on a new connection and if it is correct', () => {
    let nowMs = 0;
    const timers: { ms: number; run: () => void }[] = [];
    const schedule = (ms: number, run: () => void) => (timers.push({ ms, run }), () => {});
    const { logIn } = start({ acl, clock: { monotonicMs: () => nowMs, schedule } });
    const pipelined = logIn().client;
    expect(pipelined.sendRaw('AUTH app a\r\nAUTH app b\r\n')).toBe('');
    expect(timers).toHaveLength(1);
    timers[0]!.run();
    expect(pipelined.tick()).toMatch(/^-WRONGPASS[^\n]*\n$/u);
    for (let attempt = 0; attempt < 5; attempt++) logIn()('HELLO 3 AUTH app c');
    const correct = logIn();
    expect(correct('AUTH app work')).toBe('');
    expect(timers.map(({ ms }) => ms)).toEqual([50, 100, 200, 400, 800, 1000, 1000, 1000]);
    timers.at(-1)!.run();
    expect(correct.client.tick()).toBe('+OK\r\n');
    logIn('admin', 'root');
    nowMs += 60_000;
    logIn('app', 'work');
  });

  it('cannot be guessed in a transaction', () => {
    const send = start().logIn('app', 'work');
    for (const line of ['MULTI', 'AUTH admin a', 'AUTH admin root']) send(line);
    expect(send('EXEC')).toMatch(/^\*2\r\n-WRONGPASS.*\r\n-ERR a login has failed recently/u);
    expect(send('ACL WHOAMI')).toBe('$3\r\napp');
  });
});

describe('a user', () => {
  it('who only reads can run no command that writes or administers', () => {
    const { logIn, frontEnd } = start();
    const send = logIn('reader', 'look');
    expect(send('GET a')).toBe('$-1');
    const others = withSubcommands(redisCommands).filter(
      ({ flags, run }) => run && !flags.includes('readonly') && !flags.includes('no_auth'),
    );
    for (const { name, arity } of others) {
      const words = name.split('|');
      while (words.length < Math.abs(arity)) words.push('0');
      expect(send(words), name).toMatch(/NOPERM .* to run the/u);
    }
    expect(frontEnd.totals.deniedCommands).toBe(others.length);
  });

  it('needs the right to every key of a command', () => {
    const send = start().logIn('app', 'work');
    expect(send('MSET app:1 other app:2 other')).toBe('+OK');
    expect(send('GET shared:1')).toBe('$-1');
    const lines = [
      'GET other',
      'GET APP:1',
      'SET shared:1 x',
      'MSET app:1 x other x',
      'RENAME app:1 other',
      'WATCH app:1 other',
      'ZUNIONSTORE app:3 2 app:4 other',
      'ZUNIONSTORE other 1 app:4',
      'XREAD COUNT 1 STREAMS app:5 other 0 0',
    ];
    for (const line of lines) expect(send(line), line).toMatch(noKey);
    // As in Redis, key patterns do not apply to commands without keys.
    expect(send('KEYS nothing')).toBe('*0');
    expect(send('FLUSHALL')).toMatch(noCommand);
  });

  it('has a transaction discarded by a denied command', () => {
    const send = start().logIn('app', 'work');
    send('MULTI');
    expect(send('SET app:1 x')).toBe('+QUEUED');
    expect(send('SET other x')).toMatch(noKey);
    expect(send('EXEC')).toMatch(/^-EXECABORT/u);
    expect(send('GET app:1')).toBe('$-1');
  });

  it('needs a separate right for each administrative command', () => {
    const { logIn } = start();
    const lines = [
      'RAFTCHART TRANSFER',
      'RAFTCHART BACKUP 0',
      'CONFIG GET *',
      'CLIENT KILL ID 1',
      'ACL LIST',
    ];
    for (const send of [logIn('app', 'work'), logIn('monitor', 'see')])
      for (const line of lines) expect(send(line), line).toMatch(noCommand);
    expect(logIn('monitor', 'see')('RAFTCHART STATUS')).not.toMatch(/NOPERM/u);
    const admin = logIn('admin', 'root');
    expect(admin('ACL DRYRUN app SET app:1 x')).toBe('+OK');
    expect(admin('ACL DRYRUN app SET other x')).toContain('no permissions');
    expect(admin('ACL GETUSER app')).toContain('~app:* %R~shared:*');
    expect(admin('ACL SETUSER app nopass')).toMatch(/^-ERR .*ACL LOAD/u);
  });
});

describe('ACL LOAD', () => {
  it('closes the connections of changed users, and keeps the users if the file is invalid', () => {
    let text = acl;
    const { logIn } = start({ acl: () => text });
    const [admin, app, reader] = [
      logIn('admin', 'root'),
      logIn('app', 'work'),
      logIn('reader', 'look'),
    ];
    text = `${acl}\nuser late on >new +typo`;
    expect(admin('ACL LOAD')).toMatch(/^-ERR .*line 6.*previous users stay/u);
    text = acl.replace('>work', '>changed');
    expect(admin('ACL LOAD')).toBe('+OK');
    expect([app.client.isKilled, reader.client.isKilled]).toEqual([true, false]);
    expect(logIn()('AUTH app work')).toMatch(/^-WRONGPASS/u);
    logIn('app', 'changed');
  });
});

describe('an ACL file', () => {
  it.each([
    ['user a on >secret (+get ~a*)', /line 1: rule "\(\+get" of user a is not supported/u],
    ['user a %W~a*', /is not supported/u],
    ['user a +get|a', /does not have/u],
    ['\n\nuser a -flushal', /line 3: rule "-flushal"/u],
    ['user a +@reed', /unknown category/u],
    ['user a on >two secret', /rule number 3 of user a is unknown/u],
    ['user a >secret # comment', /a comment needs its own line/u],
    ['user a <secret', /was not added/u],
    ['user a\nuser a', /defined twice/u],
    ['usr a on >secret', /user NAME RULE/u],
    ['user a on >secret\u00A0-@all', /a space other than/u],
    ['# nothing', /defines no user/u],
  ])('is refused: %j', (text, message) => {
    expect(checkRedisAuth({ acl: text })).toMatch(message);
    expect(checkRedisAuth({ acl: text })).not.toContain('secret');
  });

  it('may be as Redis or an editor saves it, and its rules apply in order', () => {
    const saved =
      '\uFEFF# users\r\n\r\n  user a\ton sanitize-payload >p ~* ' +
      'resetkeys ~k resetchannels -@all +@STRING -Set \r\n';
    const send = start({ acl: saved }).logIn('a', 'p');
    expect(send('APPEND k x')).toBe(':1');
    expect(send('APPEND other x')).toMatch(noKey);
    expect(send('SET k x')).toMatch(noCommand);
  });

  it('may name commands and categories that only Redis has', () => {
    const acl = 'user a on >p ~* +@all -shutdown -acl|setuser +geoadd -json.set -@search -get';
    const send = start({ acl: `${acl} -select +select|0` }).logIn('a', 'p');
    expect([send('SET k x'), send('SELECT 0')]).toEqual(['+OK', '+OK']);
    expect(send('GET k')).toMatch(noCommand);
  });

  it('may have the hash of the password option, whose final newline is optional', () => {
    const acl = `user default on #${sha256(Buffer.from('secret'))}`;
    for (const password of ['secret', 'secret\n'])
      expect(checkRedisAuth({ acl, password }, sha256)).toBeUndefined();
    expect(checkRedisAuth({ acl, password: 'other' }, sha256)).toContain('another password');
    const { passwords } = loadRedisUsers({ password: 'secret\n' }).get('default')!;
    expect(passwords).toEqual(['secret', 'secret\n']);
  });

  it('must not leave the port open to other machines, or contradict the password', () => {
    const redisHost = '0.0.0.0';
    expect(checkRedisAuth({ redisHost, acl })).toBeUndefined();
    expect(checkRedisAuth({ redisHost, acl: 'user a on nopass' })).toMatch(
      /no password as user a/u,
    );
    expect(checkRedisAuth({ acl: 'user default on nopass', password: 'p' })).toMatch(/remove one/u);
    start({ acl, password: 'p' }).logIn('default', 'p');
  });
});
