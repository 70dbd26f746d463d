// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Agent.Internal;
using Swarm.Agent.Sessions;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc;

namespace Swarm.Agent.Volumes;

/// <content>
/// Reports released volumes to the managers. A single-node volume cannot move to another node until its release is reported.
/// </content>
internal sealed partial class NodeVolumes
{
    private readonly SortedSet<string> _released = new(StringComparer.Ordinal);
    private SessionConnection? _connection;
    private bool _isReporting;

    internal void SessionOpened(SessionConnection connection)
    {
        // The managers resend any release requests that are still outstanding.
        _connection = connection;
        _released.Clear();
        SignalChange();
    }

    internal void SessionLost()
    {
        _connection = null;
        SignalChange();
    }

    /// <summary>
    /// Releases volumes that are no longer in use. Call this before the agent stops, because nothing can release them afterward.
    /// </summary>
    /// <returns>
    /// A task that completes when the volumes are released or the waits time out. The wait for the managers is limited to
    /// <see cref="SwarmAgentOptions.DrainTimeout"/>.
    /// </returns>
    internal async Task ReleaseUnusedAsync()
    {
        // The managers request the release once they have received the task states.
        await WaitUntilAsync(() => _connection is null || (_released.Count == 0 && FindUnused().Count == 0), _options.DrainTimeout);

        // Also check the disk, because a recently started agent may not have received its volume assignments.
        IReadOnlyList<VolumeAssignment> stored = await LoadAsync();
        foreach (VolumeAssignment volume in FindUnused().Concat(stored.Where(v => !IsUsed(v.Id))).DistinctBy(static v => v.Id))
        {
            Remove(volume, isAwaited: false);
        }

        await WaitUntilAsync(() => FindUnused().Count == 0, SwarmAgentOptions.RpcTimeout);
    }

    private List<VolumeAssignment> FindUnused() => [.. _machine.Volumes.Where(v => !IsUsed(v.Id))];

    private async Task WaitUntilAsync(Func<bool> condition, TimeSpan limit)
    {
        if (condition())
        {
            return;
        }

        DateTimeOffset end = _clock.Now + limit;
        var timer = new MailboxTimer(_mailbox, () => _clock.Now, SignalChange);
        timer.Set(end);
        while (!condition() && _clock.Now < end)
        {
            await WaitForChangeAsync(CancellationToken.None);
        }

        timer.Stop();
    }

    private async Task ReportAsync()
    {
        if (_isReporting)
        {
            return;
        }

        _isReporting = true;
        while (_connection is { } connection && _released.Count > 0 && !connection.Closed.IsCancellationRequested)
        {
            string[] ids = [.. _released];
            var request = new UpdateVolumeStatusRequest { SessionId = connection.SessionId };
            request.Updates.AddRange(
                ids.Select(static id => new UpdateVolumeStatusRequest.Types.VolumeStatusUpdate { Id = id, Unpublished = true })
            );
            try
            {
                DateTime deadline = (_mailbox.Time.GetUtcNow() + SwarmAgentOptions.RpcTimeout).UtcDateTime;
                await connection.Dispatcher.UpdateVolumeStatusAsync(request, deadline: deadline, cancellationToken: connection.Closed);
                _released.ExceptWith(ids);
                SignalChange();
            }
            catch (RpcException e)
            {
                LogNotReported(_logger, RpcErrors.ToSwarmException(e).Message);
                await BoundedWait.DelayAsync(_options.RetryDelay, _mailbox.Time, connection.Closed);
            }
            catch (OperationCanceledException)
            {
                // The session closed. The managers will resend the release requests in the next one.
            }
        }

        _isReporting = false;
    }

    [LoggerMessage(
        EventId = 132,
        EventName = "VolumesNotReported",
        Level = LogLevel.Information,
        Message = "Failed to report released volumes to the manager and will retry: {Reason}"
    )]
    private static partial void LogNotReported(ILogger logger, string reason);
}
