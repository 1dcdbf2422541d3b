/** Collects the replies that the clients of a search have received. */
import type { AnyEventObject } from 'xstate';
import { copyPacked, unpack } from '../../../services/replicated/model/packing/pack.js';
import {
  publicNameOf,
  type VersionCode,
} from '../../../services/replicated/step/machineVersions.js';
import type { MachineWorkload } from '../shards/machineWorkload.js';

/** The value of the action `reply`, with the call that has received it. */
export interface ReceivedReply {
  readonly machine: string;
  readonly key: string;
  readonly event: AnyEventObject;
  readonly reply: any;
  /** When the reply arrived, in virtual ms. */
  readonly at: number;
}

/** Returns a function that lists the replies in a growing history, in order of arrival. */
export function replyReader(
  workload: Pick<MachineWorkload, 'history' | 'idleMsBefore'>,
  versionCode: VersionCode,
): () => readonly ReceivedReply[] {
  const replies: ReceivedReply[] = [];
  const seen = new Set<object>();
  return () => {
    for (const operation of workload.history) {
      const { input, output, returned } = operation;
      if (output === undefined || seen.has(operation)) continue;
      seen.add(operation);
      // A call with `start` or `create` has lists of events and outcomes.
      const [command, result] = [Object(input!.commands?.[0]), Object(output[0])];
      const { replyJson } = result.outcomes?.[0] ?? result;
      if (replyJson === undefined) continue;
      replies.push({
        machine: publicNameOf(versionCode, command.machine),
        key: command.key,
        event: unpack(copyPacked(command.events?.[0] ?? command.event), 'event') as AnyEventObject,
        reply: unpack(JSON.parse(replyJson), 'reply'),
        at: returned! + workload.idleMsBefore(returned!),
      });
      replies.sort((a, b) => a.at - b.at);
    }
    return replies;
  };
}
