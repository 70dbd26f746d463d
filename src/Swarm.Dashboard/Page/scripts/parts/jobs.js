// SPDX-License-Identifier: Apache-2.0
// Small components shared by the work pages.

import { app } from '../app.js';
import { h } from '../dom.js';
import { ago, dateTime, duration, moment, number, until } from '../format.js';
import { nameOf, outcomeOf, ranges, describeCron, splitError } from '../model/jobs.js';
import { route, to, withQuery } from '../router.js';
import { actionButton } from './action.js';
import { empty, loaded, stateOf, when } from './basics.js';
import { table } from './table.js';

/** Builds a job's URL. `added` distinguishes jobs that reused an ID. */
export const toJob = (work, key, added) => withQuery(to('job', work, key), { added });

/** Shows application-supplied text, which may be long, without affecting the surrounding text direction. */
export const foreign = (text) => text && h('bdi', { class: 'long' }, text);

/** Shows a link to work. */
export const workLink = (id) => h('a', { href: to('work', id) }, nameOf(id));

/** Shows a link to a job. */
export const jobLink = (work, key, added) => h('a', { class: 'mono', href: toJob(work, key, added) }, foreign(key));

/** Shows a link to a host, if it still exists. */
export const hostLink = (id) => id && h('a', { href: to('nodes', id) }, app.cluster.nodes.get(id)?.name ?? id);

/** Shows a time in the viewer's time zone. */
export const timeOf = (time) => time
  && h('time', { class: 'nowrap', datetime: new Date(time).toISOString(), title: new Date(time) > Date.now() ? until(time) : ago(time) }, moment(time));

/** Shows the time remaining. */
export const future = (time) => time && h('time', { class: 'nowrap', datetime: time, title: dateTime(time) }, new Date(time) > Date.now() ? until(time) : 'now');

/** Defines a numeric column. */
export const numberColumn = (title, name, address) => ({
  title, number: true, descending: true, sort: (row) => row[name] ?? 0,
  cell: (row) => address && row[name] ? h('a', { href: address(row), 'aria-label': `${title}: ${number(row[name])}` }, number(row[name])) : number(row[name] ?? 0),
});

/** Shows an error with its cause first. */
export function errorOf(error, address) {
  const { cause, outer } = splitError(error);
  return error && h('span', { class: 'cause' },
    address ? h('a', { href: address }, foreign(cause)) : foreign(cause),
    outer && h('span', { class: 'muted small' }, 'in ', foreign(outer)));
}

/** Shows a panel with an optional link or control beside its title. */
export const section = (title, beside, ...content) => h('section', { class: 'panel work', key: title, 'aria-label': title },
  h('header', null, h('h2', null, title), beside), content);

/** Gets the selected report range. */
export const rangeOf = (query) => Object.hasOwn(ranges, query.range ?? '') ? query.range : 'hour';

/** Shows the report range picker. */
export const rangeLinks = (range) => h('nav', { class: 'segments', 'aria-label': 'Time range' }, Object.keys(ranges).map((name) => h('a', {
  href: changeQuery({ range: name }), 'aria-current': name === range ? 'true' : null,
}, name[0].toUpperCase() + name.slice(1))));

/** Builds this page's URL with updated query parameters. */
export function changeQuery(changes) {
  const { name, parts, query } = route();
  return withQuery(to(name, ...parts), { ...query, ...changes });
}

// Page tokens only lead forward, so remember the way back.
const previousPages = new Map();
const pageKey = (page) => `${route().address} ${page}`;

/** Shows links to a list's first and next pages. */
export function pager(query, next) {
  const leave = () => {
    previousPages.set(pageKey(next), query.page);
    scrollTo(0, 0);
  };
  return (query.page || next) && h('nav', { class: 'toolbar', key: 'pager', 'aria-label': 'Pagination' },
    query.page && h('a', { class: 'button', key: 'first', href: changeQuery({ page: '' }) }, 'First page'),
    next && h('a', { class: 'button', key: 'next', href: changeQuery({ page: next }), onclick: leave }, 'Next page'));
}

/** Shows one page of a list. If a later page has become empty, it goes back instead of claiming that the list is empty. */
export const paged = (known, query, show) => loaded(known, ({ rows, next }) => {
  if (rows.length > 0 || !query.page) return [show(rows, next), pager(query, next)];
  if (!known.isLoading) location.replace(changeQuery({ page: previousPages.get(pageKey(query.page)) }));
  return empty('Loading…');
});

/** Shows jobs grouped by cause. A brief table omits actions and the first-seen time. */
export function causeTable(causes, { hasKind, isBrief }) {
  if (causes.length === 0) return empty('No failed or retrying jobs.');
  const toJobs = ({ work, cause, isRetrying, count, example }) => count === 1
    ? toJob(work, example.key) : withQuery(to('work', work, isRetrying ? 'retrying' : 'failed'), { cause });
  const actions = ({ work, cause, isRetrying, example }) => h('div', { class: 'actions' },
    actionButton(isRetrying ? 'Retry now' : 'Retry', { kind: 'retryJobs', id: work, cause, isRetrying }, `${isRetrying ? 'Retry now' : 'Retry'}: jobs like ${example.key}`),
    !isRetrying && actionButton('Delete', { kind: 'deleteJobs', id: work, cause }, `Delete: jobs like ${example.key}`));
  return table('causes', 'Causes', [
    { title: 'Cause', cell: (row) => errorOf(row.example.error ?? 'no error recorded', toJobs(row)) },
    hasKind && { title: 'Kind', cell: (row) => workLink(row.work) },
    { title: 'State', cell: (row) => stateOf(row.isRetrying ? { kind: 'busy', text: 'retrying' } : outcomeOf('failed')) },
    { title: 'Jobs', number: true, cell: (row) => number(row.count) },
    !isBrief && { title: 'First seen', cell: (row) => timeOf(row.first) },
    { title: 'Last seen', cell: (row) => isBrief ? when(row.last) : timeOf(row.last) },
    !isBrief && app.access.canChange && { title: 'Actions', cell: actions },
  ].filter(Boolean), causes.map((row) => ({ ...row, id: `${row.work} ${row.cause} ${row.isRetrying}` })));
}

/** Shows a scheduled run's outcome, start time and duration. */
export const runOf = (run) => run ? h('span', { class: 'run' },
  stateOf(outcomeOf(run.outcome)), ' ', timeOf(run.started ?? run.ended), run.started && run.ended && h('span', { class: 'muted nowrap' }, `, took ${duration(run.durationMs)}`))
  : h('span', { class: 'muted' }, 'No runs yet');

/** Shows schedules with their cron expressions, next occurrences and last runs. */
export const scheduleTable = (schedules, { isBrief } = {}) => table('schedules', 'Schedules', [
  { title: 'Schedule', cell: ({ id }) => h('a', { href: to('schedules', id) }, foreign(id)) },
  !isBrief && { title: 'Kind', cell: ({ work }) => workLink(work) },
  !isBrief && { title: 'Recurrence', cell: (row) => h('span', { title: row.expression }, describeCron(row)) },
  { title: 'Next run', cell: (row) => row.isPaused ? stateOf({ kind: 'idle', text: 'paused' }) : (row.neverFires && 'Never') || (isBrief ? future : timeOf)(row.next) },
  { title: 'Last run', cell: ({ runs, problem }) => [runOf(runs[0]), problem && !isBrief && h('p', { class: 'error small' }, foreign(problem))] },
].filter(Boolean), schedules);
