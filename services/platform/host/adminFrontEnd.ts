/** The Redis port of a service without data commands, which serves only administration. */

import type { CommandPort } from '../redis/commandPort.js';
import { commandLookup } from '../redis/commands/commandLookup.js';
import { adminCommandTable } from '../redis/commands/hostCommands.js';
import { errorReply } from '../redis/protocol/reply.js';
import type { CommandTraits } from '../redis/session.js';
import type { ServiceFrontEnd } from './groupService.js';

const findCommand = commandLookup(adminCommandTable);
const traits: CommandTraits = {
  isExclusive: () => true,
  mayHaveLongReply: () => false,
  examinesManyKeys: () => false,
  mayBeLogged: () => false,
};

/** `rejection` is the error that data commands get. */
export function adminFrontEnd(rejection: string): ServiceFrontEnd {
  const dataRejection = errorReply(`ERR ${rejection}`);
  return {
    createService: () => ({ findCommand, traits, dataRejection }),
    createPort({ processInfo, clock }) {
      const reject: CommandPort['execute'] = (_, done) =>
        clock.defer(() => done({ type: 'done', index: 0, value: dataRejection }));
      return { ...processInfo, execute: reject, query: reject };
    },
  };
}
