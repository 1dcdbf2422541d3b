/** The console's changes to instances, and their dialogs. The admin token stays in memory only. */
import type { ComponentChildren, JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import type {
  InstanceName,
  MachineSummary,
  RepairOperation,
} from '../../../../services/operations/admin/actorAdmin.js';
import type { AdminHttpError } from '../../../../services/operations/admin/httpAdmin.js';
import { Dialog } from '../../../components/panels.js';
import { select } from './selection.js';
import { adminWith } from './usePoll.js';

export interface Repairs {
  /** Grows with each change, so that the page reads its effect at once. */
  readonly revision: number;
  readonly dialog: JSX.Element | undefined;
  run(operation: RepairOperation, request: InstanceName & { readonly messages?: true }): void;
  confirmDiscard(instance: InstanceName): void;
  confirmForget(instance: InstanceName): void;
  /** Asks for an event, and for a key unless one is given. */
  compose(machine: MachineSummary, key?: string): void;
}

type Fields = Readonly<Record<string, string>>;

export function useRepairs(): Repairs {
  const [revision, setRevision] = useState(0);
  const [dialog, setDialog] = useState<JSX.Element>();
  const token = useRef<string>(undefined);
  const close = () => setDialog(undefined);
  const ask = (
    title: string,
    verb: string,
    body: ComponentChildren,
    submit: (fields: Fields) => Promise<void>,
  ) =>
    setDialog(
      <Dialog key={title} title={title} onClose={close}>
        <Form verb={verb} submit={submit}>
          {body}
        </Form>
      </Dialog>,
    );
  /** Rejects with the reason if the repair fails. Asks for the admin token if that is missing. */
  const repair = async (
    operation: RepairOperation,
    request: InstanceName,
    isRetry = false,
  ): Promise<void> => {
    try {
      const { instances } = await adminWith(token.current)[operation](request as never);
      const { outcome, reason } = instances[0]!;
      if (outcome !== 'done') throw new Error(reason ? `${outcome}: ${reason}` : outcome);
      close();
      if (operation === 'send' && !location.hash.includes('key='))
        select({ machine: request.machine, key: request.key });
    } catch (error) {
      if (isRetry || ![401, 403].includes((error as AdminHttpError).status)) throw error;
      const field = <Field label="Admin token" name="token" type="password" />;
      ask('Changes need the admin token', 'Continue', field, (fields) => {
        token.current = fields['token'];
        return repair(operation, request, true);
      });
    } finally {
      setRevision((number) => number + 1);
    }
  };
  const showFailure = (error: Error) =>
    setDialog(
      <Dialog title="The change has failed" onClose={close}>
        <p class="bad">{error.message}</p>
      </Dialog>,
    );
  return {
    revision,
    dialog,
    run: (operation, instance) => void repair(operation, instance).catch(showFailure),
    confirmDiscard(instance) {
      const title = `Discard the dead letters of ${instance.machine} ${instance.key}?`;
      ask(title, 'Discard', <p>This cannot be undone.</p>, () => repair('discard', instance));
    },
    confirmForget(instance) {
      const warning = (
        <p>This removes its state, timers, history and messages, and cannot be undone.</p>
      );
      ask(`Forget ${instance.machine} ${instance.key}?`, 'Forget', warning, () =>
        repair('forget', instance),
      );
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
      ask(`Send an event to ${machine} ${key ?? ''}`, 'Send', body, async (fields) => {
        const event = { ...JSON.parse(fields['fields']!), type: fields['type'] };
        const request = { machine, key: key ?? fields['key']!, event };
        await repair('send', request);
      });
    },
  };
}

function Field({ label, ...input }: Fields): JSX.Element {
  return (
    <label>
      {label}
      <input type="text" required autocomplete="off" {...input} />
    </label>
  );
}

function Form(props: {
  readonly verb: string;
  readonly submit: (fields: Fields) => Promise<void>;
  readonly children: ComponentChildren;
}): JSX.Element {
  const [state, setState] = useState<{ isBusy?: boolean; error?: string }>({});
  return (
    <form
      onSubmit={(event) => {
        event.preventDefault();
        setState({ isBusy: true });
        props.submit(Object.fromEntries(new FormData(event.currentTarget)) as Fields).then(
          () => setState({}),
          (error: Error) => setState({ error: error.message }),
        );
      }}
    >
      {props.children}
      <div class="row">
        <p role="alert" class="bad">
          {state.error}
        </p>
        <button type="submit" class="primary" disabled={state.isBusy}>
          {props.verb}
        </button>
      </div>
    </form>
  );
}
