/**
 * Test clients for the Redis front end: connections without sockets, on any port, with event-loop
 * ticks under the test's control.
 */

import { createHash } from 'node:crypto';
import { ManualClock } from '../../../testSupport/manualClock.js';
import {
  AccessControl,
  type AccessControlOptions,
} from '../../platform/redis/access/accessControl.js';
import { loadRedisUsers } from '../../platform/redis/checkRedisAuth.js';
import { ClientMemory } from '../../platform/redis/clientMemory.js';
import type { CommandPort } from '../../platform/redis/commandPort.js';
import { CommandStats } from '../../platform/redis/commandStats.js';
import { type ConnectionOutput, RedisConnection } from '../../platform/redis/connection.js';
import { ErrorCounts } from '../../platform/redis/errorCounts.js';
import { defaultRedisLimits, type RedisLimits } from '../../platform/redis/limits.js';
import { latin1, latin1Bytes } from '../../platform/redis/protocol/latin1.js';
import { ReplyWriter } from '../../platform/redis/respReply.js';
import { type ClientState, type FrontEnd, zeroTotals } from '../../platform/redis/session.js';
import { ConfigSettings } from '../../platform/redis/settings.js';
import { kvRedisService } from '../service/kvFrontEnd.js';

export interface FrontEndOptions {
  readonly password?: string;
  readonly acl?: string | (() => string);
  /** The clock of the delays after failed logins. By default, they end at once. */
  readonly clock?: AccessControlOptions['clock'];
  /** The clock of blocking commands and stalled clients. By default, it stands still. */
  readonly waiterClock?: ManualClock;
  readonly isForClusters?: boolean;
  readonly announce?: string;
  readonly limits?: Partial<RedisLimits>;
}

export interface TestClient {
  readonly connection: RedisConnection;
  /** Sends raw bytes and returns the replies written by the next tick. */
  sendRaw(bytes: string): string;
  /** Sends a command as a RESP array and returns the replies written by the next tick. */
  send(...words: readonly string[]): string;
  /** Runs one event-loop tick and returns the replies written. */
  tick(): string;
  /** Whether the connection was closed gracefully. */
  readonly isClosed: boolean;
  readonly isKilled: boolean;
  readonly isPaused: boolean;
  /** While `isStalled`, the client reads nothing, and written bytes accumulate in `unsentBytes`. */
  isStalled: boolean;
  unsentBytes: number;
}

const immediateClock: AccessControlOptions['clock'] = {
  monotonicMs: () => 0,
  schedule(_ms, run) {
    run();
    return () => {};
  },
};

/** Creates a front end whose connections share `port`. */
export function testFrontEnd(port: CommandPort, options: FrontEndOptions = {}) {
  const limits = { ...defaultRedisLimits, ...options.limits };
  const clients = new Map<number, ClientState>();
  const notices: string[] = [];
  const { password, acl, clock = immediateClock, waiterClock = new ManualClock() } = options;
  const access = new AccessControl({
    loadUsers: () => loadRedisUsers({ password, acl }),
    hasAclFile: acl !== undefined,
    clock,
    sha256: (bytes) => createHash('sha256').update(bytes).digest('hex'),
  });
  const usersError = access.reload();
  if (usersError !== undefined) throw usersError;
  const frontEnd: FrontEnd = {
    port,
    limits,
    isForClusters: options.isForClusters ?? false,
    access,
    usesTls: false,
    settings: new ConfigSettings({ maxclients: String(limits.clientsMax) }, port.memory),
    clients,
    tcpPort: () => 6379,
    announce: options.announce,
    report: (line) => notices.push(line),
    service: kvRedisService({
      port,
      clock: waiterClock,
      random: () => 0.5,
      report: (line) => notices.push(line),
    }),
    startedMs: port.wallMs(),
    monotonicMs: () => port.wallMs(),
    schedule: (ms, run) => waiterClock.schedule(ms, run),
    memory: () => ({ usedBytes: 3 * 1024 * 1024, residentBytes: 5 * 1024 * 1024 }),
    random: () => 0.5,
    clientMemory: new ClientMemory(options.limits?.clientBytesMax ?? 0, () => {}),
    totals: zeroTotals(),
    errors: new ErrorCounts(),
    commandStats: new CommandStats(),
  };
  const writer = new ReplyWriter(frontEnd.errors);
  return { frontEnd, notices, connect: () => connect(frontEnd, clients, writer) };
}

function connect(
  frontEnd: FrontEnd,
  clients: Map<number, ClientState>,
  writer: ReplyWriter,
): TestClient {
  const state = {
    isClosed: false,
    isKilled: false,
    isPaused: false,
    isStalled: false,
    unsentBytes: 0,
    isFlushScheduled: false,
    written: '',
  };
  const id = clients.size + 1;
  const connectionOptions = { id, address: `client:${id}`, localAddress: 'server:6379' };
  const connection = new RedisConnection(
    frontEnd,
    fakeSocket(state, () => clients.delete(id)),
    connectionOptions,
  );
  clients.set(id, connection.client);

  const tick = (): string => {
    while (state.isFlushScheduled) {
      state.isFlushScheduled = false;
      connection.flush(writer);
    }
    const written = state.written;
    state.written = '';
    return written;
  };
  const sendRaw = (bytes: string): string => {
    connection.push(latin1Bytes(bytes));
    return tick();
  };
  const send = (...words: readonly string[]) => sendRaw(encodeWords(words));
  return Object.assign(state, { connection, tick, sendRaw, send });
}

interface SocketState {
  isStalled: boolean;
  isClosed: boolean;
  isKilled: boolean;
  isPaused: boolean;
  unsentBytes: number;
  isFlushScheduled: boolean;
  written: string;
}

function fakeSocket(state: SocketState, onClosed: () => void): ConnectionOutput {
  return {
    write: (bytes) => {
      state.written += latin1(bytes);
      if (state.isStalled) state.unsentBytes += bytes.length;
    },
    unsentBytes: () => state.unsentBytes,
    pause: () => {
      state.isPaused = true;
    },
    resume: () => {
      state.isPaused = false;
    },
    scheduleFlush: () => {
      state.isFlushScheduled = true;
    },
    close: () => {
      state.isClosed = true;
      onClosed();
    },
    kill: () => {
      state.isKilled = true;
      onClosed();
    },
  };
}

/** Encodes a request as a RESP array. */
export function encodeWords(words: readonly string[]): string {
  return `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;
}
