// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet;
using Docker.DotNet.Models;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Runtime.Docker.Engine;
using Version = System.Version;

namespace Swarm.Runtime.Docker.Exec;

/// <summary>An exec session in a task's running container.</summary>
internal sealed class DockerExec(DockerServices services, ExecProcess process, ExecStart start, ExecConnection connection) : ITaskExec
{
    private const int MaxResizes = 20;
    private const byte EndOfInput = 4;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(50);

    /// <summary>Creates and starts an exec.</summary>
    /// <exception cref="DockerApiException">The engine rejected the exec.</exception>
    /// <exception cref="SwarmException">Unavailable: the engine is not reachable.</exception>
    public static async Task<DockerExec> StartAsync(ExecTarget target, ExecStart start, CancellationToken cancellationToken)
    {
        EngineAccess access = target.Services.Access;
        EngineSession session = await access.ConnectAsync(cancellationToken);
        ExecProcess process = await ExecProcess.CreateAsync(target, start, cancellationToken);
        ExecConnection connection = await process.StartAsync(start.TerminalSize, cancellationToken);
        var exec = new DockerExec(target.Services, process, start, connection);
        if (start.TerminalSize is { } size && session.Version < new Version(1, 42))
        {
            await exec.ResizeAsync(size, cancellationToken);
        }

        return exec;
    }

    public async Task WriteInputAsync(ReadOnlyMemory<byte> data, CancellationToken cancellationToken = default)
    {
        try
        {
            await connection.WriteAsync(data, cancellationToken);
        }
        catch (Exception e) when (EngineAccess.IsUnreachable(e))
        {
            // The process has exited or the engine is unreachable. The output reader will report the cause.
        }
    }

    public Task CloseInputAsync(CancellationToken cancellationToken = default) =>
        start.TerminalSize is null ? connection.CloseInputAsync() : WriteInputAsync(new byte[] { EndOfInput }, cancellationToken);

    public async Task ResizeAsync(TerminalSize size, CancellationToken cancellationToken = default)
    {
        var parameters = new ContainerResizeParameters { Height = size.Rows, Width = size.Columns };
        for (int i = 0; i < MaxResizes && start.TerminalSize is not null; i++)
        {
            try
            {
                await services.Access.CallAsync(
                    (client, token) => client.Exec.ResizeExecTtyAsync(process.ExecId, parameters, token),
                    cancellationToken
                );
                return;
            }
            catch (Exception e) when (e is DockerApiException or SwarmException)
            {
                // Either the terminal is not ready yet, or the process has exited.
                await Task.Delay(RetryDelay, services.Time, cancellationToken);
            }
        }
    }

    public Task<ExecChunk?> ReadOutputAsync(CancellationToken cancellationToken = default) => connection.ReadAsync(cancellationToken);

    public Task<int> WaitAsync(CancellationToken cancellationToken = default) => process.WaitAsync(cancellationToken);

    public async ValueTask DisposeAsync()
    {
        try
        {
            await process.StopAsync();
        }
        finally
        {
            connection.Dispose();
        }
    }
}
