// SPDX-License-Identifier: Apache-2.0
// Runs, sandboxes and warm pools. There can be tens of thousands, so the server filters and pages them.

import { app } from '../app.js';
import { fromLeader, polled } from '../details.js';
import { h } from '../dom.js';
import { number } from '../format.js';
import { sandboxKind, sandboxState } from '../model/states.js';
import { actionButton } from '../parts/action.js';
import { empty, heading, stateOf, when } from '../parts/basics.js';
import { filters } from '../parts/filters.js';
import { foreign, hostLink, paged, section } from '../parts/jobs.js';
import { table } from '../parts/table.js';
import { to, withQuery } from '../router.js';
import { expiryOf, protectionOf } from './sandbox.js';

const path = { title: 'Sandboxes', address: '#/sandboxes' };
const note = (...content) => h('div', { class: 'muted small' }, content);
const mono = (text) => h('span', { class: 'mono' }, foreign(text));

let isUsed = false;

/** Returns whether to show the tab. Once it appears, it stays, so short runs don't make it flicker and other pages stop polling. */
export function usesSandboxes() {
  if (!isUsed && !app.cluster.problem) {
    // No row precedes this position, so the response has only the total and the pools.
    const { data } = polled('sandboxes?page=0');
    isUsed = data?.total > 0 || data?.pools.length > 0;
  }
  return isUsed;
}

/** Loads the IDs that applications chose, so that tasks can be shown by them. */
export function nameSandboxTasks() {
  const { cluster } = app;
  if (!cluster.problem && cluster.tasksOf().some((task) => task.kind)) cluster.sandboxIds = polled('sandboxes/names').data ?? cluster.sandboxIds;
}

/** Renders pools and a page of runs and sandboxes. */
export function sandboxesView(query) {
  const known = fromLeader('sandboxes', { filter: query.filter, page: query.page });
  const page = known.error ? null : known.data;
  return {
    title: 'Sandboxes',
    content: [
      heading({ title: 'Sandboxes', words: 'Containers and processes that applications start on demand.' }),
      page?.pools.length > 0 && section('Warm pools', null, poolTable(page.pools)),
      section('Runs and sandboxes', page?.total && h('span', { class: 'muted' }, `${number(page.rows.length)} of ${number(page.total)}, newest first`),
        filters([{ name: 'filter', label: 'ID, kind, state, protection, node, image, pool or label' }], query),
        paged(known, query, (rows) => rows.length === 0 ? empty('No runs or sandboxes found.') : sandboxTable(rows))),
    ],
  };
}

const sandboxTable = (rows) => table('sandboxes', 'Runs and sandboxes', [
  {
    title: 'ID',
    cell: (row) => [
      h('a', { class: 'sandbox-id', href: to('sandboxes', row.id) }, mono(row.id)), note(sandboxKind(row), row.pool && [' from pool ', foreign(row.pool)]),
    ],
  },
  { title: 'State', cell: (row) => [stateOf(sandboxState(row)), row.reason && note(foreign(row.reason))] },
  rows.some(({ protection }) => protection) && { title: 'Protection', cell: protectionOf },
  { title: 'Image', cell: ({ image }) => mono(image) },
  { title: 'Node', cell: ({ node }) => hostLink(node) },
  rows.some(({ labels }) => labels.length > 0) && { title: 'Labels', cell: ({ labels }) => labels.map((label) => note(foreign(label))) },
  { title: 'Created', cell: ({ createdAt }) => when(createdAt) },
  { title: 'Expires', cell: expiryOf },
  {
    title: 'Actions',
    cell: ({ id, node }) => h('div', { class: 'actions' },
      node && h('a', { class: 'button', href: to('sandboxes', id, 'logs'), 'aria-label': `Logs for ${id}` }, 'Logs'),
      app.access.canChange && actionButton('Remove', { kind: 'removeSandbox', id }, `Remove ${id}`)),
  },
].filter(Boolean), rows);

const poolTable = (pools) => table('pools', 'Warm pools', [
  { title: 'Name', cell: ({ id }) => h('a', { href: withQuery(path.address, { filter: id }) }, mono(id)) },
  {
    title: 'State',
    cell: ({ ready = 0, size = 0, reason }) => [
      stateOf({ kind: ready < size ? 'busy' : 'good', text: `${number(ready)} of ${number(size)} ready` }), reason && note(foreign(reason)),
    ],
  },
  { title: 'Image', cell: ({ image }) => mono(image) },
  app.access.canChange && { title: 'Actions', cell: ({ id }) => actionButton('Remove', { kind: 'removePool', id }, `Remove pool ${id}`) },
].filter(Boolean), pools);
