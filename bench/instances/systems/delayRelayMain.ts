/**
 * TCP relays that delay all bytes, as a network does. The arguments are the delay in ms, and the
 * ports to relay. The process reports its own ports by IPC.
 *
 * Node's timers count whole milliseconds, so the relay sleeps in short slices, and reads its
 * sockets between them. Relaying takes time too. The relay measures that time at its start, and
 * holds the bytes only for the rest of the delay.
 */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { median } from '../../percentile.js';

const [delayMs, ...ports] = process.argv.slice(2).map(Number) as [number, ...number[]];
const sliceMs = 0.06;
const sleeper = new Int32Array(new SharedArrayBuffer(4));
const queue: { readonly dueMs: number; readonly deliver: () => void }[] = [];
let holdMs = delayMs;

function hold(deliver: () => void): void {
  if (queue.push({ dueMs: performance.now() + holdMs, deliver }) === 1) setImmediate(deliverDue);
}

function deliverDue(): void {
  Atomics.wait(sleeper, 0, 0, Math.min(sliceMs, queue[0]!.dueMs - performance.now()));
  while (queue.length > 0 && queue[0]!.dueMs <= performance.now()) queue.shift()!.deliver();
  if (queue.length > 0) setImmediate(deliverDue);
}

async function listen(onConnection: (socket: Socket) => void): Promise<number> {
  const listener = createServer({ noDelay: true }, onConnection);
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  return (listener.address() as AddressInfo).port;
}

const dial = (port: number): Socket => connect({ port, host: '127.0.0.1', noDelay: true });

function forward(from: Socket, to: Socket): void {
  from.on('data', (bytes) => hold(() => to.write(bytes)));
  from.on('close', () => hold(() => to.destroySoon())).on('error', () => {});
}

function openRelay(port: number): Promise<number> {
  return listen((near) => {
    const far = dial(port);
    forward(near, far);
    forward(far, near);
  });
}

async function roundTripMs(port: number): Promise<number> {
  const [socket, times] = [dial(port), [] as number[]];
  while (times.length < 1_000) {
    const startMs = performance.now();
    socket.write('x');
    await once(socket, 'data');
    times.push(performance.now() - startMs);
  }
  socket.destroy();
  return median(times);
}

// By default, Linux may extend each sleep by 50 µs.
writeFileSync('/proc/self/timerslack_ns', '1000');
process.on('disconnect', () => process.exit());
const echoPort = await listen((socket) => socket.pipe(socket));
const addedMs = (await roundTripMs(await openRelay(echoPort))) - (await roundTripMs(echoPort));
holdMs -= addedMs / 2 - delayMs;
process.send!(await Promise.all(ports.map(openRelay)));
