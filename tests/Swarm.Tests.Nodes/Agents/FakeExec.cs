// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Runtime;

namespace Swarm.Tests.Agents;

/// <summary>A fake exec process whose output and exit are controlled by the test.</summary>
internal sealed class FakeExec(ExecStart start) : ITaskExec
{
    private readonly Queue<ExecChunk> _chunks = new();
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int? _exitCode;

    internal ExecStart Start => start;

    internal CancellationToken StartToken { get; init; }

    internal CancellationToken ReadToken { get; private set; }

    /// <summary>The input, resize and end-of-input events received from the client, in order.</summary>
    internal List<string> Inputs { get; } = [];

    /// <summary>Whether the process reads its input. If false, writes block.</summary>
    internal bool Reads { get; set; } = true;

    internal bool IsDisposed { get; private set; }

    /// <summary>The exception to throw when output is read, if any.</summary>
    internal Exception? Failure { get; set; }

    public async Task WriteInputAsync(ReadOnlyMemory<byte> data, CancellationToken cancellationToken = default)
    {
        while (!Reads)
        {
            await WaitAsync(cancellationToken);
        }

        Inputs.Add(Encoding.UTF8.GetString(data.Span));
    }

    public Task CloseInputAsync(CancellationToken cancellationToken = default)
    {
        Inputs.Add("<end>");
        return Task.CompletedTask;
    }

    public Task ResizeAsync(TerminalSize size, CancellationToken cancellationToken = default)
    {
        Inputs.Add($"<{size.Columns}x{size.Rows}>");
        return Task.CompletedTask;
    }

    public async Task<ExecChunk?> ReadOutputAsync(CancellationToken cancellationToken = default)
    {
        ReadToken = cancellationToken;
        while (_chunks.Count == 0 && _exitCode is null)
        {
            await WaitAsync(cancellationToken);
        }

        if (Failure is { } failure)
        {
            throw failure;
        }

        return _chunks.TryDequeue(out ExecChunk chunk) ? chunk : null;
    }

    Task<int> ITaskExec.WaitAsync(CancellationToken cancellationToken) => Task.FromResult(_exitCode!.Value);

    public ValueTask DisposeAsync()
    {
        IsDisposed = true;
        return ValueTask.CompletedTask;
    }

    internal void Write(string text, LogStream stream = LogStream.Stdout)
    {
        _chunks.Enqueue(new ExecChunk(stream, Encoding.UTF8.GetBytes(text)));
        Change();
    }

    internal void Exit(int exitCode)
    {
        _exitCode = exitCode;
        Change();
    }

    private void Change()
    {
        TaskCompletionSource changed = _changed;
        _changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        changed.SetResult();
    }

    private async Task WaitAsync(CancellationToken cancellationToken)
    {
        var either = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using CancellationTokenRegistration registration = cancellationToken.Register(() => either.TrySetCanceled(cancellationToken));
        _ = ForwardAsync(_changed.Task, either);
        await either.Task;
    }

    private static async Task ForwardAsync(Task changed, TaskCompletionSource either)
    {
        await changed;
        either.TrySetResult();
    }
}
