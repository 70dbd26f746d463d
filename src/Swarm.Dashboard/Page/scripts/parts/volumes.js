// SPDX-License-Identifier: Apache-2.0
// The users and the latest snapshot of a local volume on one node.

import { app } from '../app.js';
import { h } from '../dom.js';
import { number } from '../format.js';
import { to, withQuery } from '../router.js';
import { stateOf, when } from './basics.js';
import { foreign, hostLink } from './jobs.js';

const muted = (text) => h('span', { class: 'muted' }, text);

function addressOf({ kind, name }) {
  if (kind === 'pool') return withQuery('#/sandboxes', { filter: name });
  if (kind !== 'service') return to('sandboxes', name);
  const service = [...app.cluster.services.values()].find((known) => known.name === name);
  return service ? to('services', service.id) : '#/services';
}

/**
 * Links to the services, runs, sandboxes, workspaces and pools that use a volume.
 * @param {{users: {kind: string, name: string, isSuspended?: boolean}[], moreUsers?: number}} copy The volume on one node.
 */
export const volumeUsers = ({ users, moreUsers }) => [
  users.map((user) => h('div', null, `${user.kind} `, h('a', { href: addressOf(user) }, foreign(user.name)), user.isSuspended && muted(' (suspended)'))),
  moreUsers > 0 && h('div', null, muted(`and ${number(moreUsers)} more`)),
];

/**
 * Shows when and where a volume was last copied.
 * @param {{savedAt?: string, savedOn: string[], isSnapshotCurrent?: boolean, isLastCopy?: boolean}} copy The volume on one node.
 */
export function latestSnapshot({ savedAt, savedOn, isSnapshotCurrent, isLastCopy }) {
  if (!savedAt) return h('div', null, isLastCopy ? stateOf({ kind: 'bad', text: 'no snapshot' }) : muted('no snapshot'));
  return h('div', null,
    when(savedAt), ', on ', savedOn.map((node, i) => [i > 0 && ' and ', hostLink(node)]),
    h('div', { class: 'muted small' }, isSnapshotCurrent ? 'has its current files' : 'may lack later changes'));
}
