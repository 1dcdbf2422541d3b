/**
 * A module to preload (`node --import jumpingClock.js?ms=500`) that makes the wall clock jump
 * forward and back by up to two hours, differently in each process. Jumps begin when the server
 * first listens, because a clock that is wrong at startup is a different fault.
 */
import { Server } from 'node:net';

const jumpIntervalMs = Number(new URL(import.meta.url).searchParams.get('ms'));
const offsetsSeconds = [0, 0.3, -0.3, 5, -5, 290, -290, 3_000, -3_000, 7_200, -7_200, 1, -1];
const realNow = Date.now;
let offsetIndex = process.pid;
let offsetMs = 0;

Date.now = () => realNow() + offsetMs;

const listen = Reflect.get(Server.prototype, 'listen') as (...args: unknown[]) => Server;
Server.prototype.listen = function listenOnce(this: Server, ...args: unknown[]): Server {
  Server.prototype.listen = listen;
  setInterval(() => {
    offsetMs = 1_000 * offsetsSeconds[offsetIndex++ % offsetsSeconds.length]!;
  }, jumpIntervalMs).unref();
  return Reflect.apply(listen, this, args);
};
