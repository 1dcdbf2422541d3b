/**
 * Checks that the outcomes reported to clients are true. A command reported as done was applied at
 * the reported index. A command reported as not done is never applied on any server, under any of
 * its ids. Only a command reported as `unknown` may or may not have been applied.
 */
import type { Applied } from '../../../actors/serverActor.js';
import type { ServerId } from '../../../machines/state/entry.js';
import type { CommandId, Law, ObservedClientEvent, Watch } from '../../../sim/law.js';

export const definiteOutcomes: Law = {
  name: 'Definite Outcomes',
  sentence: 'A command reported as done is applied, and one reported as not done never is.',
  watch: () => new DefiniteOutcomesWatch(),
};

class DefiniteOutcomesWatch implements Watch {
  readonly sometimes = {
    'a command succeeded': 0,
    'a command failed without effect': 0,
    'a request had an unknown outcome': 0,
    'a client switched to another server': 0,
  };
  /** The log index of each applied command. It is keyed by both index/term and session/sequence. */
  readonly #indexByCommand = new Map<string, number>();
  /** Maps each command that was reported as not done to the client that received the report. */
  readonly #notDoneClients = new Map<string, number>();
  readonly #lastExecuted = new Map<ServerId, string>();

  executed(server: ServerId, index: number, term: number): string | undefined {
    const name = commandKey({ index, term });
    this.#lastExecuted.set(server, name);
    return this.#recordExecution(server, name, index);
  }

  applied(server: ServerId, { entry }: Applied): string | undefined {
    const { index, term, sessionId, sequence } = entry;
    const wasExecuted =
      sessionId !== 0 && this.#lastExecuted.get(server) === commandKey({ index, term });
    return wasExecuted
      ? this.#recordExecution(server, commandKey({ sessionId, sequence }), index)
      : undefined;
  }

  client(event: ObservedClientEvent): string | undefined {
    if (event.type === 'moved') {
      this.sometimes['a client switched to another server']++;
      return undefined;
    }
    const { client, outcome, names, index } = event;
    if (outcome === 'unknown') this.sometimes['a request had an unknown outcome']++;
    else if (outcome === 'done') {
      this.sometimes['a command succeeded']++;
      const indexes = names.map((name) => this.#indexByCommand.get(commandKey(name)));
      if (
        indexes.some(
          (appliedIndex) => appliedIndex !== undefined && appliedIndex === (index ?? appliedIndex),
        )
      )
        return undefined;
      return `client ${client} got done for entry ${index}, where its command was not applied`;
    } else {
      this.sometimes['a command failed without effect']++;
      for (const name of names) {
        const appliedAt = this.#indexByCommand.get(commandKey(name));
        if (appliedAt !== undefined)
          return `client ${client} got not done for a command applied at ${appliedAt}`;
        this.#notDoneClients.set(commandKey(name), client);
      }
    }
    return undefined;
  }

  #recordExecution(server: ServerId, name: string, index: number): string | undefined {
    this.#indexByCommand.set(name, index);
    const client = this.#notDoneClients.get(name);
    if (client === undefined) return undefined;
    return `${server} applied at ${index} a command for which client ${client} got not done`;
  }
}

function commandKey(name: CommandId): string {
  return 'sessionId' in name
    ? `session ${name.sessionId} ${name.sequence}`
    : `${name.index} ${name.term}`;
}
