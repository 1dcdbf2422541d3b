/** Times the commands that a Redis front end submits. */
import { RequestTimer } from '../../actors/observing/requestTimer.js';
import type { Clock } from '../../actors/time/clock.js';
import { firstQueryOpcode } from './protocol/commandEncoding.js';
import type { CommandPort } from './redis/commandPort.js';

/**
 * Wraps the methods of `port` with timing, and returns the timer. The port is patched in place, so
 * that a process without a monitor has no overhead.
 */
export function instrumentPort(port: CommandPort, clock: Clock): RequestTimer {
  const timer = new RequestTimer(clock);
  const [execute, query] = [port.execute.bind(port), port.query.bind(port)];
  port.execute = (command, done, connection) => {
    // A read that follows a write in a pipeline also goes through `execute`.
    const kind = command[0]! < firstQueryOpcode ? 'write' : 'read';
    execute(command, timer.time(kind, done), connection);
  };
  port.query = (bytes, done, whenWritable) => query(bytes, timer.time('read', done), whenWritable);
  return timer;
}
