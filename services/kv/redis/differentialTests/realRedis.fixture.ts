/** A real `redis-server`, which tests use as the reference, and a parser of its replies. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { eventually } from '../../../../testSupport/eventually.js';
import { probe } from '../../../../testSupport/programs.js';
import { encodeWords } from '../../testSupport/testClient.fixture.js';
import type { Words } from './commands.fixture.js';

/** A command, with one character for each byte. */
export type { Words };

/**
 * A parsed reply. A scalar is RESP's type character and its text, such as `:1` or `$abc`. An
 * aggregate is its type character and its elements. The nulls of RESP2 are `_$` and `_*`.
 */
export type Resp = string | readonly Resp[];

/** Redis 7.0. Other releases word some errors and numbers differently. */
export const redis70 = probe('redis-server 7.0', ['redis-server', '--version'], /v=7\.0\./u);

export interface RealRedis {
  /** Sends the commands as one pipeline, which must not end inside MULTI. */
  send(commands: readonly Words[]): Promise<Resp[]>;
  stop(): Promise<void>;
}

const endMarker = 'end of the pipeline';

export async function startRealRedis(): Promise<RealRedis> {
  const folder = mkdtempSync(join(tmpdir(), 'redis-'));
  const path = join(folder, 'socket');
  const options = ['--port', '0', '--unixsocket', path, '--save', '', '--databases', '1'];
  const server = spawn('redis-server', [...options, '--enable-debug-command', 'yes'], {
    cwd: folder,
    env: { ...process.env, LC_ALL: 'C' },
    stdio: 'ignore',
  });
  const exited = once(server, 'exit');
  let socket: Socket;
  await eventually(async () => {
    socket = connect(path).setEncoding('latin1');
    await once(socket, 'connect');
  });
  return {
    send: (commands) =>
      new Promise((resolve, reject) => {
        const chunks: string[] = [];
        let tail = '';
        socket.removeAllListeners('data').removeAllListeners('close');
        socket.on('close', () => reject(new Error('redis-server closed the connection')));
        socket.on('data', (text: string) => {
          chunks.push(text);
          tail = (tail + text).slice(-endMarker.length - 2);
          if (tail.startsWith(endMarker)) resolve(parseReplies(chunks.join('')).slice(0, -1));
        });
        socket.write([...commands, ['echo', endMarker]].map(encodeWords).join(''), 'latin1');
      }),
    async stop() {
      socket.destroy();
      server.kill('SIGKILL');
      await exited;
      rmSync(folder, { recursive: true });
    },
  };
}

/** Parses complete replies of RESP2 or RESP3. */
export function parseReplies(text: string): Resp[] {
  let offset = 0;
  function parseReply(): Resp {
    const lineEnd = text.indexOf('\r\n', offset);
    if (lineEnd < 0) throw new Error(`A reply is incomplete: ${text.slice(-200)}`);
    const [type, line] = [text[offset]!, text.slice(offset + 1, lineEnd)];
    offset = lineEnd + 2;
    if (!'$=*~%>'.includes(type)) return type + line;
    const length = Number(line);
    if (length < 0) return `_${type}`;
    if (type === '$' || type === '=') {
      offset += length + 2;
      return type + text.slice(lineEnd + 2, offset - 2);
    }
    return [type, ...Array.from({ length: type === '%' ? 2 * length : length }, parseReply)];
  }
  const replies: Resp[] = [];
  while (offset < text.length) replies.push(parseReply());
  return replies;
}
