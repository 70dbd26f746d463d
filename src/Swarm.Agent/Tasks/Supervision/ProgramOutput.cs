// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Rpc.Internal;
using Swarm.Runtime;

namespace Swarm.Agent.Tasks;

/// <summary>Captures a program's output and result, and serves them to any number of readers. Runs in the agent's mailbox.</summary>
internal sealed class ProgramOutput
{
    // A sentinel offset for a stream that cannot be delivered in full.
    private const long Unreadable = long.MaxValue;

    private readonly TaskScope _scope;
    private readonly OutputSpool _output;
    private readonly OutputSpool _error;

    public ProgramOutput(TaskScope scope, TaskBlobs blobs, ProgramRecord record)
    {
        _scope = scope;
        Record = record;
        Result = record.Exit;
        _output = Open($"{record.Key}-out", record.Output);
        _error = Open($"{record.Key}-err", record.Error);

        OutputSpool Open(string name, StoredBytes content)
        {
            // A running program's blobs are not flushed, so they can be trusted only within the same boot.
            if (record.Exit is null && record.Started?.MayHaveRebooted(scope.Time) == false)
            {
                content = new StoredBytes(blobs.Recovered.GetValueOrDefault(name), ByteString.Empty);
            }

            return new OutputSpool(scope, blobs, name, record.MaxOutput, content);
        }
    }

    public ProgramRecord Record { get; }

    /// <summary>Gets the scope that is notified when the program changes.</summary>
    public TaskScope Scope => _scope;

    /// <summary>Gets the result, once it has been published.</summary>
    public TaskExit? Result { get; private set; }

    public int Readers { get; private set; }

    public long Length => _output.Length + _error.Length;

    /// <summary>Gets whether the executor has delivered all output.</summary>
    public bool IsComplete { get; private set; }

    /// <summary>Spools output from its first byte. Runs in the executor's mailbox, which it yields after every chunk.</summary>
    public async Task CaptureAsync(IAsyncEnumerable<ExecChunk> chunks, CancellationToken cancellationToken)
    {
        _scope.Mailbox.Post(_output.Rewind);
        _scope.Mailbox.Post(_error.Rewind);
        await foreach (ExecChunk chunk in chunks)
        {
            cancellationToken.ThrowIfCancellationRequested();
            await _scope.Mailbox.RunAsync(() => AppendAsync(chunk));

            // Yield explicitly, because the await above may have completed synchronously.
            await Task.Yield();
        }

        cancellationToken.ThrowIfCancellationRequested();
        await _scope.Mailbox.InvokeAsync(() => IsComplete = true);
    }

    /// <summary>Makes the output durable and completes the record. The caller persists the record, and then publishes it.</summary>
    public async Task SealAsync(TaskExit exit, bool mayHaveRun)
    {
        bool isComplete = IsComplete || !mayHaveRun;
        StoredBytes output = await _output.SealAsync();
        Record.Error = await _error.SealAsync();
        Record.Output = output;
        exit.OutputTruncated = !isComplete || !_output.IsExact;
        exit.ErrorTruncated = !isComplete || !_error.IsExact;
        Record.Exit = exit;
    }

    public void Publish()
    {
        Result = Record.Exit;
        _scope.Notify();
    }

    public async Task DeleteAsync()
    {
        await _output.DeleteAsync();
        await _error.DeleteAsync();
    }

    public Task ServeAsync(OutputPosition position, TaskChannel channel, CancellationToken closed) =>
        SendAsync(position, frame => channel.SendAsync(frame, closed), closed);

    /// <summary>Follows the output, and ends with the result.</summary>
    public async Task SendAsync(OutputPosition position, Func<TaskFrame, Task> send, CancellationToken closed)
    {
        long output = position.OutputOffset;
        long error = position.ErrorOffset;
        using CancellationTokenRegistration registration = _scope.NotifyOn(closed);
        Readers++;
        try
        {
            while (HasData() || Result is null)
            {
                await _scope.UntilAsync(() => HasData() || Result is not null || closed.IsCancellationRequested);
                if (Result is null)
                {
                    _scope.ThrowIfClosed(closed);
                }

                output = await SendAsync(_output, output, send, closed);
                error = await SendAsync(_error, error, send, closed);
            }
        }
        finally
        {
            Readers--;
        }

        TaskExit exit = Result.Clone();
        exit.OutputTruncated |= output != _output.Length;
        exit.ErrorTruncated |= error != _error.Length;
        await send(new TaskFrame { Exit = exit });

        bool HasData() => output < _output.Length || error < _error.Length;
    }

    // A stopped spool discards its chunks. Reading on would make the executor discard them, too.
    public Task AppendAsync(ExecChunk chunk) =>
        _scope.IsStopped
            ? Task.FromException(new OperationCanceledException())
            : (chunk.Stream == LogStream.Stderr ? _error : _output).AppendAsync(chunk.Data, chunk.Offset);

    // Returns the reader's next offset.
    private async Task<long> SendAsync(OutputSpool spool, long offset, Func<TaskFrame, Task> send, CancellationToken closed)
    {
        if (offset >= spool.Length)
        {
            return offset;
        }

        _scope.ThrowIfClosed(closed);
        if (await spool.ReadAsync(offset) is not { } data)
        {
            return Unreadable;
        }

        await send(spool == _error ? new TaskFrame { ErrorData = data } : new TaskFrame { Data = data });
        return offset + data.Length;
    }
}
