// SPDX-License-Identifier: Apache-2.0
// Panels below the cluster map: the past day's load, updates, certificates, runs, changes, restarts and scaling.

import { app } from '../app.js';
import { fromLeader, polled } from '../details.js';
import { h } from '../dom.js';
import { ago, bytes, count, dateTime, percent, processors, span, until } from '../format.js';
import { chartTime, healthOf, splitAtGaps, sumUsage } from '../model/summary.js';
import { to } from '../router.js';
import { loaded, panel, progressBar, stateOf, when } from './basics.js';
import { changeSummary } from './changes.js';

const day = 24 * 3_600_000;
const step = 5 * 60_000;
const width = day / step;
const height = 60;
const tops = [0.05, 0.1, 0.25, 0.5, 1];
const maxItems = 4;
const warningTime = 14 * day;

/** Renders all panels. */
export function overview() {
  const known = polled('overview');
  const title = known.data ? `Load in the last ${span(chartTime(known.data.load, known.data.now))}` : 'Load';
  return h('div', { class: 'overview', key: 'overview' },
    h('section', { class: 'panel load' }, h('header', null, h('h2', null, title)), loaded(known, load)),
    panel('Updates', updates()),
    panel('Certificates', loaded(known, (data) => items(data.certificates, certificate, 'No certificates.'))),
    panel('Upcoming', loaded(known, (data) => items(nextRuns(data), run, 'Nothing is scheduled.'))),
    h('div', { class: 'last' },
      h('section', { class: 'panel' },
        h('header', null, h('h2', null, 'Recent changes'), h('a', { class: 'small', href: to('changes') }, 'All changes')),
        loaded(polled(`changes?count=${maxItems}`), (changes) => items(changes, change, 'No changes yet.'))),
      restarts(),
      known.data?.scaling.length > 0 && panel('Autoscaling', items(known.data.scaling.filter(exists), scaling))));
}

const exists = (row) => app.cluster.services.has(row.service);

function load(data) {
  const nodes = [...app.cluster.nodes.values()].filter((node) => node.state === 'ready');
  const now = sumUsage(app.cluster, nodes);
  const current = (value, format) => now && [
    h('strong', { class: 'number' }, format(now[value])),
    h('span', { class: 'muted' }, ` of ${format(nodes.reduce((total, node) => total + node[value], 0))} now`),
  ];
  return [
    h('div', { class: 'columns usage' },
      chart('CPU', data, 'cpus', current('cpus', processors)), chart('Memory', data, 'memory', current('memoryBytes', bytes))),
    data.load.length === 0 && h('p', { class: 'muted small' }, 'No data yet. The dashboard takes a sample every minute while it is running.'),
  ];
}

function chart(title, { now, load: points }, value, current) {
  const time = chartTime(points, now);
  const start = new Date(now) - time;
  const valueOf = (point) => point[value] ?? 0;
  const peak = points.reduce((best, point) => valueOf(point) > valueOf(best) ? point : best, points[0]);
  const top = tops.find((limit) => !peak || valueOf(peak) <= limit) ?? 1;
  const x = (point, steps) => Math.min(width, Math.max(0, (new Date(point.at) - start + steps * step) / time * width)).toFixed(1);
  const y = (point) => (height - Math.min(1, valueOf(point) / top) * (height - 1)).toFixed(1);
  const line = (part) => {
    const [from, end] = [x(part[0], 0), x(part.at(-1), 1)];
    const all = [`${from},${y(part[0])}`, ...part.map((point) => `${x(point, 0.5)},${y(point)}`), `${end},${y(part.at(-1))}`].join(' ');
    return [h('polygon', { points: `${from},${height} ${all} ${end},${height}` }), h('polyline', { points: all })];
  };
  return h('figure', null,
    h('figcaption', null,
      h('span', null, h('span', { class: 'muted' }, `${title}: `), current || 'unavailable'),
      peak && h('span', { class: 'muted small', title: dateTime(peak.at) }, `peak: ${percent(valueOf(peak))}, ${ago(peak.at, new Date(now))}`)),
    h('div', { class: 'plot', 'aria-hidden': 'true' },
      h('span', null, peak && percent(top)),
      h('svg', { class: 'chart', viewBox: `0 0 ${width} ${height}`, preserveAspectRatio: 'none' }, splitAtGaps(points, step).map(line))),
    h('div', { class: 'axis', 'aria-hidden': 'true' }, [`${span(time)} ago`, `${span(time / 2)} ago`, 'now'].map((text) => h('span', null, text))));
}

