/** The cluster configuration of a lab test. */
import type { Codec, MakeStateMachine } from '../../../../actors/applying/stateMachine.js';
import type { Settings } from '../../../../machines/state/settings.js';

export interface LabSettings {
  /** The id of the test in the table of scenarios, such as `R1`. */
  readonly row: string;
  /** The name of the corresponding test in the MIT 6.824 labs. */
  readonly name: string;
  readonly servers: number;
  readonly settings?: Partial<Settings>;
  /** Size of a log segment, at least 2 KiB. Default 256 KiB. */
  readonly segmentBytes?: number;
  readonly unreliable?: boolean;
  /** Each server takes a snapshot when the index of its next command is a multiple of this. */
  readonly snapshotEvery?: number;
  /** The replicated state machine. Default: a command counter. */
  readonly stateMachine?: MakeStateMachine<any, any, any, any>;
  /** Serializes commands. Default: JSON. */
  readonly codec?: Codec;
}
