/** The user of this window, and the client through which the page reaches the three servers. */
import { createWebClient } from 'raftchart/web';

export const people = [
  { id: 'ann', name: 'Ann', role: 'employee' },
  { id: 'max', name: 'Max', role: 'manager' },
  { id: 'fay', name: 'Fay', role: 'finance' },
];

export const personOf = (id) => people.find((person) => person.id === id);
export const user = personOf(new URLSearchParams(location.search).get('user')) ?? people[0];

// The build inserts HANDLER_URLS. Behind a load balancer, one path such as '/actors' is enough.
export const client = createWebClient(HANDLER_URLS, {
  headers: { 'demo-user': user.id },
  whenFailed: 'wait',
});

export const euros = (cents) =>
  (cents / 100).toLocaleString('en-IE', { style: 'currency', currency: 'EUR' });
