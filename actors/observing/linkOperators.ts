/** Models network links as RxJS operators, for the in-memory network and the test cluster. */
import type { Observable, SchedulerLike, Subscription } from 'rxjs';
import type { ServerId } from '../../machines/entry.js';
import type { Message } from '../../machines/messages.js';
import { type Rpc, toRpc } from './rpcs.js';
import { Subject } from './rxjsImports.js';

/** Describes a link: its sender, its receiver, and the scheduler for RxJS time operators. */
export interface LinkContext {
  readonly from: ServerId;
  readonly to: ServerId;
  readonly scheduler: SchedulerLike;
}

/**
 * An RxJS operator that models the network link from one server to another. Its input is the RPCs
 * that `from` sends to `to`, and its output is the RPCs that arrive. It is called once for each
 * direction of each pair of servers.
 *
 * @example
 * const slow: Link = (rpcs$, { to }) => (to === 's3' ? rpcs$.pipe(delay(20)) : rpcs$);
 */
export type Link = (rpcs$: Observable<Rpc>, context: LinkContext) => Observable<Rpc>;

export interface LinksOptions {
  readonly link: Link;
  readonly scheduler: SchedulerLike;
  readonly from: ServerId;
  /** Delivers a message that the link's operator has let through. */
  readonly deliver: (to: ServerId, message: Message) => void;
  /** Receives the error of a link. By default, RxJS reports it as an uncaught exception. */
  readonly onError?: (error: unknown) => void;
}

export class Links {
  readonly #options: LinksOptions;
  readonly #inputs = new Map<ServerId, Subject<Rpc>>();
  readonly #subscriptions: Subscription[] = [];

  constructor(options: LinksOptions) {
    this.#options = options;
  }

  /** Creates the link to `to`, unless it exists. The timers of its operators start now. */
  open(to: ServerId): void {
    const { link, scheduler, from, deliver, onError } = this.#options;
    if (to === from || this.#inputs.has(to)) return;
    const input = new Subject<Rpc>();
    const output$ = link(input.asObservable(), { from, to, scheduler });
    if (typeof (output$ as Partial<typeof output$> | undefined)?.subscribe !== 'function')
      throw new TypeError(`link: the function returned no Observable for ${from} to ${to}`);
    this.#inputs.set(to, input);
    const next = ({ message }: Rpc) => deliver(to, message);
    this.#subscriptions.push(output$.subscribe(onError ? { next, error: onError } : { next }));
  }

  /** Passes a message to its link. Drops the message if that link is not open. */
  send(to: ServerId, message: Message): void {
    this.#inputs.get(to)?.next(toRpc('outbound', to, message, this.#options.scheduler.now()));
  }

  /** Ends all links, and drops the messages that their operators hold. */
  close(): void {
    for (const subscription of this.#subscriptions.splice(0)) subscription.unsubscribe();
    this.#inputs.clear();
  }
}
