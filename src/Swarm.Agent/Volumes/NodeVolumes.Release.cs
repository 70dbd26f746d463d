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

/// <content>Reports released volumes to the managers. Only then, another node can get a volume that one node at a time can use.</content>
internal sealed partial class NodeVolumes
{
    private readonly SortedSet<string> _released = new(StringComparer.Ordinal);
    private SessionConnection? _connection;
    private bool _isReporting;

    internal void SessionOpened(SessionConnection connection)
    {
        // The managers request the release again for all volumes for which they still wait.
        _connection = connection;
        _released.Clear();
        SignalChange();
    }

    internal void SessionLost()
    {
        _connection = null;
        SignalChange();
    }

    /// <summary>Releases all volumes whose tasks have ended. Call this method before the agent stops, because nobody can do it later.</summary>
    /// <returns>Completes when the volumes are released, or after <see cref="SwarmAgentOptions.DrainTimeout"/>.</returns>
    internal async Task ReleaseUnusedAsync()
    {
        // The managers request the release after they have received the states of the tasks.
        await WaitUntilAsync(() => _connection is null || (_released.Count == 0 && FindUnused().Count == 0), _options.DrainTimeout);

        // An agent that stops soon after its start does not know its volumes from the managers.
        IReadOnlyList<VolumeAssignment> stored = await LoadAsync();
        foreach (VolumeAssignment volume in FindUnused().Concat(stored.Where(v => !IsUsed(v.Id))).DistinctBy(static v => v.Id))
        {
            Remove(volume, isAwaited: false);
        }

        await WaitUntilAsync(() => FindUnused().Count == 0, _options.RpcTimeout);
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
                DateTime deadline = (_mailbox.Time.GetUtcNow() + _options.RpcTimeout).UtcDateTime;
                await connection.Dispatcher.UpdateVolumeStatusAsync(request, deadline: deadline, cancellationToken: connection.Closed);
                _released.ExceptWith(ids);
                SignalChange();
            }
            catch (RpcException e)
            {
                LogNotReported(_logger, RpcErrors.ToSwarmException(e).Message);
                await LimitedWait.DelayAsync(_options.RetryDelay, _mailbox.Time, connection.Closed);
            }
            catch (OperationCanceledException)
            {
                // The session was closed. In the next session, the managers request the release again.
            }
        }

        _isReporting = false;
    }

    [LoggerMessage(
        EventId = 132,
        EventName = "VolumesNotReported",
        Level = LogLevel.Information,
        Message = "The manager did not receive the report about released volumes. The agent sends it again: {Reason}"
    )]
    private static partial void LogNotReported(ILogger logger, string reason);
}
