// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Runtime;

namespace Swarm.Agent.Tasks;

/// <summary>Runs a command on an executor that only supports exec. It does not outlive the agent. Runs in the executor's mailbox.</summary>
internal sealed class ExecCommand(ITaskExec exec) : ITaskCommand
{
    private const int KilledExitCode = 137;

    private readonly CancellationTokenSource _killed = new();
    private Task? _killing;
    private Exception? _inputError;

    public string Id => "";

    public static async Task<ITaskCommand> StartAsync(
        ITaskExecSource source,
        ExecStart start,
        ReadOnlyMemory<byte> input,
        CancellationToken cancellationToken
    )
    {
        var command = new ExecCommand(await source.StartExecAsync(start, cancellationToken));

        // The program may not read its input until its output is being read.
        _ = command.WriteInputAsync(input);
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

    public async ValueTask DisposeAsync() => await KillAsync(CancellationToken.None);

    private async Task DisposeExecAsync()
    {
        await using (exec)
        {
            _killed.Cancel();
        }
    }

    private async Task WriteInputAsync(ReadOnlyMemory<byte> input)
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
