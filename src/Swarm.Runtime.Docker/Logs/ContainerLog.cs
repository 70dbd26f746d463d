// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Runtime.CompilerServices;
using Docker.DotNet;
using Docker.DotNet.Models;
using Swarm.Api;
using Swarm.Runtime.Docker.Engine;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Docker.Logs;

/// <summary>Reads a container's output from the engine's log.</summary>
internal static class ContainerLog
{
    private const int BufferBytes = 16 * 1024;

    // The engine sends each line separately. Once it keeps waking the reader, a short pause lets the lines accumulate in the socket.
    private const double WakeCpus = 0.05;
    private const double WakeMicroseconds = 1000;
    private static readonly TimeSpan BatchDelay = TimeSpan.FromMilliseconds(1);

    /// <summary>Reads the lines logged after <paramref name="after"/> until the engine closes the stream.</summary>
    public static async IAsyncEnumerable<TaskLogLine> ReadAsync(
        EngineAccess access,
        string containerId,
        LogSubscriptionOptions options,
        DateTimeOffset? after,
        int maxLineBytes,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        EngineSession session = await access.ConnectAsync(cancellationToken);
        bool all = options.Streams.Count == 0;
        DateTimeOffset? since = after ?? options.Since?.ToDateTimeOffset();
        var desired = new ContainerLogsParameters
        {
            ShowStdout = all || options.Streams.Contains(LogStream.Stdout),
            ShowStderr = all || options.Streams.Contains(LogStream.Stderr),
            Timestamps = true,
            Follow = options.Follow,
            Since = since is { } from ? EngineAccess.FormatTime(from) : null,
            Tail = after is null && LogSelection.Tail(options) is { } last ? last.ToString(CultureInfo.InvariantCulture) : "all",
        };
        using MultiplexedStream stream = await OpenAsync(access, containerId, desired, cancellationToken);

        // Before Docker 23 (API 1.42), the local driver omits the line break after a line that it stored in several chunks.
        bool mayOmitLineBreaks = !session.IsPodman && session.Version < new System.Version(1, 42);
        var output = new LineSplitter(LogStream.Stdout, maxLineBytes, mayOmitLineBreaks);
        var errors = new LineSplitter(LogStream.Stderr, maxLineBytes, mayOmitLineBreaks);
        byte[] buffer = new byte[BufferBytes];
        Dictionary<LineSplitter, PodmanLogFrames> frames = new() { [output] = new(), [errors] = new() };
        using var abort = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var wakes = new OutputBudget(WakeCpus, access.Time);
        while (true)
        {
            Task<MultiplexedStream.ReadResult> reading = stream.ReadOutputAsync(buffer, 0, buffer.Length, abort.Token);
            MultiplexedStream.ReadResult read = await (reading.IsCompletedSuccessfully ? reading : WaitAsync(reading));
            if (read.EOF)
            {
                break;
            }

            LineSplitter splitter = read.Target == MultiplexedStream.TargetStream.StandardError ? errors : output;
            Memory<byte> bytes = buffer.AsMemory(0, read.Count);
            foreach (TaskLogLine line in splitter.AddBytes(session.IsPodman ? frames[splitter].Convert(bytes.Span) : bytes))
            {
                yield return line;
            }
        }

        foreach (TaskLogLine line in output.End().Concat(errors.End()))
        {
            yield return line;
        }

        async Task<MultiplexedStream.ReadResult> WaitAsync(Task<MultiplexedStream.ReadResult> reading)
        {
            MultiplexedStream.ReadResult read = await (options.Follow ? reading : access.LimitAsync(AbortWithAsync, cancellationToken));
            if (wakes.GetDelay() > TimeSpan.Zero)
            {
                await Task.Delay(BatchDelay, access.Time, cancellationToken);
            }
            else
            {
                wakes.Charge(WakeMicroseconds);
            }

            return read;

            async Task<MultiplexedStream.ReadResult> AbortWithAsync(CancellationToken deadline)
            {
                await using CancellationTokenRegistration registration = deadline.Register(abort.Cancel);
                return await reading;
            }
        }
    }

    public static Task<MultiplexedStream> OpenAsync(
        EngineAccess access,
        string containerId,
        ContainerLogsParameters parameters,
        CancellationToken stop
    ) =>
        access.CallAsync<MultiplexedStream>(
            (client, token) => client.Containers.GetContainerLogsAsync(containerId, parameters, token),
            stop
        );
}
