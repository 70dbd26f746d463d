// SPDX-License-Identifier: Apache-2.0
// Keyed work, leader-only work and locks. Claims can change thousands of times a second, so the live stream omits them.

import { app } from '../app.js';
import { fromLeader } from '../details.js';
import { h } from '../dom.js';
import { byName, count, number } from '../format.js';
import { nameOf } from '../model/jobs.js';
import { severityOf } from '../model/summary.js';
import { claimActions, workState } from '../model/work.js';
import { actionButton } from '../parts/action.js';
import { badge, empty, heading, loaded, stateOf, when } from '../parts/basics.js';
import { numberColumn, errorOf, foreign, future, hostLink, pager, section, workLink } from '../parts/jobs.js';
import { table } from '../parts/table.js';
import { go, to } from '../router.js';
import { missing } from './missing.js';

const pageSize = 100;
const path = { title: 'Keys', address: '#/keys' };
const states = { failed: 'Failed', running: 'Running', waiting: 'Waiting' };
const kinds = {
  keyed: { title: 'keyed work', key: 'Key', search: 'Find a key (exact match)' },
  leaderOnly: { title: 'leader-only work' },
  lock: { title: 'locks', key: 'Lock', search: 'Find a held lock (exact match)' },
};

/** Renders the list. */
export const keysView = () => ({
  title: 'Keys',
  section: 'keys',
  content: [
    heading({ title: 'Keys', words: 'Keyed work, leader-only work and locks.' }),
    h('div', { class: 'panel work' }, loaded(fromLeader('work'), (all) => keyTable(all))),
  ],
});

/** Shows all work except jobs, problems first. */
export function keyTable(all, limit) {
  const rows = all.filter((work) => work.kind !== 'job')
    .sort((a, b) => severityOf(workState(a)) - severityOf(workState(b)) || byName(a.name, b.name));
  return rows.length === 0 ? empty('No keyed work, leader-only work or locks.') : table('keys', 'Keys', [
    { title: 'Name', sort: (work) => work.name, cell: (work) => foreign(workLink(work.id)) },
    { title: 'Kind', sort: (work) => work.kind, cell: (work) => kinds[work.kind].title },
    { title: 'State', sort: (work) => severityOf(workState(work)), cell: (work) => stateOf(workState(work)) },
    !limit && numberColumn('Hosts', 'hosts'), numberColumn('Waiting', 'waiting'), numberColumn('Running', 'running'),
  ].filter(Boolean), rows.slice(0, limit));
}

/** Renders a work entry with a page of its claims, or a single key's claim. */
export function workView([id, key = ''], query) {
  const known = fromLeader('claims', { work: id, key, after: query.page });
  if (known.error?.status === 404) return { ...missing('work', path), section: 'keys' };
  const work = known.data?.work ?? fromLeader('work').data?.find((row) => row.id === id);
  return {
    title: nameOf(id),
    section: 'keys',
    content: [
      heading({
        path, title: nameOf(id),
        words: work && h('span', { class: 'work' }, stateOf(workState(work)), ' ', badge(kinds[work.kind].title), ' ', badge(count(work.hosts ?? 0, 'host'))),
      }),
      work && kinds[work.kind].search && search(work, key),
      loaded(known, ({ claims }) => {
        const lists = [...Map.groupBy(claims, (claim) => claim.state)];

        // All lists share one cursor, which must not skip keys in any of them.
        const [next] = lists.filter(([state, rows]) => rows.length === pageSize && work[state] > pageSize).map(([, rows]) => rows.at(-1).id).sort();
        return [
          claims.length === 0 && empty(key ? `"${key}" was not found.` : 'Nothing is waiting, running or failed.'),
          lists.map(([state, rows]) => claimPanel(work, state, rows, key ? 1 : work[state])),
          pager(query, next),
        ];
      }),
    ],
  };
}

function search(work, key) {
  const label = kinds[work.kind].search;
  const onsubmit = (event) => {
    event.preventDefault();
    go('work', work.id, event.target.elements.key.value);
  };
  return h('form', { class: 'toolbar', key: 'search', onsubmit },
    h('input', { type: 'search', name: 'key', class: 'grow', maxlength: '256', placeholder: label, 'aria-label': label }),
    h('button', { type: 'submit' }, 'Find'),
    key && h('a', { href: to('work', work.id) }, 'Back to list'));
}

function claimPanel(work, state, claims, total) {
  const title = work.kind === 'lock' && state === 'running' ? 'Held' : states[state];
  const has = (name) => claims.some((claim) => claim[name]);
  const actions = (claim) => h('div', { class: 'actions' },
    claimActions(work, claim).map(([kind, text]) => actionButton(text, { kind, id: work.id, key: claim.key }, `${text} ${claim.key || work.name}`)));
  return section(title, h('span', { class: 'muted' }, total > claims.length ? `Showing ${number(claims.length)} of ${number(total)}` : number(claims.length)),
    table(`claims-${state}`, title, [
      has('key') && { title: kinds[work.kind].key, cell: (claim) => h('span', { class: 'mono' }, foreign(claim.key)) },
      has('node') && { title: 'Host', cell: ({ node }) => hostLink(node) },
      { title: 'Since', cell: (claim) => [when(claim.since), claim.isStopping && [' ', badge('asked to stop')]] },
      has('waitsFor') && { title: 'Waiting for', cell: ({ waitsFor }) => waitsFor },
      has('notBefore') && { title: 'Next attempt', cell: (claim) => future(claim.notBefore) },
      has('failures') && numberColumn('Failures', 'failures'),
      has('error') && { title: 'Error', cell: ({ error }) => errorOf(error) },
      app.access.canChange && { title: 'Actions', cell: actions },
    ].filter(Boolean), claims));
}
