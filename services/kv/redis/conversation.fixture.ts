/**
 * Test clients for the Redis front end: connections without sockets, on any port, with event-loop
 * ticks under the test's control.
 */

import { latin1, latin1Bytes } from '../store/latin1.js';
import type { CommandPort } from './commandPort.js';
import { Connection, type ConnectionOutput } from './connection.js';
import { defaultLimits, type FrontLimits } from './limits.js';
import { ReplyWriter } from './respReply.js';
import type { Client, Front } from './session.js';
import { Settings } from './settings.js';

export interface FrontOptions {
  readonly password?: string;
  readonly isForClusters?: boolean;
  readonly limits?: Partial<FrontLimits>;
}

export interface Conversation {
  readonly connection: Connection;
  /** Sends raw bytes and returns the replies written by the next tick. */
  say(bytes: string): string;
  /** Sends a command as a RESP array and returns the replies written by the next tick. */
  ask(...words: readonly string[]): string;
  /** Runs one event-loop tick and returns the replies written. */
  turn(): string;
  /** Whether the connection was closed gracefully. */
  readonly isClosed: boolean;
  readonly isKilled: boolean;
  readonly isPaused: boolean;
  /** While `isStalled`, the client reads nothing, and written bytes accumulate in `unsentBytes`. */
  isStalled: boolean;
  unsent: number;
}

/** Creates a front end whose connections share `port`. */
export function testFront(port: CommandPort, options: FrontOptions = {}) {
  const limits = { ...defaultLimits, ...options.limits };
  const clients = new Map<number, Client>();
  const front: Front = {
    port,
    limits,
    isForClusters: options.isForClusters ?? false,
    password: options.password,
    settings: new Settings({ maxclients: String(limits.clientsMax) }),
    clients,
    tcpPort: 6379,
    startedMs: port.wallMs(),
    memory: () => ({ usedBytes: 3 * 1024 * 1024, residentBytes: 5 * 1024 * 1024 }),
    random: () => 0.5,
    totals: { connections: 0, commands: 0 },
  };
  return { front, connect: () => connect(front, clients) };
}

function connect(front: Front, clients: Map<number, Client>): Conversation {
  const writer = new ReplyWriter();
  const state = {
    isClosed: false,
    isKilled: false,
    isPaused: false,
    isStalled: false,
    unsent: 0,
    isAwake: false,
    written: '',
  };
  const id = clients.size + 1;
  const place = { id, address: `client:${id}`, localAddress: 'server:6379' };
  const connection = new Connection(
    front,
    outputTo(state, () => clients.delete(id)),
    place,
  );
  clients.set(id, connection.client);

  const turn = (): string => {
    while (state.isAwake) {
      state.isAwake = false;
      connection.flush(writer);
    }
    const all = state.written;
    state.written = '';
    return all;
  };
  const say = (bytes: string): string => {
    connection.push(latin1Bytes(bytes));
    return turn();
  };
  const ask = (...words: readonly string[]) => say(encodeWords(words));
  return Object.assign(state, { connection, turn, say, ask });
}

interface State {
  isStalled: boolean;
  isClosed: boolean;
  isKilled: boolean;
  isPaused: boolean;
  unsent: number;
  isAwake: boolean;
  written: string;
}

function outputTo(state: State, leave: () => void): ConnectionOutput {
  return {
    write: (bytes) => {
      state.written += latin1(bytes);
      if (state.isStalled) state.unsent += bytes.length;
    },
    unsentBytes: () => state.unsent,
    pause: () => {
      state.isPaused = true;
    },
    resume: () => {
      state.isPaused = false;
    },
    wake: () => {
      state.isAwake = true;
    },
    close: () => {
      state.isClosed = true;
      leave();
    },
    kill: () => {
      state.isKilled = true;
      leave();
    },
  };
}

/** Encodes a request as a RESP array. */
export function encodeWords(words: readonly string[]): string {
  return `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;
}
