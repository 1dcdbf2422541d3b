/** The console's dialogs and forms. A dialog opens above the others, and closes only itself. */
import { type ComponentChildren, Fragment, type JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { Dialog } from '../../../components/panels.js';

export type Fields = Readonly<Record<string, string>>;

export interface Dialogs {
  readonly dialogs: JSX.Element;
  readonly open: (
    title: string,
    bodyOf: (close: () => void) => ComponentChildren,
    onClose?: () => void,
  ) => void;
}

export function useDialogs(): Dialogs {
  const [stack, setStack] = useState<readonly JSX.Element[]>([]);
  const lastKey = useRef(0);
  return {
    dialogs: <Fragment>{stack}</Fragment>,
    open(title, bodyOf, onClose) {
      const key = ++lastKey.current;
      const close = () => {
        setStack((others) => others.filter((it) => it.key !== key));
        onClose?.();
      };
      const dialog = (
        <Dialog key={key} title={title} onClose={close}>
          {bodyOf(close)}
        </Dialog>
      );
      setStack((others) => [...others, dialog]);
    },
  };
}

/** A dialog gives the focus to its first field. */
export function Field({ label, ...input }: Fields): JSX.Element {
  return (
    <label>
      {label}
      <input type="text" required autocomplete="off" {...{ autofocus: true, ...input }} />
    </label>
  );
}

/** Shows the message with which `submit` rejects, or passes it on if the dialog has been closed. */
export function Form(props: {
  readonly verb: string;
  readonly submit: (fields: Fields) => Promise<void>;
  readonly onDone: () => void;
  readonly onLateError?: (message: string) => void;
  readonly children: ComponentChildren;
}): JSX.Element {
  const [state, setState] = useState<{ isBusy?: boolean; error?: string }>({});
  const isOpen = useRef(true);
  useLayoutEffect(() => () => void (isOpen.current = false), []);
  return (
    <form
      onSubmit={(event) => {
        event.preventDefault();
        setState({ isBusy: true });
        props
          .submit(Object.fromEntries(new FormData(event.currentTarget)) as Fields)
          .then(props.onDone, ({ message }: Error) =>
            isOpen.current ? setState({ error: message }) : props.onLateError?.(message),
          );
      }}
    >
      {props.children}
      <div class="row">
        <p role="alert" class="bad">
          {state.error}
        </p>
        <ActionButton type="submit" class="primary" disabled={state.isBusy === true}>
          {props.verb}
        </ActionButton>
      </div>
    </form>
  );
}

/** A button that ignores the second click of a double click, wherever the first one has landed. */
export function ActionButton(props: {
  readonly type?: 'submit';
  readonly class?: string;
  readonly disabled: boolean;
  readonly act?: () => void;
  readonly children: ComponentChildren;
}): JSX.Element {
  const { act, ...attributes } = props;
  const onClick = (event: MouseEvent) => (event.detail > 1 ? event.preventDefault() : act?.());
  return <button type="button" {...attributes} onClick={onClick} />;
}
