/**
 * The Redis clients of a simulated run. Each client pipelines its requests on one connection, and
 * fails over to the next process when that connection closes. No client retries a request.
 */

import { sha1Hex } from '../../../actors/basics/sha1.js';
import { latin1Bytes } from '../../../services/platform/redis/protocol/latin1.js';
import type { WorkloadContext } from '../../../sim/groups/workload.js';
import type { SimulatedSocket } from '../../../sim/network/socket.js';
import type { Operation } from '../../../sim/run.js';
import { isWrite, keysOf, kvCommands } from './kvCommands.js';
import type { Words } from './model/command.js';
import { encodeRequests, isError, ReplyParser, type RespValue } from './respClient.js';

/** One command, one transaction or one complete SCAN iteration, with its reply. */
export interface KvOperation extends Operation<string, RespValue> {
  /** The commands that were sent, including MULTI and EXEC. */
  readonly commands: readonly Words[];
  /** Identifies the connection on which the operation was sent. Unique within the run. */
  readonly connection: number;
  /** For a transaction, the WATCH operations that guard it. */
  readonly watches: readonly KvOperation[];
  /** The name with which each command was sent. For a script, that is EVAL or EVALSHA. */
  readonly sentNames?: readonly string[];
  /** Set if a running server closed the connection while this was its oldest pending request. */
  wasDropped?: true;
  /** Set if the server replied that the outcome is unknown. */
  wasToldUnknown?: true;
}

export interface PipelineOptions {
  /** The client closes its connection if the pipeline is unanswered after this time, in ms. */
  readonly abortAfterMs?: number | undefined;
  /** How long the client stalls without reading replies, in ms. */
  readonly stallMs?: number | undefined;
  /** Called when every operation has an outcome. */
  readonly done?: (operations: readonly KvOperation[]) => void;
}

/** Matches the error replies that mean that the command had no effect. */
const rejectionPattern =
  /^(?:CLUSTERDOWN|TRYAGAIN|CROSSSLOT|MOVED|OOM|BUSY|EXECABORT|ERR the command takes) /u;

/** The COUNT argument of SCAN: how many keys one call examines. */
const scanCount = '3';

interface Connection {
  readonly number: number;
  readonly socket: SimulatedSocket;
  /** The reply callback of each unanswered request. It gets undefined if the connection closes. */
  readonly pending: ((reply: RespValue | undefined) => void)[];
  watches: KvOperation[];
  /** The names of the scripts that have run on this connection. */
  readonly knownScripts: Set<string>;
  isClosedByClient: boolean;
}

export class KvClients {
  readonly history: KvOperation[] = [];
  readonly #context: WorkloadContext;
  readonly #onDropped: (processNumber: number) => void;
  readonly #connections = new Map<number, Connection>();
  /** For each client, how many times it has failed over to the next process. */
  readonly #failoverCounts = new Map<number, number>();
  /** The names of the scripts that have run on any connection. */
  readonly #knownScripts = new Set<string>();
  #connectionCount = 0;

  /** `onDropped` is called when a running process has closed a connection. */
  constructor(context: WorkloadContext, onDropped: (processNumber: number) => void = () => {}) {
    this.#onDropped = onDropped;
    this.#context = context;
  }

  /** Sends requests in one write. Each request is a list of commands, as from `parseRequest`. */
  send(client: number, requests: readonly (readonly Words[])[], options: PipelineOptions = {}) {
    const { clock } = this.#context;
    const { abortAfterMs, stallMs, done } = options;
    const connection = this.#connections.get(client) ?? this.#connect(client);
    if (connection === undefined) return done?.([]);
    let pendingCount = requests.length;
    const onSettled = () => --pendingCount === 0 && done?.(operations);
    const sent = requests.map((commands) => this.#wireFormOf(commands, connection));
    const operations = requests.map((commands, n) =>
      this.#beginOperation(client, connection, commands, sent[n]!, onSettled),
    );
    connection.socket.send(encodeRequests(sent.flat()));
    if (stallMs !== undefined) connection.socket.stall(stallMs);
    if (abortAfterMs !== undefined)
      clock.schedule(abortAfterMs, () => pendingCount > 0 && close(connection));
  }

  failOver(client: number): void {
    close(this.#connections.get(client));
    if (this.#connections.delete(client)) this.#switchProcess(client);
  }

  /** Returns the commands as they are sent. A script that has run before is sent by its SHA-1. */
  #wireFormOf(commands: readonly Words[], connection: Connection): readonly Words[] {
    // Inside MULTI, NOSCRIPT would fail just one command, so trust only this connection's scripts.
    const known = commands.length > 1 ? connection.knownScripts : this.#knownScripts;
    return commands.map((words) => {
      const [name, ...args] = words;
      const script = kvCommands[name!]?.script;
      if (script === undefined) return name === 'SCAN' ? scanStep('0') : words;
      const call = known.has(name!) ? ['EVALSHA', sha1Hex(latin1Bytes(script))] : ['EVAL', script];
      return [...call, String(keysOf([words]).length), ...args];
    });
  }

  /** Whether a reply says that the request had no effect. */
  #isRejection(reply: RespValue): boolean {
    if (!isError(reply)) return false;
    // With several groups, NOSCRIPT can mean that the groups that have the script are unreachable.
    const mayLackScript = this.#context.groups.size > 1;
    return (
      rejectionPattern.test(reply.error) || (mayLackScript && reply.error.startsWith('NOSCRIPT '))
    );
  }

  #recordScripts({ commands, sentNames }: KvOperation, connection: Connection): void {
    for (const [position, [name]] of commands.entries()) {
      if (sentNames![position] !== 'EVAL') continue;
      this.#knownScripts.add(name!);
      connection.knownScripts.add(name!);
    }
  }

