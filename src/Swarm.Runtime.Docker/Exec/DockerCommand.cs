// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using System.Text;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Runtime.Docker.Archives;
using Swarm.Runtime.Docker.Engine;

namespace Swarm.Runtime.Docker.Exec;

/// <summary>An exec that outlives its connection. The engine cannot reattach, so after a restart only its exit code is available.</summary>
internal sealed class DockerCommand(
    ExecProcess process,
    ArchiveTransfers transfers,
    ExecConnection? connection,
    long maxOutputBytes,
    bool hasFragileInput
) : ITaskCommand
{
    /// <summary>
    /// Prefixes the ID if the input depends on the connection. After a disconnect, the engine drops even input that it has accepted, and
    /// may never send end-of-file. Only what fits in the program's pipe is safe.
    /// </summary>
    public const char FragileInputMark = '!';

    // Docker 20.10 replaces the exit code with this one if it could not deliver the output.
    private const int OutputLost = 126;

    private volatile bool _isKilled;
    private volatile bool _isDisconnected = connection is null;

    public string Id => hasFragileInput ? FragileInputMark + process.Handle : process.Handle;

    public static async Task<ITaskCommand> StartAsync(
        ExecTarget target,
        ArchiveTransfers transfers,
        ExecStart start,
        ReadOnlyMemory<byte> input,
        long maxOutputBytes,
        CancellationToken stop
    )
    {
        ExecProcess created;
        try
        {
            created = await ExecProcess.CreateAsync(target, start, stop);
        }
        catch (SwarmException e)
        {
            // Even if the exec exists, nothing will start it.
            throw new TaskControllerException($"cannot start the command: {e.Message}", e);
        }

        ExecConnection? streams = null;
        try
        {
            streams = await ExecConnection.OpenAsync(target.Services.Access, created.ExecId, null, stop);
            await RequireStartAsync(created, streams, stop);
            bool isBuffered = await ExecConnection.IsBufferedAsync(streams.SendInputAsync(input), input.Length, target.Services.Time);
            return new DockerCommand(created, transfers, streams, maxOutputBytes, !isBuffered);
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.Unavailable)
        {
            // The command may be running. Treat it like one found after a restart, so that it gets its timeout and reports its exit code.
            streams?.Dispose();
            return new DockerCommand(created, transfers, connection: null, maxOutputBytes, hasFragileInput: !input.IsEmpty);
        }
        catch
        {
            streams?.Dispose();
            await created.StopAsync();
            throw;
        }
    }

    public async IAsyncEnumerable<ExecChunk> ReadOutputAsync([EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        ExecConnection streams = connection
            ?? throw new SwarmException(SwarmErrorCode.Unavailable, "Docker cannot reattach to a command's output");
        var throttle = new OutputThrottle(maxOutputBytes, process.CpuLimit, isLogged: false, process.Services.Time);
        while (await ReadAsync(streams, cancellationToken) is { } chunk)
        {
            if (throttle.Keep(chunk) is { } kept)
            {
                yield return kept;
            }

            await Task.Delay(throttle.GetDelay(), process.Services.Time, cancellationToken);
        }

        // This throws if the connection closed because the engine went away. One lost response does not mean that.
        try
        {
            _ = await process.WaitAsync(cancellationToken);
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.Unavailable)
        {
            _ = await process.WaitAsync(cancellationToken);
        }
    }

    public async Task<int> WaitAsync(CancellationToken cancellationToken = default)
    {
        if (connection is null && !await process.ResolveStartAsync(cancellationToken))
        {
            _ = process.KillIfStartedLateAsync();
            throw new TaskExitException("the Docker Engine has not received the request to start the command");
        }

        if (_isDisconnected && hasFragileInput)
        {
            await KillAsync(cancellationToken);
            throw new TaskExitException(ExecConnection.InputLost);
        }

        int exitCode = await process.WaitAsync(cancellationToken);
        if (_isDisconnected && exitCode == OutputLost)
        {
            throw new TaskExitException("the connection to the command was lost, and so was its exit code");
        }

        return exitCode == ContainerExitStatus.Killed && !_isKilled && await process.ExplainKillAsync(cancellationToken) is { } cause
            ? throw cause
            : exitCode;
    }

    public Task KillAsync(CancellationToken cancellationToken = default)
    {
        _isKilled = true;
        return transfers.PreemptAsync(process.KillAsync(cancellationToken));
    }

    public ValueTask DisposeAsync()
    {
        connection?.Dispose();
        return ValueTask.CompletedTask;
    }

    private static async Task RequireStartAsync(ExecProcess created, ExecConnection streams, CancellationToken stop)
    {
        try
        {
            if (await created.WaitForStartAsync(stop))
            {
                return;
            }
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.Unavailable)
        {
            // The connection may still work. A failed start would show in the output and the exit code.
            return;
        }

        // The engine reports the reason as output.
        ExecChunk? first = await created.Services.Access.LimitAsync(streams.ReadAsync, stop);
        string reason = first is { } chunk ? Encoding.UTF8.GetString(chunk.Data.Span) : "";
        throw new TaskControllerException(
            EngineMessages.ExplainMissingProgram(reason) ?? $"cannot start the command: {reason.Trim().ReplaceLineEndings(" ")}"
        );
    }

    private async Task<ExecChunk?> ReadAsync(ExecConnection streams, CancellationToken stop)
    {
        try
        {
            return await process.WaitForOutputAsync(streams.ReadAsync(stop), stop);
        }
        catch (SwarmException)
        {
            _isDisconnected = true;
            throw;
        }
    }
}
