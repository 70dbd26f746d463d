// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Runtime;

namespace Swarm.Agent.Tasks;

/// <summary>Runs a command on an executor that only supports exec. It does not outlive the agent. Runs in the executor's mailbox.</summary>
internal sealed class ExecCommand(ITaskExec exec, bool hasTerminal) : ITaskCommand, IProgramControl
{
    private const int KilledExitCode = 137;
    private const int MaxRememberedWrites = 64;

    private readonly CancellationTokenSource _killed = new();

    // How much of each recent write was accepted. Other callers can write between an attempt and its retry.
    private readonly OrderedDictionary<long, long> _writes = [];
    private bool _isInputClosed;
    private Task _writing = Task.CompletedTask;
    private Task? _killing;
    private Exception? _inputError;

    public string Id => "";

    public static async Task<ITaskCommand> StartAsync(
        ITaskExecSource source,
        CommandStart start,
        ReadOnlyMemory<byte> input,
        CancellationToken cancellationToken
    )
    {
        var command = new ExecCommand(
            await source.StartExecAsync(start.Program, cancellationToken),
            start.Program.TerminalSize is not null
        );

        // The program may not read its input until its output is being read.
        if (!start.OpenInput)
        {
            _ = command.DeliverAsync(input);
        }

        return command;
    }

    public async IAsyncEnumerable<ExecChunk> ReadOutputAsync([EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _killed.Token);
        while (await exec.ReadOutputAsync(stop.Token) is { } chunk)
        {
            yield return chunk;
        }

        stop.Token.ThrowIfCancellationRequested();
    }

    public async Task<int> WaitAsync(CancellationToken cancellationToken = default)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _killed.Token);
        try
        {
            stop.Token.ThrowIfCancellationRequested();
            int exitCode = await exec.WaitAsync(stop.Token);
            return _inputError is null
                ? exitCode
                : throw new TaskExitException("the command did not receive all of its input", _inputError);
        }
        catch (Exception) when (_killed.IsCancellationRequested)
        {
            return KilledExitCode;
        }
        catch (SwarmException e)
        {
            // An exec cannot reconnect, so the error must not look transient.
            throw new TaskExitException(e.Message, e);
        }
    }

    public Task KillAsync(CancellationToken cancellationToken = default) => _killing ??= DisposeExecAsync();

    public Task WriteInputAsync(long writeId, long offset, ReadOnlyMemory<byte> data, CancellationToken cancellationToken = default)
    {
        long written = _writes.GetValueOrDefault(writeId);
        ReadOnlyMemory<byte> fresh = data[(int)Math.Clamp(written - offset, 0, data.Length)..];
        if (_isInputClosed && !fresh.IsEmpty)
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, "the program's standard input is closed");
        }

        _writes[writeId] = Math.Max(written, offset + data.Length);
        if (_writes.Count > MaxRememberedWrites)
        {
            _writes.RemoveAt(0);
        }

        return fresh.IsEmpty ? _writing : EnqueueAsync(() => exec.WriteInputAsync(fresh, _killed.Token));
    }

    public Task CloseInputAsync(CancellationToken cancellationToken = default)
    {
        // A terminal only receives Ctrl+D, and stays open.
        _isInputClosed = !hasTerminal;
        return EnqueueAsync(() => exec.CloseInputAsync(_killed.Token));
    }

    public Task SignalAsync(int signal, CancellationToken cancellationToken = default) =>
        throw new SwarmException(SwarmErrorCode.Unimplemented, "this task's executor cannot send signals. Kill the command instead");

    public Task ResizeAsync(TerminalSize size, CancellationToken cancellationToken = default) => exec.ResizeAsync(size, _killed.Token);

    public async ValueTask DisposeAsync() => await KillAsync(CancellationToken.None);

    // An exec's writes must neither overlap nor be canceled.
    private Task EnqueueAsync(Func<Task> write)
    {
        _writing = WriteAsync(_writing);
        return _writing;

        async Task WriteAsync(Task previous)
        {
            await previous;
            await write();
        }
    }

    private async Task DisposeExecAsync()
    {
        await using (exec)
        {
            _killed.Cancel();
        }
    }

    private async Task DeliverAsync(ReadOnlyMemory<byte> input)
    {
        try
        {
            if (!input.IsEmpty)
            {
                await exec.WriteInputAsync(input, _killed.Token);
            }

            await exec.CloseInputAsync(_killed.Token);
        }
        catch (Exception e)
        {
            _inputError = e;
        }
    }
}
