// SPDX-License-Identifier: Apache-2.0
import { app } from '../app.js';
import { h } from '../dom.js';
import { byName, count } from '../format.js';
import { taskState } from '../model/states.js';
import { groupByKey, severityOf } from '../model/summary.js';
import { to } from '../router.js';
import { cpuUsage, empty, memoryUsage, stateOf, when } from './basics.js';
import { foreign } from './jobs.js';
import { table } from './table.js';

/**
 * Shows tasks as a table.
 * @param {string} name Identifies the table.
 * @param {object[]} tasks The tasks.
 * @param {Map<string, object>?} usage Usage by task ID, if available.
 * @param {boolean} hasNode Whether to show each task's node.
 */
export function taskTable(name, tasks, { usage, hasNode = true } = {}) {
  if (tasks.length === 0) return empty('No tasks.');
  const nodeOf = (task) => app.cluster.nodes.get(task.node);
  // We can't tell whether a task on a lost node is stopping.
  const shownState = (task) => taskState(task.isStopping && nodeOf(task)?.state === 'down' ? { state: 'orphaned' } : task);
  const columns = [
    {
      title: 'Task',
      sort: (task) => app.cluster.nameOf(task),
      cell: (task) => [
        h('a', { href: to('tasks', task.id) }, foreign(app.cluster.nameOf(task))), task.others > 0 && ` and ${count(task.others, 'other task')}`,
        task.isCanary && h('span', { class: 'muted' }, ' (canary)'),
        task.work && h('div', { class: 'muted small mono' }, task.work),
      ],
    },
    {
      title: 'State',
      sort: (task) => severityOf(shownState(task)),
      cell: (task) => [stateOf(shownState(task)), task.reason && h('div', { class: 'muted small' }, task.reason)],
    },
    hasNode && {
      title: 'Node',
      sort: (task) => nodeOf(task)?.name ?? '',
      cell: (task) => nodeOf(task) ? h('a', { href: to('nodes', task.node) }, nodeOf(task).name) : h('span', { class: 'muted' }, 'unassigned'),
    },
    { title: 'Since', sort: (task) => -new Date(task.since ?? 0), cell: (task) => when(task.since) },
    usage && { title: 'CPU', number: true, descending: true, sort: (task) => usage.get(task.id)?.cpus ?? 0, cell: (task) => cpuUsage(usage.get(task.id)) },
    usage && {
      title: 'Memory', number: true, descending: true, sort: (task) => usage.get(task.id)?.memoryBytes ?? 0, cell: (task) => memoryUsage(usage.get(task.id)),
    },
  ].filter(Boolean);
  const ordered = tasks.map((task) => [app.cluster.nameOf(task), task]).sort(([a], [b]) => byName(a, b)).map(([, task]) => task);
  // Tasks waiting for a node for the same reason share a row.
  const rows = groupByKey(ordered, (task) => !task.node && task.reason && `${task.service} ${task.state} ${task.reason}`)
    .map(([first, ...others]) => ({ ...first, others: others.length }));
  return table(name, 'Tasks', columns, rows);
}

/** Shows a service's image or program, and any others that its tasks still run during or after an unfinished update. */
export function workOf(service) {
  const others = app.cluster.tasksOf(service.id).filter((task) => task.work && task.state === 'running');
  return [
    h('span', { class: 'mono' }, service.work),
    [...Map.groupBy(others, (task) => task.work)].map(([work, tasks]) => h('div', { class: 'muted small' },
      `${count(tasks.length, 'task still runs', 'tasks still run')} `, h('span', { class: 'mono' }, work))),
  ];
}
