/**
 * TCP relays in front of the servers' peer ports, which can cut one server off from the others. As
 * in a real partition, no connection closes. Clients still reach every server.
 *
 * The relays find the process behind a connection in `/proc`, so they work with any protocol, but
 * only on Linux.
 */
import { once } from 'node:events';
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import type { ServerIndex } from '../harness/processCluster.js';

interface Link {
  readonly to: ServerIndex;
  readonly near: Socket;
  readonly far: Socket;
}

export class Relays {
  readonly #listeners: Server[] = [];
  readonly #links = new Set<Link>();
  #cut: { readonly victim: ServerIndex; readonly pids: readonly number[] } | undefined;

  /** Starts a relay for each server's port, and returns the relays' ports. */
  open(ports: readonly number[]): Promise<number[]> {
    const opening = ports.map(async (port, to) => {
      const listener = createServer({ noDelay: true }, (near) =>
        this.#add({ to, near, far: connect({ port, host: '127.0.0.1', noDelay: true }) }),
      );
      this.#listeners.push(listener);
      await once(listener.listen(0, '127.0.0.1'), 'listening');
      return (listener.address() as AddressInfo).port;
    });
    return Promise.all(opening);
  }

  /** Holds back all bytes between `victim` and the other servers, whose processes are `pids`. */
  cut(victim: ServerIndex, pids: readonly number[]): void {
    this.#cut = { victim, pids };
    this.#pauseIfCut([...this.#links]);
  }

  heal(): void {
    this.#cut = undefined;
    for (const { near, far } of this.#links) for (const socket of [near, far]) socket.resume();
  }

  close(): void {
    for (const listener of this.#listeners) listener.close();
    for (const { near } of this.#links) near.destroy();
  }

  #add(link: Link): void {
    const relay = (from: Socket, to: Socket): void => {
      from.on('data', (bytes) => to.write(bytes)).on('error', () => {});
      from.on('close', () => {
        this.#links.delete(link);
        to.destroySoon();
      });
    };
    relay(link.near, link.far);
    relay(link.far, link.near);
    this.#links.add(link);
    this.#pauseIfCut([link]);
  }

  #pauseIfCut(links: readonly Link[]): void {
    if (this.#cut === undefined) return;
    const { victim, pids } = this.#cut;
    const [sockets, filesByServer] = [socketsByPorts(), pids.map(openFilesOf)];
    for (const { to, near, far } of links) {
      const dialer = sockets.get(`${near.remotePort} ${near.localPort}`);
      const from = filesByServer.findIndex((files) => files.includes(dialer!));
      if (from >= 0 && (from === victim || to === victim))
        for (const socket of [near, far]) socket.pause();
    }
  }
}

/** Returns the file name of each TCP socket, by its local and remote port. */
function socketsByPorts(): Map<string, string> {
  const portOf = (address: string): number => Number.parseInt(address.slice(-4), 16);
  const lines = readFileSync('/proc/net/tcp', 'utf8').trim().split('\n').slice(1);
  const rows = lines.map((line) => line.trim().split(/\s+/u));
  return new Map(
    rows.map((row) => [`${portOf(row[1]!)} ${portOf(row[2]!)}`, `socket:[${row[9]}]`]),
  );
}

function openFilesOf(pid: number): string[] {
  return readdirSync(`/proc/${pid}/fd`).flatMap((descriptor) => {
    try {
      return readlinkSync(`/proc/${pid}/fd/${descriptor}`);
    } catch {
      // The server has closed the file meanwhile.
      return [];
    }
  });
}