  #switchProcess(client: number): void {
    this.#failoverCounts.set(client, (this.#failoverCounts.get(client) ?? 0) + 1);
  }

  /** Connects a client to the first process that is listening. Returns undefined if none is. */
  #connect(client: number): Connection | undefined {
    const processes = this.#context.processes();
    const { timeline } = this.#context.tracer;
    const parser = new ReplyParser();
    const pending: Connection['pending'] = [];
    const onData = (chunk: Uint8Array) => {
      for (const reply of parser.push(chunk)) {
        const receive = pending.shift();
        if (receive === undefined) throw new Error(`client ${client} got a reply to no request`);
        receive(reply);
      }
    };
    for (let attempt = 0; attempt < processes.length; attempt++) {
      const target =
        processes[(client + (this.#failoverCounts.get(client) ?? 0)) % processes.length]!;
      const { listeningIncarnation } = target;
      const onClose = () => {
        endIncident();
        if (connection.isClosedByClient)
          timeline.record('abort', { connection: connection.number });
        const isDropped =
          !connection.isClosedByClient && target.listeningIncarnation === listeningIncarnation;
        if (isDropped) this.#onDropped(target.number);
        const oldest = this.history.find(
          (item) => item.connection === connection.number && item.returned === undefined,
        );
        if (isDropped && oldest !== undefined) oldest.wasDropped = true;
        if (this.#connections.get(client) === connection) this.failOver(client);
        for (const receive of pending.splice(0)) receive(undefined);
      };
      const socket = target.connect({ onData, onClose });
      if (socket === undefined) {
        this.#switchProcess(client);
        continue;
      }
      const connection: Connection = {
        number: ++this.#connectionCount,
        socket,
        pending,
        watches: [],
        knownScripts: new Set(),
        isClosedByClient: false,
      };
      const endIncident = timeline.begin('connection', {
        process: target.number,
        connection: connection.number,
      });
      this.#connections.set(client, connection);
      return connection;
    }
    return undefined;
  }

  #beginOperation(
    client: number,
    connection: Connection,
    commands: readonly Words[],
    sent: readonly Words[],
    onSettled: () => void,
  ): KvOperation {
    const { clock, tracer } = this.#context;
    const [name] = commands[0]!;
    const operation: KvOperation = {
      client,
      kind: commands.some(isWrite) ? 'command' : 'query',
      input: commands.map((words) => words.join(' ')).join('; '),
      called: clock.nowMs,
      outcome: 'unknown',
      commands,
      sentNames: sent.map(([sentName]) => sentName!),
      connection: connection.number,
      watches: name === 'MULTI' ? connection.watches.splice(0) : [],
    };
    if (name === 'WATCH') connection.watches.push(operation);
    const index = this.history.push(operation) - 1;
    tracer.requested(index, operation);
    const settle = (reply: RespValue | undefined) => {
      operation.returned = clock.nowMs;
      if (isError(reply) && reply.error.startsWith('UNKNOWN ')) operation.wasToldUnknown = true;
      else if (reply !== undefined) {
        const isAborted = name === 'MULTI' && reply === null;
        operation.outcome = isAborted || this.#isRejection(reply) ? 'notDone' : 'done';
        operation.output = reply;
        if (operation.outcome === 'done') this.#recordScripts(operation, connection);
      }
      tracer.settled(index, operation);
      onSettled();
    };
    // Ignore the replies to MULTI and the queued commands. The reply to EXEC has their outcome.
    for (let queued = 1; queued < commands.length; queued++) connection.pending.push(() => {});
    connection.pending.push(name === 'SCAN' ? continueScan(connection, [], settle) : settle);
    return operation;
  }
}

function close(connection: Connection | undefined): void {
  if (connection === undefined) return;
  connection.isClosedByClient = true;
  connection.socket.destroy();
}

function scanStep(cursor: string): Words {
  return ['SCAN', cursor, 'COUNT', scanCount];
}

/** Returns the handler of a SCAN reply. It requests the next page, or reports all keys found. */
function continueScan(
  connection: Connection,
  foundKeys: readonly RespValue[],
  done: (reply: RespValue | undefined) => void,
): (reply: RespValue | undefined) => void {
  return (reply) => {
    if (!Array.isArray(reply)) return done(reply);
    const [cursor, keys] = reply as [string, readonly RespValue[]];
    if (cursor === '0') return done([...foundKeys, ...keys]);
    connection.pending.push(continueScan(connection, [...foundKeys, ...keys], done));
    connection.socket.send(encodeRequests([scanStep(cursor)]));
  };
}
