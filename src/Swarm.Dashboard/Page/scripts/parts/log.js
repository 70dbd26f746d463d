// SPDX-License-Identifier: Apache-2.0
// Shows the output of many tasks in one stream.

import { openStream } from '../api.js';
import { h, render } from '../dom.js';
import { clock, count, dateTime } from '../format.js';
import { plain } from '../model/ansi.js';
import { LogLines } from '../model/logLines.js';
import { whileVisible } from '../visible.js';
import { lineText, sourceColor } from './logLine.js';

const maxLines = 5_000;
const bottomTolerance = 30;
const retryDelay = 3_000;
// Lines of history per task: initially, then after each click on "Earlier lines".
const tails = [200, 1_000, maxLines];
const loadingTime = 2_000;
// Once hidden this long, the view resets to the latest lines.
const hiddenLimit = 60_000;
const settings = { time: true, source: true };

/** Shows the logs of a service, a node or a task: `{service: ID}`, `{node: ID}` or `{task: ID}`. */
export const logPanel = (query) => h('section', {
  key: `logs-${JSON.stringify(query)}`, 'aria-label': 'Logs', host: (element) => new Log(element, query).close,
});

class Log {
  #lines = new LogLines(maxLines);
  #arrived = [];
  #filter = '';
  #tail = 0;
  // Holds the scroll position while earlier lines load.
  #place = { fromEnd: 0, until: 0 };
  #status = 'Connecting…';
  #isPaused = false;
  #isNew = false;
  #frame = 0;
  #retry = 0;
  #closeStream = null;
  #stopWatching = null;

  constructor(element, query) {
    this.toolbar = document.createElement('div');
    this.toolbar.className = 'toolbar';
    this.list = document.createElement('div');
    Object.assign(this.list, { className: 'log', tabIndex: 0 });
    this.list.setAttribute('role', 'log');
    this.list.setAttribute('aria-live', 'off');
    this.list.setAttribute('aria-label', 'Task output');
    element.append(this.toolbar, this.list);
    this.query = query;
    this.#stopWatching = whileVisible(() => this.#closeStream || this.#connect(), () => this.#disconnect(), hiddenLimit);
  }

  close = () => {
    this.#stopWatching();
    this.#disconnect();
    cancelAnimationFrame(this.#frame);
  };

  #disconnect() {
    clearTimeout(this.#retry);
    this.#closeStream?.();
    this.#closeStream = null;
  }

  #connect() {
    this.#closeStream = openStream(`logs?${new URLSearchParams({ ...this.query, tail: tails[this.#tail] })}`, {
      // Each connection starts by replaying the tail.
      open: () => {
        this.#arrived = [];
        this.#isNew = true;
        this.#setStatus('');
      },
      lines: (lines) => {
        this.#arrived.push(...lines);
        this.#arrived.splice(0, this.#arrived.length - maxLines);
        if (!this.#isPaused) this.#showSoon();
      },
      end: ({ error }) => {
        this.#closeStream();
        if (error) this.#connectLater();
        this.#setStatus(error ?? 'End of output.');
      },
      closed: (error) => {
        this.#connectLater();
        this.#setStatus(error?.message ?? 'Reconnecting…');
      },
    });
    this.#draw();
  }

  #connectLater() {
    this.#retry = setTimeout(() => this.#connect(), retryDelay);
  }

  #setStatus(text) {
    this.#status = text;
    this.#draw();
  }

  #showSoon() {
    this.#frame ||= requestAnimationFrame(() => {
      this.#frame = 0;
      this.#show();
    });
  }

  #show() {
    const { list } = this;
    if (this.#isNew) {
      this.#isNew = false;
      this.#lines = new LogLines(maxLines);
      list.replaceChildren();
    }

    const isAtEnd = list.scrollHeight - list.scrollTop - list.clientHeight < bottomTolerance;
    for (const line of this.#arrived.splice(0)) {
      line.plain = plain(line.text);
      line.element = this.#createLine(line);
      const { next, dropped } = this.#lines.add(line);
      list.insertBefore(line.element, next?.element ?? null);
      dropped?.element.remove();
    }

    if (performance.now() < this.#place.until) list.scrollTop = list.scrollHeight - this.#place.fromEnd;
    else if (isAtEnd) list.scrollTop = list.scrollHeight;
    this.#draw();
  }

  #createLine(line) {
    const element = document.createElement('div');
    if (line.isError) element.className = 'stderr';
    this.#fill(line, element);
    return element;
  }

  #fill(line, element) {
    const words = this.#filter.toLowerCase();
    element.hidden = words !== '' && !`${line.name} ${line.node} ${line.plain}`.toLowerCase().includes(words);
    render(element,
      h('time', { title: line.time && dateTime(line.time) }, line.time ? clock(line.time) : ''),
      h('a', { class: 'source', tabindex: '-1', href: `#/tasks/${line.task}`, title: `${line.name} on ${line.node}`, style: sourceColor(line.name) },
        `${line.name} ${line.node}`),
      h('span', { class: 'text' }, lineText(line, words)));
  }

  #setFilter(text) {
    this.#filter = text.trim();
    for (const line of this.#lines.lines) this.#fill(line, line.element);
    this.list.scrollTop = this.list.scrollHeight;
    this.#draw();
  }

  #showEarlier() {
    this.#tail++;
    this.#place = { fromEnd: this.list.scrollHeight - this.list.scrollTop, until: performance.now() + loadingTime };
    this.#disconnect();
    this.#setStatus('Loading…');
    this.#connect();
  }

  #pause() {
    this.#isPaused = !this.#isPaused;
    if (!this.#isPaused) this.#showSoon();
    this.#draw();
  }

  #save() {
    const text = this.#lines.lines.filter((line) => !line.element.hidden)
      .map((line) => `${line.time ?? ''} ${line.name} ${line.node} ${line.plain}\n`).join('');
    const link = document.createElement('a');
    link.href = URL.createObjectURL(new Blob([text], { type: 'text/plain' }));
    link.download = 'swarm.log';
    link.click();
    URL.revokeObjectURL(link.href);
  }

  #describe() {
    const { lines } = this.#lines;
    if (lines.length === 0) return 'No output yet.';
    return lines.every((line) => line.element.hidden) ? `No matches in ${count(lines.length, 'loaded line')}.` : '';
  }

  #draw() {
    this.list.classList.toggle('no-time', !settings.time);
    this.list.classList.toggle('no-source', !settings.source);
    const check = (name, text) => h('label', { class: 'check' }, h('input', {
      type: 'checkbox', checked: settings[name], onchange: (event) => {
        settings[name] = event.target.checked;
        this.#draw();
      },
    }), text);
    render(this.toolbar,
      h('input', {
        type: 'search', class: 'grow', placeholder: 'Filter logs', 'aria-label': 'Filter logs',
        oninput: (event) => this.#setFilter(event.target.value),
      }),
      check('time', 'Time'),
      check('source', 'Task'),
      h('button', { type: 'button', 'aria-pressed': String(this.#isPaused), onclick: () => this.#pause() }, 'Pause'),
      this.#tail < tails.length - 1 && this.#lines.lines.length >= tails[this.#tail]
        && h('button', { type: 'button', key: 'earlier', onclick: () => this.#showEarlier() }, 'Earlier lines'),
      h('button', { type: 'button', key: 'save', onclick: () => this.#save() }, 'Download'),
      h('span', { class: 'muted', role: 'status' }, this.#status || (this.#isPaused ? 'Paused' : this.#describe())),
      this.#isPaused && this.#arrived.length > 0 && h('span', { class: 'muted' }, count(this.#arrived.length, 'new line')));
  }
}
