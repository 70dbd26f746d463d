// SPDX-License-Identifier: Apache-2.0
// Queues, keyed work, leader-only work and locks. Claims can change thousands of times in a second, so the live stream does not contain them.

import { app } from '../app.js';
import { polled } from '../details.js';
import { h } from '../dom.js';
import { byName, count, dateTime, number, until } from '../format.js';
import { severityOf } from '../model/summary.js';
import { claimActions, workState } from '../model/work.js';
import { openAction } from '../parts/action.js';
import { badge, empty, facts, heading, loaded, panel, stateOf, when } from '../parts/basics.js';
import { table } from '../parts/table.js';
import { go, to } from '../router.js';
import { missing } from './missing.js';
import { moreTabs } from './top.js';

const path = { title: 'Work', address: '#/work' };
const states = { failed: 'Failed', running: 'Running', waiting: 'Waiting', succeeded: 'Succeeded', cancelled: 'Cancelled' };
const kinds = {
  queue: { title: 'queue', key: 'Job', search: 'Find a job by its exact id' },
  keyed: { title: 'keyed work', key: 'Key', search: 'Find a key by its exact text' },
  leaderOnly: { title: 'leader-only work' },
  lock: { title: 'locks', key: 'Lock', search: 'Find a held lock by its exact name' },
};

const future = (time) => time && h('time', { datetime: time, title: dateTime(time) }, until(time));
const amount = (title, name) => ({ title, number: true, descending: true, sort: (row) => row[name] ?? 0, cell: (row) => number(row[name] ?? 0) });
const button = (title, request, label) => h('button', { type: 'button', 'aria-label': label, onclick: () => openAction(request, `${title}?`) }, title);

const columns = [
  { title: 'Name', sort: (work) => work.name, cell: (work) => h('a', { href: to('work', work.id) }, work.name) },
  { title: 'Kind', sort: (work) => work.kind, cell: (work) => kinds[work.kind].title },
  { title: 'State', sort: (work) => severityOf(workState(work)), cell: (work) => stateOf(workState(work)) },
  { title: 'Schedule', cell: ({ schedule }) => schedule && h('span', null, h('span', { class: 'mono' }, schedule.rule), schedule.next && [', next ', future(schedule.next)]) },
  amount('Hosts', 'hosts'), amount('Waiting', 'waiting'), amount('Running', 'running'), amount('Failed', 'failed'),
];

/** Draws the list of all work. */
export function allWorkView() {
  const bySeverity = (a, b) => severityOf(workState(a)) - severityOf(workState(b)) || byName(a.name, b.name);
  return {
    title: 'Work',
    content: [
      moreTabs('work'),
      heading({ title: 'Work', words: 'The queues, keyed work, leader-only work and locks inside applications.' }),
      h('div', { class: 'panel work' }, loaded(polled('work'), (all) => all.length === 0
        ? empty('No application has such work.') : table('work', 'Work', columns, all.toSorted(bySeverity)))),
    ],
  };
}

/** Draws one work with its first claims, or with the claim of one key. */
export function workView([id, key = '']) {
  const known = polled(`claims?${new URLSearchParams({ work: id, key })}`);
  if (known.error?.status === 404) return missing('work', path);
  const work = known.data?.work ?? polled('work').data?.find((row) => row.id === id);
  const title = work?.name ?? id;
  return {
    title,
    content: [
      heading({
        path, title, actions: work?.kind === 'queue' && app.access.canChange && queueActions(work),
        words: work && h('span', { class: 'work' }, stateOf(workState(work)), ' ', badge(kinds[work.kind].title), ' ', badge(count(work.hosts ?? 0, 'host'))),
      }),
      work?.schedule && schedulePanel(work.schedule),
      work && kinds[work.kind].search && search(work, key),
      loaded(known, ({ claims }) => {
        if (claims.length === 0) return empty(key ? `"${key}" was not found.` : 'Nothing waits, runs or has failed.');
        return [...Map.groupBy(claims, (claim) => claim.state)].map(([state, rows]) => claimPanel(work, state, rows, key ? 1 : work[state]));
      }),
    ],
  };
}

const queueActions = ({ id, schedule, failed, isPaused }) => [
  schedule && button('Run now', { kind: 'triggerSchedule', id }),
  failed && button('Retry all failed', { kind: 'retryFailed', id }),
  failed && button('Delete all failed', { kind: 'deleteFailed', id }),
  isPaused ? button('Resume', { kind: 'resumeQueue', id }) : button('Pause', { kind: 'pauseQueue', id }),
];

const schedulePanel = ({ rule, next, history }) => panel('Schedule',
  facts([['Rule', h('span', { class: 'mono' }, rule)], ['Next time', future(next)], ['Last time', history[0]]]),
  history.length > 1 && h('details', null, h('summary', null, 'Earlier times'), h('ul', { class: 'story' }, history.slice(1).map((text) => h('li', null, text)))));

function search(work, key) {
  const label = kinds[work.kind].search;
  const onsubmit = (event) => {
    event.preventDefault();
    go('work', work.id, event.target.elements.key.value);
  };
  return h('form', { class: 'toolbar', key: 'search', onsubmit },
    h('input', { type: 'search', name: 'key', class: 'grow', maxlength: '256', placeholder: label, 'aria-label': label }),
    h('button', { type: 'submit' }, 'Find'),
    key && h('a', { href: to('work', work.id) }, 'Back to the list'));
}

function claimPanel(work, state, claims, total) {
  const title = work.kind === 'lock' && state === 'running' ? 'Held' : states[state];
  const has = (name) => claims.some((claim) => claim[name]);
  const actions = (claim) => h('div', { class: 'actions' },
    claimActions(work, claim).map(([kind, text]) => button(text, { kind, id: work.id, key: claim.key }, `${text} ${claim.key || work.name}`)));
  return h('section', { class: 'panel work', key: state, 'aria-label': title },
    h('header', null, h('h2', null, title),
      h('span', { class: 'muted' }, total > claims.length ? `${number(claims.length)} of ${number(total)} are shown` : number(claims.length))),
    table(`claims-${state}`, title, [
      has('key') && { title: kinds[work.kind].key, cell: (claim) => h('span', { class: 'mono long' }, claim.key) },
      has('node') && { title: 'Host', cell: ({ node }) => node && h('a', { href: to('nodes', node) }, app.cluster.nodes.get(node)?.name ?? node) },
      { title: 'Since', cell: (claim) => [when(claim.since), claim.isStopping && [' ', badge('stopping')]] },
      has('waitsFor') && { title: 'Waits for', cell: ({ waitsFor }) => waitsFor && h('span', { class: 'long' }, waitsFor) },
      has('notBefore') && { title: 'Delay ends', cell: (claim) => future(claim.notBefore) },
      has('failures') && amount('Failures', 'failures'),
      has('error') && { title: 'Error', cell: ({ error }) => error && h('span', { class: 'long' }, error) },
      app.access.canChange && { title: 'Actions', cell: actions },
    ].filter(Boolean), claims));
}
