/**
 * The Redis clients of a simulated run. Each has one connection, pipelines its requests, and turns
 * to the next process when the connection closes. No client repeats a request.
 */
import type { WorkloadContext } from '../../sim/groups/workload.js';
import type { SimulatedSocket } from '../../sim/network/socket.js';
import type { Operation } from '../../sim/run.js';
import { isWrite, type Words } from './kvCommands.js';
import { encodeRequests, isError, ReplyParser, type RespValue } from './respClient.js';

/** One command, one transaction or one whole SCAN, with its reply. */
export interface KvOperation extends Operation<string, RespValue> {
  /** The commands that were sent, including MULTI and EXEC. */
  readonly commands: readonly Words[];
  /** The number of the connection within the run. */
  readonly connection: number;
  /** For a transaction, the WATCH operations that guard it. */
  readonly watches: readonly KvOperation[];
}

export interface PipelineOptions {
  /** The client closes its connection if the pipeline is unanswered after this time, in ms. */
  readonly abortAfterMs?: number | undefined;
  /** How long the client stalls without reading replies, in ms. */
  readonly stallMs?: number | undefined;
  /** Called when every operation has an outcome. */
  readonly done?: (operations: readonly KvOperation[]) => void;
}

/** The errors that report a rejected command. */
const rejection = /^(?:CLUSTERDOWN|TRYAGAIN|CROSSSLOT|MOVED|OOM|EXECABORT) /u;

/** The number of keys that a step of SCAN examines. */
const scanCount = '3';

interface Connection {
  readonly number: number;
  readonly socket: SimulatedSocket;
  /** The reply callback of each unanswered request. It gets undefined if the connection closes. */
  readonly pending: ((reply: RespValue | undefined) => void)[];
  watches: KvOperation[];
}

export class KvClients {
  readonly history: KvOperation[] = [];
  readonly #context: WorkloadContext;
  readonly #connections = new Map<number, Connection>();
  /** For each client, how many times it has moved on to the next process. */
  readonly #failovers = new Map<number, number>();
  #connectionCount = 0;

  constructor(context: WorkloadContext) {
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
    const operations = requests.map((commands) =>
      this.#begin(client, connection, commands, onSettled),
    );
    const onWire = (words: Words) => (words[0] === 'SCAN' ? scanStep('0') : words);
    connection.socket.send(encodeRequests(requests.flat().map(onWire)));
    if (stallMs !== undefined) connection.socket.stall(stallMs);
    if (abortAfterMs !== undefined)
      clock.schedule(abortAfterMs, () => pendingCount > 0 && connection.socket.destroy());
  }

  /** Makes a client use the next process for its next request. */
  failOver(client: number): void {
    this.#connections.get(client)?.socket.destroy();
    if (this.#connections.delete(client)) this.#passOver(client);
  }

  #passOver(client: number): void {
    this.#failovers.set(client, (this.#failovers.get(client) ?? 0) + 1);
  }

  /** Connects to the first process that listens. Returns undefined if none does. */
  #connect(client: number): Connection | undefined {
    const processes = this.#context.processes();
    const parser = new ReplyParser();
    const pending: Connection['pending'] = [];
    const onData = (chunk: Uint8Array) => {
      for (const reply of parser.push(chunk)) {
        const receive = pending.shift();
        if (receive === undefined) throw new Error(`client ${client} got a reply to no request`);
        receive(reply);
      }
    };
    const onClose = () => {
      if (this.#connections.get(client)?.pending === pending) this.failOver(client);
      for (const receive of pending.splice(0)) receive(undefined);
    };
    for (let attempt = 0; attempt < processes.length; attempt++) {
      const target = processes[(client + (this.#failovers.get(client) ?? 0)) % processes.length]!;
      const socket = target.connect({ onData, onClose });
      if (socket === undefined) {
        this.#passOver(client);
        continue;
      }
      const connection = { number: ++this.#connectionCount, socket, pending, watches: [] };
      this.#connections.set(client, connection);
      return connection;
    }
    return undefined;
  }

  #begin(
    client: number,
    connection: Connection,
    commands: readonly Words[],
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
      connection: connection.number,
      watches: name === 'MULTI' ? connection.watches.splice(0) : [],
    };
    if (name === 'WATCH') connection.watches.push(operation);
    const index = this.history.push(operation) - 1;
    tracer.requested(index, operation);
    const settle = (reply: RespValue | undefined) => {
      operation.returned = clock.nowMs;
      if (reply !== undefined) {
        const isAborted = name === 'MULTI' && reply === null;
        const isRejected = isError(reply) && rejection.test(reply.error);
        operation.outcome = isAborted || isRejected ? 'notDone' : 'done';
        operation.output = reply;
      }
      tracer.settled(index, operation);
      onSettled();
    };
    // The reply to EXEC tells the outcome of the commands before it.
    for (let queued = 1; queued < commands.length; queued++) connection.pending.push(() => {});
    connection.pending.push(name === 'SCAN' ? continueScan(connection, [], settle) : settle);
    return operation;
  }
}

function scanStep(cursor: string): Words {
  return ['SCAN', cursor, 'COUNT', scanCount];
}

/** Returns the handler of a SCAN reply. It requests the next page, or reports all keys found. */
function continueScan(
  connection: Connection,
  found: readonly RespValue[],
  done: (reply: RespValue | undefined) => void,
): (reply: RespValue | undefined) => void {
  return (reply) => {
    if (!Array.isArray(reply)) return done(reply);
    const [cursor, keys] = reply as [string, readonly RespValue[]];
    if (cursor === '0') return done([...found, ...keys]);
    connection.pending.push(continueScan(connection, [...found, ...keys], done));
    connection.socket.send(encodeRequests([scanStep(cursor)]));
  };
}
