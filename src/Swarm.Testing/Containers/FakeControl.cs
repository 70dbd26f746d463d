// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Runtime;

namespace Swarm.Testing;

/// <summary>A fake process's standard input and signals. Thread-safe.</summary>
internal sealed class FakeControl(FakeProcess process, ReadOnlyMemory<byte> input, bool isOpen) : IProgramControl
{
    private const int SigInt = 2;
    private const int SigKill = 9;
    private const byte CtrlC = 3;

    private readonly Queue<byte[]> _unread = new(input.IsEmpty ? [] : [input.ToArray()]);
    private readonly Dictionary<long, long> _writes = [];
    private bool _isOpen = isOpen;

    public ConcurrentDictionary<int, Action> Handlers { get; } = new();

    public bool HasTerminal { get; set; }

    private FakeMonitor Monitor => process.Container.Monitor;

    public async Task<ReadOnlyMemory<byte>> ReadAsync()
    {
        await Monitor.WaitAsync(() => _unread.Count > 0 || !_isOpen || process.Exit is not null, CancellationToken.None);
        return Monitor.Read(() => _unread.TryDequeue(out byte[]? data) ? data : []);
    }

    public async Task WriteInputAsync(long writeId, long offset, ReadOnlyMemory<byte> data, CancellationToken cancellationToken = default)
    {
        int interrupts = 0;
        Monitor.Change(() =>
        {
            long written = _writes.GetValueOrDefault(writeId);
            if (written < offset + data.Length)
            {
                byte[] added = _isOpen
                    ? data[(int)Math.Max(0, written - offset)..].ToArray()
                    : throw new SwarmException(SwarmErrorCode.FailedPrecondition, "the program's standard input is closed");
                byte[] text = HasTerminal ? Array.FindAll(added, static value => value != CtrlC) : added;
                interrupts = added.Length - text.Length;
                if (text.Length > 0)
                {
                    _unread.Enqueue(text);
                }

                _writes[writeId] = offset + data.Length;
            }
        });
        for (int i = 0; i < interrupts; i++)
        {
            await SignalAsync(SigInt, cancellationToken);
        }
    }

    public Task CloseInputAsync(CancellationToken cancellationToken = default)
    {
        Monitor.Change(() => _isOpen = false);
        return Task.CompletedTask;
    }

    public Task SignalAsync(int signal, CancellationToken cancellationToken = default)
    {
        Action handler = signal != SigKill && Handlers.TryGetValue(signal, out Action? own) ? own : () => process.Stop(128 + signal);
        handler();
        return Task.CompletedTask;
    }

    public Task ResizeAsync(TerminalSize size, CancellationToken cancellationToken = default) => Task.CompletedTask;
}
