/** A store or machine process with one server, which uses virtual TCP and a simulated disk. */
import { EventEmitter } from 'node:events';
import { promisify } from 'node:util';
import { bootstrapServer, joinServer } from '../../../../actors/server.js';
import { ServerActor } from '../../../../actors/serverActor.js';
import { walStore } from '../../../../actors/store/wal/walStore.js';
import { tcpTransport } from '../../../../actors/transport/tcp/nodeTcpTransport.js';
import { kvService } from '../../../../services/kv/service/kvService.js';
import { HostProcess } from '../../../../services/platform/host/hostProcess.js';
import { nodePlatform } from '../../../../services/platform/host/nodePlatform.js';
import type { HostPlatform } from '../../../../services/platform/host/platform.js';
import type { ListenerHandlers } from '../../../../services/platform/redis/platform.js';
import type { Replicated } from '../../../../services/replicated/replicate.js';
import { MachineProcess } from '../../../../services/replicated/server/machineProcess.js';
import { SectorDisk } from '../../../../sim/disks/disk.js';
import { serverRandom } from '../../../../sim/random.js';
import type { VirtualNode } from '../../../../testSupport/virtualNode/nodeVirtualNode.js';
import {
  encodeRequests,
  isError,
  ReplyParser,
  type RespValue,
} from '../../../services/kv/respClient.js';

const ignore = (): void => {};

export interface RedisConnection {
  call(...words: readonly string[]): Promise<RespValue>;
  /** Resolves with the next reply or message. */
  next(): Promise<RespValue>;
  close(): void;
}

export class GroupProcess {
  readonly group: string;
  readonly address: string;
  readonly id: string;
  readonly disk: SectorDisk;
  readonly #node: VirtualNode;
  readonly #redisPort: number;
  #host: HostProcess | undefined;
  #handlers!: ListenerHandlers;

  constructor(node: VirtualNode, group: string, number: number, id: string) {
    this.group = group;
    this.address = `127.0.0.1:${7_100 + number}`;
    this.id = id;
    this.disk = new SectorDisk((_kind, _file, run) => node.clock.defer(run));
    this.#node = node;
    this.#redisPort = 7_000 + number;
  }

  /** Empties the folder. The server `s1` bootstraps a group, and any other waits to join one. */
  initialize(): Promise<void> {
    this.disk.restoreImage(new Map());
    return (this.id === 's1' ? bootstrapServer : joinServer)(this.#member());
  }

  start(machines?: Replicated<any>): Promise<void> {
    const { clock } = this.#node;
    const { store, random, ...member } = this.#member();
    const options = { ...member, folder: this.group, redisPort: this.#redisPort };
    const platform: HostPlatform = {
      ...nodePlatform(options),
      clock,
      createServer(portable) {
        const transport = tcpTransport();
        const actor = new ServerActor({ ...portable, transport, store, clock, random });
        return { actor, transport };
      },
      createListener: (handlers) => {
        this.#handlers = handlers;
        const tcpPort = () => this.#redisPort;
        return { listen: (_host, _port, done) => done(), tcpPort, close: ignore };
      },
      memory: () => ({ usedBytes: 0, residentBytes: 0 }),
      dataBytesMax: () => 2 ** 30,
      capClients: (clientsMax) => ({ clientsMax }),
    };
    const host = machines
      ? new MachineProcess(machines, options, platform)
      : new HostProcess(options, platform, kvService());
    host.onFailure((error) => this.#node.check(false, 'Recovery', 'a server failed:', error));
    this.#host = host;
    return promisify((done: (error?: Error) => void) => host.start(done))();
  }

  stop(): Promise<void> {
    return new Promise((resolve) => (this.#host ? this.#host.stop(resolve) : resolve()));
  }

  connect(): RedisConnection {
    const [socket, parser] = [new EventEmitter(), new ReplyParser()];
    const [replies, readers]: [RespValue[], ((reply: RespValue) => void)[]] = [[], []];
    const deliver = (reply: RespValue): void => {
      if (readers.length === 0) replies.push(reply);
      else readers.shift()!(reply);
    };
    const close = (): void => {
      deliver({ error: 'the connection was closed' });
      this.#node.clock.defer(() => socket.emit('close'));
    };
    this.#handlers.onSocket({
      address: '127.0.0.1:1',
      localAddress: `127.0.0.1:${this.#redisPort}`,
      on: (event: string, listener: (chunk: Uint8Array) => void) => void socket.on(event, listener),
      write: (bytes) => parser.push(bytes).forEach(deliver),
      unsentBytes: () => 0,
      pause: ignore,
      resume: ignore,
      end: close,
      destroy: close,
    });
    const next = (): Promise<RespValue> =>
      new Promise((resolve) =>
        replies.length > 0 ? resolve(replies.shift()!) : readers.push(resolve),
      );
    return {
      next,
      call(...words) {
        socket.emit('data', encodeRequests([words]));
        return next();
      },
      close: () => void socket.emit('close'),
    };
  }

  /** Sends a request on a new Redis connection. Rejects if the reply is an error. */
  async call(...words: readonly string[]): Promise<RespValue> {
    const connection = this.connect();
    const reply = await connection.call(...words);
    connection.close();
    if (isError(reply)) throw new Error(reply.error);
    return reply;
  }

  plan(request: object): Promise<RespValue> {
    return this.call('RAFTCHART', 'PLAN', JSON.stringify(request));
  }

  async report<T>(name: 'CHECK' | 'SHARDS' | 'GROUPS'): Promise<T> {
    return JSON.parse((await this.call('RAFTCHART', name)) as string) as T;
  }

  #member() {
    const { id, group: cluster, address, disk } = this;
    const random = serverRandom(this.#node.dice.between(0, 2 ** 30), 0);
    const store = walStore({ disk, segmentBytes: 32_768 });
    return { id, cluster, servers: { [id]: address }, store, random };
  }
}
