/**
 * Links an XState actor to the object that created it, so that all actors of a chart can share one
 * set of actions.
 *
 * The link is a property of the actor. With a WeakMap, V8 would retain every transaction and every
 * chunk of a move until the next full garbage collection.
 */
const ownerKey = Symbol('owner');

export function setActorOwner(actor: object, owner: object): void {
  Object.assign(actor, { [ownerKey]: owner });
}

export function getActorOwner(actor: object): unknown {
  return (actor as { readonly [ownerKey]: unknown })[ownerKey];
}
