// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using System.Text;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Runtime.Docker.Archives;

namespace Swarm.Runtime.Docker.Exec;

/// <summary>An exec that outlives its connection. The engine cannot reattach, so after a restart only its exit code is available.</summary>
internal sealed class DockerCommand(ExecProcess process, ArchiveTransfers transfers, ExecConnection? connection, long maxOutputBytes)
    : ITaskCommand
{
    public string Id => process.Handle;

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
                throw new TaskControllerException($"cannot start the command: {reason.Trim().ReplaceLineEndings(" ")}");
            }

            _ = streams.SendInputAsync(input);
            return new DockerCommand(created, transfers, streams, maxOutputBytes);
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

    public Task<int> WaitAsync(CancellationToken cancellationToken = default) => process.WaitAsync(cancellationToken);

    public Task KillAsync(CancellationToken cancellationToken = default) => transfers.PreemptAsync(process.KillAsync(cancellationToken));

    public ValueTask DisposeAsync()
    {
        connection?.Dispose();
        return ValueTask.CompletedTask;
    }
}
