/** A connection of a simulated Redis client whose requests are not part of the history. */
import type { WorkloadContext } from '../../../sim/groups/workload.js';
import type { SimulatedSocket } from '../../../sim/network/socket.js';
import { encodeRequests, ReplyParser, type RespValue } from './respClient.js';

/** Sends a request on a new connection to process `target`. Returns undefined if that is down. */
export function sendOnNewConnection(
  { processes }: WorkloadContext,
  target: number,
  words: readonly string[],
  onReply: (reply: RespValue) => void,
  onClose = () => {},
): SimulatedSocket | undefined {
  const parser = new ReplyParser();
  const onData = (chunk: Uint8Array) => parser.push(chunk).forEach(onReply);
  const socket = processes()[target % processes().length]!.connect({ onData, onClose });
  socket?.send(encodeRequests([words]));
  return socket;
}