function updates() {
  const hasFailed = (service) => service.phase === 'paused' || service.phase === 'rolledBack';
  const isOpen = (service) => Boolean(service.isUpdating) || hasFailed(service);
  const recent = [...app.cluster.services.values()].filter((service) => isOpen(service) || Date.now() - new Date(service.updateAt ?? 0) < day)
    .sort((a, b) => isOpen(b) - isOpen(a) || new Date(b.updateAt) - new Date(a.updateAt));
  return items(recent, (service) => [
    serviceLink(service.id),
    hasFailed(service) ? stateOf(healthOf(app.cluster, service))
      : h('span', { class: 'muted' }, service.isUpdating ? `${service.updated} of ${service.desired} updated` : ['updated ', when(service.updateAt)]),
    service.isUpdating && progressBar(service),
  ], 'No services were updated in the last 24 hours.');
}

// A task that crashes once recovers by itself within seconds, but shouldn't go unnoticed.
function restarts() {
  const recent = [...app.cluster.tasks.values()].filter((task) => task.restarts > 0 && exists(task) && Date.now() - new Date(task.since ?? 0) < day)
    .sort((a, b) => new Date(b.since) - new Date(a.since));
  return recent.length > 0 && panel('Restarts', items(recent, (task) => [
    h('a', { href: to('tasks', task.id) }, app.cluster.nameOf(task)), h('span', { class: 'muted' }, 'restarted ', when(task.since)),
  ]));
}

const owners = { root: () => 'cluster CA', node: () => 'nodes', client: (name) => `client ${name}`, host: (name) => name };

/** Shows host names with their certificates. */
export const hostList = (hosts) => items(hosts, (host) => host.kind === 'http'
  ? [h('span', null, host.name), h('span', { class: 'muted' }, 'HTTP only')] : certificate(host));

// Node and host name certificates are issued automatically and may be short-lived.
function certificate({ kind, name, expiresAt, problem }) {
  const left = new Date(expiresAt) - Date.now();
  const text = !expiresAt ? 'no certificate' : left < 0 ? 'expired' : `expires ${until(expiresAt)}`;
  const needsRenewal = left < warningTime && (kind === 'root' || kind === 'client');
  return [
    h('span', { title: kind === 'node' ? `The certificate for ${name} expires first.` : null }, owners[kind](name)),
    left < 0 || problem || needsRenewal || !expiresAt ? stateOf({ kind: left < 0 ? 'bad' : 'busy', text })
      : h('time', { class: 'muted', datetime: expiresAt, title: dateTime(expiresAt) }, text),
    problem && h('p', { class: 'muted small' }, problem),
  ];
}

function nextRuns({ batchJobs }) {
  const batchJobRuns = batchJobs.filter(exists).map((row) => ({ ...row, link: serviceLink(row.service) }));
  const scheduleRuns = (app.features.schedules && fromLeader('report').data?.nextSchedules || []).map((schedule) => ({
    link: h('a', { href: to('schedules', schedule.id) }, schedule.id), at: !schedule.isPaused && schedule.next, schedule: schedule.expression, problem: schedule.problem,
  }));
  return [...batchJobRuns, ...scheduleRuns].sort((a, b) => !a.problem - !b.problem || !a.at - !b.at || new Date(a.at ?? 0) - new Date(b.at ?? 0));
}

const run = ({ link, at, schedule, problem, history = [] }) => [
  link,
  problem ? stateOf({ kind: 'busy', text: 'problem' })
    : at ? h('time', { class: 'muted', datetime: at, title: `${dateTime(at)}: ${schedule}` }, until(at))
      : h('span', { class: 'muted' }, 'paused'),
  (problem ?? history[0]) && h('p', { class: 'muted small', title: history.join('\n') }, problem ?? history[0]),
];

const scaling = ({ service, rule, problem, decisions: [last] }) => [
  h('span', null, serviceLink(service), last && `: ${last.from ?? 0} → ${count(last.to ?? 0, 'task')}`),
  problem ? stateOf({ kind: 'busy', text: 'limited' }) : h('span', { class: 'muted' }, when(last?.at)),
  h('p', { class: 'muted small' }, problem ?? last?.reason ?? rule),
];

const change = (row) => [h('span', null, h('strong', null, row.author), ' ', changeSummary(row)), h('span', { class: 'muted' }, when(row.at))];

const serviceLink = (id) => h('a', { href: to('services', id) }, app.cluster.services.get(id).name);

function items(rows, show, nothing) {
  if (rows.length === 0) return h('p', { class: 'muted' }, nothing);
  const list = (part) => h('ul', { class: 'items' }, part.map((row) => h('li', null, show(row))));
  return [
    list(rows.slice(0, maxItems)),
    rows.length > maxItems && h('details', { class: 'small' }, h('summary', null, count(rows.length - maxItems, 'other')), list(rows.slice(maxItems))),
  ];
}
