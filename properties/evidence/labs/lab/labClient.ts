/** Runs a production session client in a lab test, and reports its outcomes to the invariants. */

import { SessionClient } from '../../../../actors/client/sessionClient.js';
import type { CallOutcome } from '../../../../machines/client/clientContext.js';
import { ClientPort } from '../../../../sim/clients/clientPort.js';
import { settledEvent, simulatedClientSettings } from '../../../../sim/clients/sessionClients.js';
import type { CommandId } from '../../../../sim/law.js';
import { exactClock } from '../../../../sim/time/exactClock.js';
import type { Task } from '../../../protocols/labScenarios/lab/task.js';
import type { LabCluster } from './labCluster.js';

/** A timeout longer than any scenario. */
const defaultTimeoutMs = 600_000;

export class LabClient {
  readonly #lab: LabCluster;
  readonly #client: number;
  readonly #session: SessionClient;
  /** The ids under which each pending command was sent, keyed by the command's byte array. */
  readonly #commandIds = new Map<Uint8Array, CommandId[]>();

  /**
   * The number `client` must be unique within the cluster. `colocatedWith` is the server whose
   * network faults also affect this client; see {@link ClientPort}.
   */
  constructor(lab: LabCluster, client: number, colocatedWith?: number) {
    this.#lab = lab;
    this.#client = client;
    const { clock, network, observer } = lab.surroundings;
    const port = new ClientPort({
      client,
      servers: lab.servers,
      colocatedWith,
      clock,
      network,
      onSend: ({ bytes, sessionId, sequence }) => {
        this.#commandIds.get(bytes)?.push({ sessionId, sequence });
      },
      onFailover: () => observer.client({ type: 'moved', client }),
    });
    const settings = simulatedClientSettings;
    this.#session = new SessionClient({ port, clock: exactClock(clock), settings });
  }

  /** Sends a request, and retries until it has an outcome or `timeoutMs` has passed. */
  *sendRequest(
    kind: 'command' | 'query',
    bytes: Uint8Array,
    timeoutMs = defaultTimeoutMs,
  ): Task<CallOutcome> {
    let outcome: CallOutcome | undefined;
    if (kind === 'command') this.#commandIds.set(bytes, []);
    yield (resume) =>
      this.#session.submit(kind, bytes, timeoutMs, (result) => {
        outcome = result;
        resume();
      });
    if (kind === 'command') this.#reportSettled(bytes, outcome!);
    return outcome!;
  }

  #reportSettled(bytes: Uint8Array, outcome: CallOutcome): void {
    const commandIds = this.#commandIds.get(bytes)!;
    this.#commandIds.delete(bytes);
    this.#lab.surroundings.observer.client(settledEvent(this.#client, commandIds, outcome));
  }
}
