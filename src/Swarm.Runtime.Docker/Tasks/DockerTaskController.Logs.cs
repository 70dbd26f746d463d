// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Docker.DotNet;
using Docker.DotNet.Models;
using Swarm.Api;
using Swarm.Core;
using Swarm.Runtime.Docker.Engine;
using Swarm.Runtime.Docker.Logs;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Docker;

/// <content>Container log streaming.</content>
internal sealed partial class DockerTaskController
{
    private static readonly TimeSpan MaxStreamSkew = TimeSpan.FromMilliseconds(10);
    private static readonly byte[] RotationNotice = "[the start of the output may have been dropped because the log is full]"u8.ToArray();
    private static readonly byte[] SkipNotice = "[output may have been dropped because the task prints faster than it is read]"u8.ToArray();

    public async IAsyncEnumerable<TaskLogLine> ReadLogsAsync(
        LogSubscriptionOptions options,
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        _provisioner.CheckOpen();
        if (await _container.FindAsync(cancellationToken) is null)
        {
            if (!options.Follow)
            {
                yield break;
            }

            await _container.Found.WaitAsync(cancellationToken);
            if (await _container.FindAsync(cancellationToken) is null)
            {
                // The container was removed.
                yield break;
            }
        }

        DateTimeOffset? after = null;
        var last = new Dictionary<LogStream, DateTimeOffset>();
        int skip = LogSelection.Skip(options);
        LogRotation? rotation = new(_container.LastState?.HostConfig?.LogConfig);

        // Podman's timestamps are too coarse to show a gap.
        LogRotation? following = options.Follow && !_services.Access.IsPodman ? new(_container.LastState?.HostConfig?.LogConfig) : null;
        DateTimeOffset begun = _services.Time.GetUtcNow();
        while (true)
        {
            // Skip lines that earlier reads delivered. Use a snapshot of their last timestamps, because timestamps can go backward between
            // stdout and stderr during a read.
            var given = new Dictionary<LogStream, DateTimeOffset>(last);
            IAsyncEnumerable<TaskLogLine> reading = ContainerLog.ReadAsync(
                _services.Access,
                _container.Id!,
                options,
                after,
                _services.Options.MaxLogLineBytes,
                cancellationToken
            );
            await using IAsyncEnumerator<TaskLogLine> lines = reading.GetAsyncEnumerator(cancellationToken);
            while (await NextAsync(lines, options.Follow, cancellationToken))
            {
                TaskLogLine line = lines.Current;
                if (given.TryGetValue(line.Stream, out DateTimeOffset seen) && line.Timestamp <= seen)
                {
                    continue;
                }

                last[line.Stream] = line.Timestamp;
                if (line.Timestamp > begun && following?.MayHaveSkipped(line, _services.Time.GetUtcNow()) == true)
                {
                    yield return new TaskLogLine(line.Timestamp, line.Stream, SkipNotice);
                }

                if (skip-- <= 0)
                {
                    yield return line;
                }

                // Only reading the stored lines reveals that the log is full, so the notice cannot come first.
                if (rotation is not null && (!options.Follow || line.Timestamp <= begun))
                {
                    rotation.Add(line.Data.Span);
                    if (rotation.MayHaveDropped && !line.IsPartial)
                    {
                        rotation = null;
                        yield return new TaskLogLine(line.Timestamp, line.Stream, RotationNotice);
                    }
                }
            }

            ContainerInspectResponse? now = options.Follow ? await _container.WaitUntilAsync(static _ => true, cancellationToken) : null;

            // The start replaces a container that was pruned before it ran.
            bool isOver = now is null ? !(options.Follow && _provisioner.IsReplaceable) : ContainerExitStatus.HasExited(now);
            if (isOver)
            {
                // The log ended in the middle of a line, so the notice is still pending.
                if (rotation is { MayHaveDropped: true })
                {
                    (LogStream stream, DateTimeOffset timestamp) = last.MaxBy(static line => line.Value);
                    yield return new TaskLogLine(timestamp, stream, RotationNotice);
                }

                yield break;
            }

            after = Resume(last, options);
            await Task.Delay(_services.Options.ReconnectDelay, _services.Time, cancellationToken);
        }
    }

    // Resume slightly before the last line, because the other stream may have logged a later line with an earlier timestamp.
    private static DateTimeOffset? Resume(Dictionary<LogStream, DateTimeOffset> last, LogSubscriptionOptions options)
    {
        if (last.Count == 0)
        {
            return null;
        }

        DateTimeOffset from = last.Values.Max() - MaxStreamSkew;
        return options.Since?.ToDateTimeOffset() is { } since && since > from ? since : from;
    }

    private async ValueTask<bool> NextAsync(IAsyncEnumerator<TaskLogLine> lines, bool goesOn, CancellationToken cancellationToken)
    {
        try
        {
            return await lines.MoveNextAsync();
        }
        catch (Exception e) when (EngineAccess.IsUnreachable(e) || e is SwarmException { Code: SwarmErrorCode.Unavailable })
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (goesOn)
            {
                return false;
            }

            // Throw, so that a caller that is not following the log does not mistake truncated output for complete output.
            throw e as SwarmException ?? _services.Access.CreateUnreachableError(e);
        }
        catch (DockerContainerNotFoundException) when (goesOn)
        {
            return false;
        }
        catch (DockerApiException e)
        {
            throw new TaskControllerException($"task {_task.Id} has output that cannot be read: {EngineAccess.GetMessage(e)}");
        }
        catch (IOException)
        {
            throw new TaskControllerException($"task {_task.Id} has output that cannot be read: the Docker Engine's log may be corrupt");
        }
    }
}
