/** The options of a server actor: its injected dependencies, state machine and limits. */

import type { server } from '../machines/server.js';
import type { ServerEvent, ServerInput } from '../machines/state/context.js';
import type { Effect } from '../machines/state/effects.js';
import type { ServerId } from '../machines/state/entry.js';
import type { Settings } from '../machines/state/settings.js';
import type { Stepper } from '../machines/stepper.js';
import type { BytesStateMachine } from './applying/bytesStateMachine.js';
import type { SessionLimits } from './applying/sessions.js';
import type { Random } from './basics/random.js';
import type { TickLimits } from './basics/tickLimits.js';
import type { Link } from './observing/linkOperators.js';
import type { LogStore } from './store/logStore.js';
import type { Clock } from './time/clock.js';
import type { Transport } from './transport/transport.js';
import type { DeferredBytes } from './wire/rawJson.js';

export interface ServerActorOptions {
  readonly id: ServerId;
  readonly clusterId: string;
  /** The addresses of all servers by id, including this one. */
  readonly servers: Readonly<Record<ServerId, string>>;
  readonly stateMachine: BytesStateMachine;
  /** Encodes a result of the state machine. By default, results must already be bytes. */
  readonly encodeValue?: ((value: unknown) => DeferredBytes | Uint8Array) | undefined;
  readonly transport: Transport;
  /** An RxJS operator between the server and its transport, for each receiver. */
  readonly link?: Link | undefined;
  readonly store: LogStore;
  readonly clock: Clock;
  readonly random: Random;
  readonly settings?: Partial<Settings> | undefined;
  /** Time after which a pending proposal ends as `unknown`, in ms (default 5,000). */
  readonly proposalTimeoutMs?: number | undefined;
  /**
   * Whether a deposed leader ends its lost proposals as soon as it applies an entry of a later term
   * (default false). Clients without a session need that, because they cannot retry earlier.
   */
  readonly rejectsLostProposals?: boolean | undefined;
  /** Wall-clock jumps larger than this are ignored, in ms (default one hour). */
  readonly clockJumpMaxMs?: number | undefined;
  /**
   * The longest lease that an earlier process may have granted under other settings, in ms (default
   * 200). The simulator passes 0 for a server whose settings never changed.
   */
  readonly earlierLeaseMs?: number | undefined;
  /** Limits of the session table. They affect replicated state, so only the simulator sets them. */
  readonly sessionLimits?: Partial<SessionLimits> | undefined;
  /** Limits on how much work the server does in one event-loop tick. The simulator lowers them. */
  readonly turnLimits?: Partial<TickLimits> | undefined;
  /** Receives one line of JSON for each protocol step (`protocolTrace.ts`). */
  readonly protocolTrace?: ((line: string) => void) | undefined;
  /** The highest feature level to announce (`membership/featureLevels.ts`). */
  readonly holdLevel?: number | undefined;
  /** Replaces the server statechart, for mutation tests. */
  readonly machine?: typeof server | undefined;
  /** Replaces the protocol as a whole, for simulations above an abstract log. */
  readonly createStepper?:
    | ((
        input: ServerInput,
        post: (event: ServerEvent) => void,
        monotonicMs: () => number,
      ) => { stepper: Omit<Stepper, 'resume'>; effects: readonly Effect[] })
    | undefined;
  /** The address of this process's Redis front end, for membership reports. */
  readonly front?: string | undefined;
}
