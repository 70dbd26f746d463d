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

    private volatile bool _isKilled;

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
        ExecProcess created = await ExecProcess.CreateAsync(target, start, stop);
        ExecConnection streams = await ExecConnection.OpenAsync(target.Services.Access, created.ExecId, null, stop);
        try
        {
            if (!await created.WaitForStartAsync(stop))
            {
                // The engine reports the reason as output.
                string reason = await streams.ReadAsync(stop) is { } chunk ? Encoding.UTF8.GetString(chunk.Data.Span) : "";
                throw new TaskControllerException(
                    EngineMessages.ExplainMissingProgram(reason) ?? $"cannot start the command: {reason.Trim().ReplaceLineEndings(" ")}"
                );
            }

            bool isBuffered = await ExecConnection.IsBufferedAsync(streams.SendInputAsync(input), input.Length, target.Services.Time);
            return new DockerCommand(created, transfers, streams, maxOutputBytes, !isBuffered);
        }
        catch
        {
            streams.Dispose();
            await created.StopAsync();
            throw;
        }
    }

    public async IAsyncEnumerable<ExecChunk> ReadOutputAsync([EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        ExecConnection streams = connection
            ?? throw new SwarmException(SwarmErrorCode.Unavailable, "Docker cannot reattach to a command's output after a node restart");
        var throttle = new OutputThrottle(maxOutputBytes, isLogged: false, process.Services.Time);
        while (await streams.ReadAsync(cancellationToken) is { } chunk)
        {
            if (throttle.Keep(chunk) is { } kept)
            {
                yield return kept;
            }

            await throttle.PauseAsync(cancellationToken);
        }

        // This throws if the connection closed because the engine went away.
        _ = await process.WaitAsync(cancellationToken);
    }

    public async Task<int> WaitAsync(CancellationToken cancellationToken = default)
    {
        if (connection is null && hasFragileInput)
        {
            await KillAsync(cancellationToken);
            throw new TaskExitException(ExecConnection.InputLost);
        }

        int exitCode = await process.WaitAsync(cancellationToken);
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
}
