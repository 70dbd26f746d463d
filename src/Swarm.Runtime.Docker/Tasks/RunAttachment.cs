// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Docker.DotNet;
using Docker.DotNet.Models;
using Swarm.Api;
using Swarm.Core;
using Swarm.Runtime.Docker.Containers;
using Swarm.Runtime.Docker.Engine;
using Swarm.Runtime.Docker.Exec;
using Swarm.Runtime.Docker.Logs;

namespace Swarm.Runtime.Docker;

/// <summary>A run's output, which comes from an attach connection, or from the engine's log if there is none.</summary>
internal sealed class RunAttachment(DockerServices services, TaskContainer container, bool hasInput, long maxOutputBytes, double? cpuLimit)
{
    private readonly TaskCompletionSource _settled = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly OutputThrottle _throttle = new(maxOutputBytes, cpuLimit, isLogged: true, services.Time)
    {
        PacesKeptOutput = OutputPacer.IsNeeded(cpuLimit, services),
    };
    private volatile ExecConnection? _connection;
    private volatile bool _isDetached;

    /// <summary>Gets whether the output comes from the attach connection, whose reader paces it.</summary>
    public bool IsAttached => _connection is not null && !_isDetached;

    public static void Configure(CreateContainerParameters create, long maxOutput, EngineSession engine)
    {
        create.Tty = false;
        create.StdinOnce = true;

        // Unlike json-file, the local driver preserves bytes that are not valid UTF-8. Podman has no such driver, but its json-file does.
        create.HostConfig!.LogConfig = new LogConfig
        {
            Type = engine.IsPodman ? LogRotation.JsonDriver : LogRotation.LocalDriver,
            Config = new Dictionary<string, string>
            {
                ["max-size"] = $"{(3 * maxOutput) + (16 << 20)}",
                ["max-file"] = "2",
                ["compress"] = "false",
                ["mode"] = "blocking",
            },
        };
    }

    /// <summary>
    /// Attaches just before the container starts. Also closes standard input, unless <see cref="RunInput"/> has data to send.
    /// </summary>
    public async Task ConnectAsync()
    {
        if (_connection is null && !_isDetached)
        {
            string streams = hasInput ? "stdout=1&stderr=1" : "stdin=1&stdout=1&stderr=1";
            ExecConnection connection = await ExecConnection.AttachAsync(services.Access, container.Id!, streams, CancellationToken.None);
            _connection = connection;
            await (hasInput ? Task.CompletedTask : connection.CloseInputAsync());
        }

        if (_isDetached)
        {
            Detach();
            throw new TaskControllerException("the connection to the container was lost before it started");
        }
    }

    /// <summary>Signals that the program has started.</summary>
    public void Settle() => _settled.TrySetResult();

    /// <summary>Stops waiting for the start. If the program did run after all, its output comes from the log.</summary>
    public void Abandon()
    {
        if (!_settled.Task.IsCompleted)
        {
            Detach();
            Settle();
        }
    }

    /// <summary>Gives up a connection that may be broken.</summary>
    public void OnEngineLost()
    {
        if (_connection is not null)
        {
            Detach();
        }
    }

    /// <summary>Closes the connection to a container that did not start, so that the next attempt attaches again.</summary>
    public void Disconnect()
    {
        _connection?.Dispose();
        _connection = null;
    }

    public void Detach()
    {
        _isDetached = true;
        _connection?.Dispose();
    }

    public async IAsyncEnumerable<ExecChunk> ReadAsync(CancellationToken closed, [EnumeratorCancellation] CancellationToken detached)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(closed, detached);
        CancellationToken stop = either.Token;
        var pacer = new OutputPacer(services, container, _throttle);
        bool isComplete = false;
        try
        {
            await _settled.Task.WaitAsync(stop);
            while (_connection is { } connection && !_isDetached)
            {
                ExecChunk? chunk;
                try
                {
                    chunk = await connection.ReadAsync(stop);

                    // An engine that shuts down also closes the connection cleanly.
                    if (chunk is null)
                    {
                        isComplete = await HasExitedAsync(stop);
                        break;
                    }
                }
                catch (SwarmException)
                {
                    break;
                }

                if (_throttle.Keep(chunk.Value) is { } kept)
                {
                    yield return kept;
                }

                await pacer.PauseAsync(stop);
            }
        }
        finally
        {
            Detach();
        }

