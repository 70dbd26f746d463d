// SPDX-License-Identifier: Apache-2.0
// Shows a shell in a task. The terminal itself is xterm.js, which is loaded only for this page.

import { get, openSocket } from '../api.js';
import { h, render } from '../dom.js';

const scrollbarWidth = 14;
const minColumns = 20;
const minRows = 5;
// Without extra height, some fonts are clipped at the bottom of each line, hiding '_'.
const lineHeight = 1.2;
const theme = { background: '#11161c', foreground: '#e7ebf1', cursor: '#8ab6ff', selectionBackground: '#35507a' };

/** Shows a shell in a task. */
export const shellPanel = (task) => h('section', {
  key: `shell-${task}`, 'aria-label': 'Shell', host: (element) => new Shell(element, task).close,
});

class Shell {
  #terminal = null;
  #socket = null;
  #pageToken = '';
  #observer = null;
  #isClosed = false;
  #isClosing = false;

  constructor(element, task) {
    this.task = task;
    this.toolbar = document.createElement('div');
    this.toolbar.className = 'toolbar';
    this.box = document.createElement('div');
    this.box.className = 'terminal';
    element.append(this.toolbar, this.box);
    this.#draw('Connecting…');
    this.#open().catch((error) => this.#draw(`Failed to load the terminal: ${error.message}`));
  }

  close = () => {
    this.#isClosed = true;
    this.#observer?.disconnect();
    this.#socket?.close();
    this.#terminal?.dispose();
  };

  async #open() {
    const [{ Terminal }, { token }] = await Promise.all([import('../../xterm/xterm.js'), get('token'), loadStyles()]);
    if (this.#isClosed) return;
    this.#pageToken = token;
    const fontFamily = getComputedStyle(document.documentElement).getPropertyValue('--mono');
    const terminal = this.#terminal = new Terminal({ cursorBlink: true, fontFamily, fontSize: 14, lineHeight, screenReaderMode: true, theme });
    terminal.open(this.box);
    terminal.attachCustomKeyEventHandler((event) => !this.#leave(event));
    terminal.onData((text) => this.#send(new TextEncoder().encode(text)));
    terminal.onBinary((text) => this.#send(Uint8Array.from(text, (character) => character.charCodeAt(0))));
    terminal.onResize(({ cols, rows }) => this.#send(JSON.stringify({ columns: cols, rows })));
    this.#fit();
    this.#observer = new ResizeObserver(() => this.#fit());
    this.#observer.observe(this.box);
    this.#connect();
  }

  #connect() {
    const terminal = this.#terminal;
    const socket = this.#socket = openSocket(
      `tasks/${encodeURIComponent(this.task)}/shell?columns=${terminal.cols}&rows=${terminal.rows}`, this.#pageToken);
    let end = null;
    this.#isClosing = false;
    socket.binaryType = 'arraybuffer';
    socket.onopen = () => {
      this.#draw('Connected', false);
      terminal.focus();
    };
    socket.onmessage = ({ data }) => {
      if (typeof data === 'string') end = JSON.parse(data);
      else terminal.write(new Uint8Array(data));
    };
    socket.onclose = () => {
      if (!this.#isClosed) this.#draw(this.#isClosing ? 'Shell closed.' : describe(end), true);
    };
    this.#draw('Connecting…', false);
  }

  #send(data) {
    if (this.#socket?.readyState === WebSocket.OPEN) this.#socket.send(data);
  }

  // Programs use Tab, so a different shortcut moves focus out of the terminal.
  #leave(event) {
    if (event.key.toLowerCase() !== 'l' || !event.ctrlKey || !event.shiftKey) return false;
    event.preventDefault();
    if (event.type === 'keydown') this.toolbar.querySelector('button').focus();
    return true;
  }

  #fit() {
    const terminal = this.#terminal;
    const screen = this.box.querySelector('.xterm-screen').getBoundingClientRect();
    const style = getComputedStyle(this.box);
    const width = this.box.clientWidth - parseFloat(style.paddingLeft) - parseFloat(style.paddingRight) - scrollbarWidth;
    const height = this.box.clientHeight - parseFloat(style.paddingTop) - parseFloat(style.paddingBottom);
    if (screen.width === 0 || width <= 0) return;
    const columns = Math.max(minColumns, Math.floor(width / (screen.width / terminal.cols)));
    const rows = Math.max(minRows, Math.floor(height / (screen.height / terminal.rows)));
    if (columns !== terminal.cols || rows !== terminal.rows) terminal.resize(columns, rows);
  }

  #draw(status, canConnect = false) {
    const connect = () => {
      this.#terminal.reset();
      this.#connect();
    };
    const end = () => {
      this.#isClosing = true;
      this.#socket?.close();
    };
    render(this.toolbar,
      h('button', { type: 'button', onclick: canConnect ? connect : end }, canConnect ? 'New shell' : 'Close shell'),
      h('span', { role: 'status' }, status),
      h('span', { class: 'muted small' }, 'Press Ctrl+Shift+L to move focus out of the terminal.'));
  }
}

function describe(end) {
  if (end?.error) return end.error;
  return end ? `The shell exited with code ${end.exitCode}.` : 'The connection to the shell was lost.';
}

let styles = null;
function loadStyles() {
  styles ??= new Promise((resolve, reject) => {
    const link = document.createElement('link');
    Object.assign(link, { rel: 'stylesheet', href: 'xterm/xterm.css', onload: resolve, onerror: () => reject(new Error('no connection')) });
    document.head.append(link);
  });
  return styles;
}
