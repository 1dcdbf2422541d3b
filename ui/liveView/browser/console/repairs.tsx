/**
 * The console's changes to instances, and their dialogs. The admin token stays in memory only.
 *
 * A repair acts once, and only on what the operator saw. An event has an id and creates no
 * instance, and a repair of dead letters carries the `until` of the list that was shown.
 */
import type { ComponentChildren, JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import type {
  ActorAdmin,
  AdminEvent,
  InstanceName,
  MachineSummary,
  RepairOutcome,
  RepairResult,
} from '../../../../services/platform/operations/admin/actorAdmin.js';
import { repeatedIdReason } from '../../../../services/platform/operations/admin/actorAdmin.js';
import { AdminHttpError } from '../../../../services/platform/operations/admin/httpAdmin.js';
import { countText } from '../formats.js';
import { Field, type Fields, Form, useDialogs } from './dialogs.js';
import { select, selectionOf } from './selection.js';
import { adminWith, problemText } from './usePoll.js';

/** The dead letters that the page has shown. */
interface SeenLetters {
  readonly count: number;
  readonly until: number;
}

export interface Repairs {
  /** Grows with each change, so that the page reads its effect at once. */
  readonly revision: number;
  readonly dialogs: JSX.Element;
  /** Whether a repair of this instance is in flight. */
  isBusy(instance: InstanceName): boolean;
  run(operation: 'retry' | 'pause' | 'resume', instance: InstanceName): void;
  redeliver(instance: InstanceName, letters: SeenLetters): void;
  confirmDiscard(instance: InstanceName, letters: SeenLetters): void;
  confirmForget(instance: InstanceName): void;
  /** Asks for an event, and for a key unless one is given. */
  compose(machine: MachineSummary, key?: string): void;
}

type Change = (admin: ActorAdmin) => Promise<RepairResult>;
type Outcome = Pick<RepairOutcome, 'outcome' | 'reason'>;

const wrongTokenText = 'That is not the admin token.';

const nameText = ({ machine, key }: InstanceName): string => `${machine} ${key}`;

export function useRepairs(): Repairs {
  const [revision, setRevision] = useState(0);
  const [busyNames, setBusyNames] = useState<readonly string[]>([]);
  const { dialogs, open } = useDialogs();
  const token = useRef<string>(undefined);

  /** Resolves with the outcome of the change, once the operator has given a valid token. */
  const askForToken = (change: Change) =>
    new Promise<Outcome>((resolve) => {
      let attempt: Promise<Outcome | undefined> | undefined;
      const submit = async (fields: Fields) => {
        const given = fields['token']!.trim();
        // No header can carry other characters.
        attempt = /^[ -~]+$/u.test(given) ? tryChange(change, given) : undefined;
        if ((await attempt) === undefined) throw new Error(wrongTokenText);
        token.current = given;
      };
      const form = (close: () => void) => (
        <Form verb="Continue" submit={submit} onDone={close}>
          <Field label="Admin token" name="token" type="password" />
        </Form>
      );
      const refusal = { outcome: 'notDone', reason: 'it needs the admin token' } as const;
      open('Changes need the admin token', form, () =>
        resolve(Promise.resolve(attempt).then((outcome) => outcome ?? refusal)),
      );
    });
  const repair = async (instance: InstanceName, change: Change): Promise<Outcome> => {
    const name = nameText(instance);
    setBusyNames((names) => [...names, name]);
    const outcome = (await tryChange(change, token.current)) ?? (await askForToken(change));
    setBusyNames((names) => names.filter((it) => it !== name));
    setRevision((number) => number + 1);
    return outcome;
  };
  const tell = (instance: InstanceName, text: string) =>
    open(nameText(instance), () => <p role="alert">{text}</p>);
  /** The outcome has a dialog of its own, so a second try begins with a look at the instance. */
  const run = async (instance: InstanceName, change: Change) => {
    const outcome = await repair(instance, change);
    if (outcome.outcome !== 'done' || outcome.reason) tell(instance, outcomeText(outcome));
  };
  const ask = (
    title: string,
    verb: string,
    body: ComponentChildren,
    submit: (fields: Fields) => Promise<void>,
    instance: InstanceName,
  ) =>
    open(title, (close) => (
      <Form verb={verb} submit={submit} onDone={close} onLateError={(it) => tell(instance, it)}>
        {body}
      </Form>
    ));
  return {
    revision,
    dialogs,
    isBusy: (instance) => busyNames.includes(nameText(instance)),
    run: (operation, instance) => void run(instance, (admin) => admin[operation](instance)),
    redeliver: (instance, { until }) =>
      void run(instance, (admin) => admin.retry({ ...instance, messages: true, until })),
    confirmDiscard(instance, { count, until }) {
      const letters = `${countText(count)} dead ${count === 1 ? 'letter' : 'letters'}`;
      const warning = <p>This cannot be undone. Dead letters that arrive from now on are kept.</p>;
      const submit = () => run(instance, (admin) => admin.discard({ ...instance, until }));
      ask(`Discard ${letters} of ${nameText(instance)}?`, 'Discard', warning, submit, instance);
    },
    confirmForget(instance) {
      const warning = (
        <p>This removes its state, timers, history and messages, and cannot be undone.</p>
      );
      const submit = () => run(instance, (admin) => admin.forget(instance));
      ask(`Forget ${nameText(instance)}?`, 'Forget', warning, submit, instance);
    },
    compose({ name: machine, chart }, key) {
      const types = new Set(chart.transitions.map(({ event }) => event));
      for (const type of ['after', 'done', 'error', 'always']) types.delete(type);
      const body = (
        <>
          {key === undefined && (
            <Field label="Key; a new key creates its instance, except for a workflow" name="key" />
          )}
          <Field label="Event type" name="type" list="types" />
          <datalist id="types">
            {[...types].map((type) => (
              <option key={type} value={type} />
            ))}
          </datalist>
          <Field label="Other fields, as JSON" name="fields" defaultValue="{}" />
        </>
      );
      /** The ids of the events that may have arrived, by the JSON of their requests. */
      const idsInDoubt = new Map<string, string>();
      const submit = async (fields: Fields) => {
        const instance = { machine, key: key ?? fields['key']! };
        const create = key === undefined ? undefined : false;
        const request = { ...instance, event: eventOf(fields), create } as const;
        const id = idsInDoubt.get(JSON.stringify(request)) ?? randomId();
        const { outcome, reason } = await repair(instance, (it) => it.send({ ...request, id }));
        if (outcome === 'unknown') {
          idsInDoubt.set(JSON.stringify(request), id);
          const advice = 'Press Send again: the instance applies this event only once.';
          throw new Error(`The event may have arrived: ${reason}. ${advice}`);
        }
        if (reason === repeatedIdReason) {
          tell(instance, 'The event had arrived, and was not applied again. See the history.');
        } else if (outcome !== 'done' || reason) {
          // Below feature level 10, an ignored event is `done`, with a reason.
          const doubt =
            idsInDoubt.has(JSON.stringify(request)) && ' An earlier try may have arrived.';
          throw new Error(`The event was not applied: ${reason}.${doubt || ''}`);
        }
        const selection = selectionOf(location.hash);
        if (selection && selection.key === undefined) select({ ...selection, ...instance });
      };
      const target = { machine, key: key ?? '' };
      ask(`Send an event to ${nameText(target)}`, 'Send', body, submit, target);
    },
  };
}

/** Resolves with undefined if the change needs another token. It never rejects. */
async function tryChange(change: Change, token: string | undefined): Promise<Outcome | undefined> {
  try {
    return (await change(adminWith(token))).instances[0]!;
  } catch (error) {
    const status = error instanceof AdminHttpError ? error.status : undefined;
    const reason = problemText(error as Error);
    if (status === 401 || (status === 403 && /needs (?:a|the admin) token/u.test(reason)))
      return undefined;
    // A proxy may give up on a request that the server goes on to serve.
    return { outcome: status !== undefined && status < 500 ? 'notDone' : 'unknown', reason };
  }
}

function outcomeText({ outcome, reason }: Outcome): string {
  if (outcome === 'done') return `The repair is done, but ${reason}.`;
  if (outcome === 'rejected') return `The repair has failed: ${reason}.`;
  if (outcome !== 'unknown') return `Nothing has changed: ${reason}.`;
  return `The repair may have taken effect: ${reason}. Look at the instance before you repeat it.`;
}

function eventOf({ type, fields }: Fields): AdminEvent {
  let others: unknown;
  try {
    others = JSON.parse(fields!);
  } catch {
    // The check below explains what is expected.
  }
  if (typeof others !== 'object' || others === null || Array.isArray(others) || 'type' in others)
    throw new Error('The other fields must be a JSON object without "type", such as {"n":1}.');
  return { ...others, type: type! };
}

/** `crypto.randomUUID` is missing on a page that is served without TLS. */
function randomId(): string {
  return `console-${crypto.getRandomValues(new Uint32Array(4)).join('-')}`;
}