        // Following a log can miss its end (moby/moby#43860), so the last pass always starts after the exit.
        while (!isComplete)
        {
            ContainerInspectResponse? state = await container.WaitUntilAsync(static _ => true, stop);
            ContainerExitStatus.ThrowIfGone(state, container.Name);
            if (!ContainerExitStatus.WasStarted(state!))
            {
                yield break;
            }

            isComplete = ContainerExitStatus.HasExited(state!);
            await using IAsyncEnumerator<ExecChunk> replay = ReplayAsync(state!, follow: !isComplete, stop).GetAsyncEnumerator(stop);
            while (true)
            {
                try
                {
                    if (!await replay.MoveNextAsync())
                    {
                        break;
                    }
                }
                catch (Exception e) when (!isComplete && (e is SwarmException || EngineAccess.IsUnreachable(e)))
                {
                    await Task.Delay(services.Options.ReconnectDelay, services.Time, stop);
                    break;
                }

                yield return replay.Current;
            }
        }
    }

    private async Task<bool> HasExitedAsync(CancellationToken stop)
    {
        if (container.HasExited)
        {
            return true;
        }

        return await container.FindAsync(stop) is { } state
            ? ContainerExitStatus.HasExited(state)
            : await container.FindPrunedExitCodeAsync(stop) is not null;
    }

    // Yields the part of the log that has not been delivered yet.
    private async IAsyncEnumerable<ExecChunk> ReplayAsync(
        ContainerInspectResponse state,
        bool follow,
        [EnumeratorCancellation] CancellationToken stop
    )
    {
        Dictionary<LogStream, long> offsets = [];
        await foreach (ExecChunk chunk in ReadLogAsync(state, follow, stop))
        {
            if (offsets.Count == 0)
            {
                // Only a log that is still too small to have been rotated proves that this chunk is the first.
                _ = await ReadLogAsync(state, follow: false, stop).CountAsync(stop);
            }

            long offset = offsets.GetValueOrDefault(chunk.Stream);
            offsets[chunk.Stream] = offset + chunk.Data.Length;
            int delivered = (int)Math.Clamp(_throttle.GetOffset(chunk.Stream) - offset, 0, chunk.Data.Length);
            if (_throttle.Keep(new ExecChunk(chunk.Stream, chunk.Data[delivered..])) is { } kept)
            {
                yield return kept;
            }
        }
    }

    private async IAsyncEnumerable<ExecChunk> ReadLogAsync(
        ContainerInspectResponse state,
        bool follow,
        [EnumeratorCancellation] CancellationToken stop
    )
    {
        EngineSession session = await services.Access.ConnectAsync(stop);
        var parameters = new ContainerLogsParameters
        {
            ShowStdout = true,
            ShowStderr = true,
            Follow = follow,
        };
        using MultiplexedStream log = await ContainerLog.OpenAsync(services.Access, state.ID, parameters, stop);
        var rotation = new LogRotation(state.HostConfig?.LogConfig);
        byte[] buffer = new byte[ExecConnection.ChunkBytes];
        Dictionary<LogStream, int> lineLengths = [];
        while (await (follow ? ReadChunkAsync(stop) : services.Access.LimitAsync(ReadChunkAsync, stop)) is { } chunk)
        {
            rotation.Add(chunk.Data.Span, chunk.Data.Span.Count((byte)'\n'));
            if (rotation.MayHaveDropped)
            {
                throw new TaskControllerException("the output cannot be replayed: the engine has rotated its log");
            }

            if (ContainerLog.MayOmitLineBreaks(session) && HasLongLine(chunk, lineLengths))
            {
                throw new TaskControllerException("the output cannot be replayed: lines of 16 KiB or more require Docker 23 or later");
            }

            yield return chunk;
        }

        Task<ExecChunk?> ReadChunkAsync(CancellationToken token) => ExecConnection.ReadChunkAsync(log, buffer, token);
    }

    private static bool HasLongLine(ExecChunk chunk, Dictionary<LogStream, int> lineLengths)
    {
        int length = lineLengths.GetValueOrDefault(chunk.Stream);
        foreach (byte b in chunk.Data.Span)
        {
            length = b == (byte)'\n' ? 0 : length + 1;
            if (length >= LineSplitter.ChunkBytes)
            {
                return true;
            }
        }

        lineLengths[chunk.Stream] = length;
        return false;
    }
}
