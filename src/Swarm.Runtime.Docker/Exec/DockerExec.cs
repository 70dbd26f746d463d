// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Docker.DotNet;
using Docker.DotNet.Models;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Runtime.Docker.Containers;
using Swarm.Runtime.Docker.Engine;
using Version = System.Version;

namespace Swarm.Runtime.Docker.Exec;

/// <summary>A program that was started in the running container of a task.</summary>
internal sealed class DockerExec(
    DockerServices services,
    string containerId,
    string execId,
    ExecStart start,
    ExecMarker marker,
    ExecConnection connection
) : ITaskExec
{
    private const int BufferBytes = 32 * 1024;
    private const int MaxResizes = 20;
    private const byte EndOfInput = 4;
    private const string HangUp = "HUP";
    private const string Kill = "KILL";

    // The engine interprets these keys itself, and then disconnects from the program. The default is Ctrl-P, Ctrl-Q, which shells use.
    private const string UnusedKeys = "ctrl-@,ctrl-@,ctrl-@";

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan HangUpTime = TimeSpan.FromSeconds(2);

    private readonly byte[] _buffer = new byte[BufferBytes];

    /// <summary>Starts a program.</summary>
    /// <exception cref="DockerApiException">The engine rejected the program.</exception>
    /// <exception cref="SwarmException">Unavailable: the engine is not reachable.</exception>
    public static async Task<DockerExec> StartAsync(
        DockerServices services,
        string containerId,
        ExecStart start,
        CancellationToken cancellationToken
    )
    {
        var marker = new ExecMarker();
        var parameters = new ContainerExecCreateParameters
        {
            AttachStdin = true,
            AttachStdout = true,
            AttachStderr = true,
            TTY = start.TerminalSize is not null,
            Cmd = [.. start.Command],
            Env = [.. start.Env, marker.Variable],
            User = start.User,
            WorkingDir = start.Dir,
            DetachKeys = UnusedKeys,
        };
        EngineSession session = await services.Access.ConnectAsync(cancellationToken);
        string execId = await CreateAsync(services, containerId, parameters, cancellationToken);
        ExecConnection connection = await ExecConnection.OpenAsync(services.Access, execId, start.TerminalSize, cancellationToken);
        var exec = new DockerExec(services, containerId, execId, start, marker, connection);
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
            // The program has ended, or the engine is gone. The reader of the output receives the reason.
        }
    }

    public async Task CloseInputAsync(CancellationToken cancellationToken = default)
    {
        if (start.TerminalSize is not null)
        {
            await WriteInputAsync(new byte[] { EndOfInput }, cancellationToken);
            return;
        }

        try
        {
            await connection.CloseInputAsync();
        }
        catch (Exception e) when (EngineAccess.IsUnreachable(e))
        {
            // The program has ended.
        }
    }

    public async Task ResizeAsync(TerminalSize size, CancellationToken cancellationToken = default)
    {
        var parameters = new ContainerResizeParameters { Height = size.Rows, Width = size.Columns };
        for (int i = 0; i < MaxResizes && start.TerminalSize is not null; i++)
        {
            try
            {
                await services.Access.CallAsync(
                    (client, token) => client.Exec.ResizeExecTtyAsync(execId, parameters, token),
                    cancellationToken
                );
                return;
            }
            catch (Exception e) when (e is DockerApiException or SwarmException)
            {
                // The engine can need a moment until the program has its terminal. Or the program has ended.
                await Task.Delay(RetryDelay, services.Time, cancellationToken);
            }
        }
    }

    public async Task<ExecChunk?> ReadOutputAsync(CancellationToken cancellationToken = default)
    {
        try
        {
            MultiplexedStream.ReadResult read = await connection.Output.ReadOutputAsync(_buffer, 0, _buffer.Length, cancellationToken);
            LogStream stream = read.Target == MultiplexedStream.TargetStream.StandardError ? LogStream.Stderr : LogStream.Stdout;
            return read.EOF ? null : new ExecChunk(stream, _buffer.AsSpan(0, read.Count).ToArray());
        }
        catch (Exception e) when (EngineAccess.IsUnreachable(e))
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw services.Access.CreateUnreachableError(e);
        }
    }

    public async Task<int> WaitAsync(CancellationToken cancellationToken = default)
    {
        while (true)
        {
            // The output can end a moment before the engine knows the exit code.
            ContainerExecInspectResponse? state = await InspectAsync(cancellationToken);
            if (state is not { Running: true } && (state is null || state.ExitCode is not null))
            {
                return (int)(state?.ExitCode ?? ContainerExitStatus.Killed);
            }

            await Task.Delay(RetryDelay, services.Time, cancellationToken);
        }
    }

    public async ValueTask DisposeAsync()
    {
        try
        {
            await StopAsync();
        }
        catch (Exception e) when (e is DockerApiException or SwarmException)
        {
            DockerLog.ExecNotStopped(services.Logger, containerId, e is DockerApiException api ? EngineAccess.GetMessage(api) : e.Message);
        }

        await connection.DisposeAsync();
    }

    private static async Task<string> CreateAsync(
        DockerServices services,
        string containerId,
        ContainerExecCreateParameters parameters,
        CancellationToken cancellationToken
    ) =>
        (
            await services.Access.CallAsync<ContainerExecCreateResponse>(
                (client, token) => client.Exec.CreateContainerExecAsync(containerId, parameters, token),
                cancellationToken
            )
        ).ID;

    // Returns null if the container has ended, and the program with it.
    private async Task<ContainerExecInspectResponse?> InspectAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await services.Access.CallAsync<ContainerExecInspectResponse>(
                (client, token) => client.Exec.InspectContainerExecAsync(execId, token),
                cancellationToken
            );
        }
        catch (DockerApiException e) when (e.StatusCode is HttpStatusCode.NotFound or HttpStatusCode.Conflict)
        {
            return null;
        }
    }

    private async Task StopAsync()
    {
        if (await InspectAsync(CancellationToken.None) is not { Running: true })
        {
            return;
        }

        await SignalAsync(HangUp);
        _ = await WaitForEndAsync();

        // Other processes can still run, although the program itself has ended.
        await SignalAsync(Kill);
        if (!await WaitForEndAsync())
        {
            DockerLog.ExecNotStopped(services.Logger, containerId, "its image may have no /bin/sh");
        }
    }

    private async Task<bool> WaitForEndAsync()
    {
        long begun = services.Time.GetTimestamp();
        while (await InspectAsync(CancellationToken.None) is { Running: true })
        {
            if (services.Time.GetElapsedTime(begun) > HangUpTime)
            {
                return false;
            }

            await Task.Delay(RetryDelay, services.Time);
        }

        return true;
    }

    // Runs as the same user as the program, because other users may not read its environment.
    private async Task SignalAsync(string signal)
    {
        var parameters = new ContainerExecCreateParameters
        {
            AttachStdout = true,
            Cmd = marker.GetKillCommand(signal),
            User = start.User,
        };
        string killId = await CreateAsync(services, containerId, parameters, CancellationToken.None);
        await using ExecConnection killer = await ExecConnection.OpenAsync(services.Access, killId, null, CancellationToken.None);
        using var limit = new CancellationTokenSource(services.Options.CallTimeout, services.Time);
        try
        {
            byte[] output = new byte[1024];
            while (!(await killer.Output.ReadOutputAsync(output, 0, output.Length, limit.Token)).EOF)
            {
                // The script has no output. The end of the stream is the end of the script.
            }
        }
        catch (Exception e) when (e is OperationCanceledException || EngineAccess.IsUnreachable(e))
        {
            throw services.Access.CreateUnreachableError(e);
        }
    }
}

/// <summary>
/// Finds the processes of a program in a container. An engine continues a program whose client has disconnected, and its API cannot send a
/// signal to it. So each program gets an environment variable with a unique value, and a script in the container searches for it.
/// </summary>
internal sealed class ExecMarker
{
    // The shell itself reads the files and sends the signal, so the image needs no other program. Shells ignore NUL characters in a line.
    private static readonly string Script = """
        for process in /proc/[0-9]*; do
            while IFS= read -r line || [ -n "$line" ]; do
                case $line in *"$1"*) kill -"$2" "${process#/proc/}"; break ;; esac
            done <"$process/environ"
        done 2>/dev/null
        """.ReplaceLineEndings("\n");

    /// <summary>The environment variable of the program, in the form NAME=VALUE.</summary>
    public string Variable { get; } = $"SWARM_EXEC_ID={SystemIdGenerator.Instance.NewId()}";

    /// <summary>Gets the command that sends a signal to all processes with this variable.</summary>
    public string[] GetKillCommand(string signal) => ["/bin/sh", "-c", Script, "swarm-kill", Variable, signal];
}
