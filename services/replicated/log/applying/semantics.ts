/** Assembles the parts of the bookkeeping. Each part uses only those before it. */

import { ActivityCommands } from './activityCommands.js';
import { ClientEvents } from './clientEvents.js';
import { DeadLetters } from './deadLetters.js';
import type { EntriesParts } from './entries.js';
import type { EntryContext } from './entryContext.js';
import { Inbox } from './inbox.js';
import { InstanceSteps } from './instanceSteps.js';
import { InstanceWriter } from './instanceWriter.js';
import { MessageDelivery } from './messageDelivery.js';
import { OutgoingMessages } from './outgoingMessages.js';
import { RejectedMessages } from './rejectedMessages.js';
import { Repairs } from './repairs.js';
import { Timers } from './timers.js';
import { Upgrader } from './upgrader.js';
import { upgraderHostOf } from './upgradeSteps.js';

export const currentSemantics = {
  OutgoingMessages,
  Inbox,
  DeadLetters,
  InstanceWriter,
  InstanceSteps,
  Upgrader,
  Timers,
  ClientEvents,
  RejectedMessages,
  MessageDelivery,
  ActivityCommands,
  Repairs,
} as const;

export type Semantics = typeof currentSemantics;

export function createParts(semantics: Semantics, context: EntryContext): EntriesParts {
  const outgoing = new semantics.OutgoingMessages(context);
  const inbox = new semantics.Inbox({ context, outgoing });
  const mail = { context, outgoing, inbox, deadLetters: new semantics.DeadLetters(context) };
  const base = { ...mail, writer: new semantics.InstanceWriter(mail) };
  const steps = new semantics.InstanceSteps(base);
  const upgrader = new semantics.Upgrader(upgraderHostOf(base, steps));
  const timers = new semantics.Timers({ ...base, steps, upgrader });
  const core = { ...base, steps, upgrader, timers };
  const events = new semantics.ClientEvents(core);
  const messages = new semantics.MessageDelivery(core, new semantics.RejectedMessages(core));
  const repairs = new semantics.Repairs({ ...core, events, messages });
  return { ...core, events, messages, repairs, activities: new semantics.ActivityCommands(core) };
}
