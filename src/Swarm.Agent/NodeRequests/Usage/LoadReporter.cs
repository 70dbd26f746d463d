// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Agent.Internal;
using Swarm.Agent.Sessions;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Agent.Requests;

/// <summary>
/// Reports the load of autoscaled services, and is idle when there are none. Traffic is reported separately so that a slow metric never
/// delays a waiting client. Runs only in the agent's mailbox.
/// </summary>
/// <param name="options">The agent options.</param>
/// <param name="meter">Collects task usage and metrics.</param>
/// <param name="mailbox">The agent's mailbox.</param>
/// <param name="networksMailbox">The mailbox in which traffic sources are called.</param>
/// <param name="logger">The logger.</param>
/// <param name="stopping">A token that is canceled when the agent stops.</param>
internal sealed partial class LoadReporter(
    SwarmAgentOptions options,
    LoadMeter meter,
    Mailbox mailbox,
    Mailbox networksMailbox,
    ILogger logger,
    CancellationToken stopping
)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    // Coalesces a burst of waiting clients into one report.
    private static readonly TimeSpan MinInterval = TimeSpan.FromMilliseconds(100);

    private IReadOnlyList<ScaledService> _services = [];
    private ITrafficSource[]? _sources;
    private SessionConnection? _connection;
    private CancellationTokenSource? _pause;
    private bool _isMeasuring;
    private bool _isTrafficKnown;
    private int _isWakePosted;

    /// <summary>Gets whether there are any autoscaled services to report on.</summary>
    internal bool HasServices => _services.Count > 0;

    /// <summary>Sets the connection for subsequent reports.</summary>
    internal void Connect(SessionConnection connection) => _connection = connection;

    /// <summary>Replaces the list of autoscaled services, which remains in effect until a manager sends another.</summary>
    internal void SetServices(IReadOnlyList<ScaledService> services)
    {
        _services = services;
        if (_pause is not null)
        {
            _pause.Cancel();
        }
        else if (HasServices)
        {
            mailbox.Observe(ReportTrafficAsync());
        }

        if (HasServices && !_isMeasuring)
        {
            mailbox.Observe(ReportValuesAsync());
        }
    }

    private bool IsConnected => _connection is { Closed.IsCancellationRequested: false };

    private async Task ReportTrafficAsync()
    {
        bool isLost = false;
        while (!stopping.IsCancellationRequested)
        {
            using var pause = CancellationTokenSource.CreateLinkedTokenSource(stopping);
            _pause = pause;
            IReadOnlyList<ScaledService> services = _services;

            // A lost report may have held the only evidence of client activity.
            bool wasLost = isLost;
            isLost = !IsConnected || !await TryReportAsync(limit => MeasureTrafficAsync(services, wasLost, limit)) || !_isTrafficKnown;
            if (!isLost && services.Count == 0 && !HasServices)
            {
                break;
            }

            await BoundedWait.DelayAsync(MinInterval, mailbox.Time, stopping);
            await BoundedWait.DelayAsync(Interval - MinInterval, mailbox.Time, pause.Token);
        }

        _pause = null;
    }

    private async Task ReportValuesAsync()
    {
        _isMeasuring = true;
        while (HasServices && !stopping.IsCancellationRequested)
        {
            if (IsConnected)
            {
                await TryReportAsync(limit => meter.MeasureAsync(_services, limit));
            }

            await BoundedWait.DelayAsync(Interval, mailbox.Time, stopping);
        }

        _isMeasuring = false;
    }

    private async Task<List<ServiceLoad>> MeasureTrafficAsync(IReadOnlyList<ScaledService> services, bool wasLost, CancellationToken limit)
    {
        ScaledService[] counted = [.. services.Where(static s => s.CountsConnections)];
        List<ServiceLoad> loads =
        [
            .. counted.Select(s => new ServiceLoad
            {
                ServiceId = s.ServiceId,
                TargetsVersion = s.TargetsVersion,
                Traffic = new() { WasUsed = wasLost },
            }),
        ];
        _isTrafficKnown = true;
        foreach (ITrafficSource source in _sources ??= FindSources())
        {
            try
            {
                IReadOnlyDictionary<string, ServiceTraffic> measured = await networksMailbox.RunAsync(() =>
                    source.MeasureTrafficAsync(counted, limit)
                );
                foreach (ServiceLoad load in loads)
                {
                    ServiceTraffic part = measured.GetValueOrDefault(load.ServiceId) ?? new ServiceTraffic();
                    load.Traffic.OpenConnections += part.OpenConnections;
                    load.Traffic.BusyTaskIds.Add(part.BusyTaskIds);
                    load.Traffic.WasUsed |= part.WasUsed;
                    load.Traffic.IsClientWaiting |= part.IsClientWaiting;
                }
            }
            catch (Exception e)
            {
                // Keep going: the other sources still need the service list, and their waiting clients still need a task.
                _isTrafficKnown = false;
                IReadOnlyCollection<string> waiting = (e as UncountedClientsException)?.Waiting ?? [];
                foreach (ServiceLoad load in loads)
                {
                    load.Traffic.IsClientWaiting |= waiting.Contains(load.ServiceId);
                }

                LogNotCounted(logger, ErrorText.Of(e));
            }
        }

        return _isTrafficKnown ? loads : [.. loads.Where(static load => load.Traffic.IsClientWaiting)];
    }

    private ITrafficSource[] FindSources()
    {
        ITrafficSource[] sources =
        [
            .. options.TrafficSources().Prepend(options.Networks as ITrafficSource).OfType<ITrafficSource>().Distinct(),
        ];
        foreach (ITrafficSource source in sources)
        {
            source.WatchClients(OnClientWaiting);
        }

        return sources;
    }

    // May be called from any thread.
    private void OnClientWaiting()
    {
        if (Interlocked.Exchange(ref _isWakePosted, 1) == 0)
        {
            mailbox.Post(() =>
            {
                Volatile.Write(ref _isWakePosted, 0);
                _pause?.Cancel();
            });
        }
    }

    private async Task<bool> TryReportAsync(Func<CancellationToken, Task<List<ServiceLoad>>> measure)
    {
        IReadOnlyList<ScaledService> services = _services;
        try
        {
            using var limit = new CancellationTokenSource(SwarmAgentOptions.RpcTimeout, mailbox.Time);
            using CancellationTokenRegistration registration = stopping.Register(limit.Cancel);
            if (await measure(limit.Token) is { Count: > 0 } loads)
            {
                DateTime deadline = (mailbox.Time.GetUtcNow() + SwarmAgentOptions.RpcTimeout).UtcDateTime;
                await new Scaling.ScalingClient(_connection!.Invoker).ReportAsync(
                    new ReportLoadRequest { Services = { loads } },
                    deadline: deadline,
                    cancellationToken: _connection.Closed
                );
            }

            return true;
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.Unimplemented && ReferenceEquals(services, _services))
        {
            // Clear the list, because an older manager would never reopen a service that scaled to zero. A newer manager resends it on the
            // next stream. Keep a list received during this call, as it may come from a newer leader that will not resend it.
            SetServices([]);
            LogManagerTooOld(logger);
        }
        catch (Exception e)
        {
            LogNotReported(logger, ErrorText.Of(e));
        }

        return false;
    }

    [LoggerMessage(
        EventId = 145,
        EventName = "LoadNotReported",
        Level = LogLevel.Debug,
        Message = "Failed to report the load of autoscaled services: {Reason}"
    )]
    private static partial void LogNotReported(ILogger logger, string reason);

    [LoggerMessage(
        EventId = 146,
        EventName = "ClientsNotCounted",
        Level = LogLevel.Warning,
        Message = "Failed to count the clients of autoscaled services, so they will keep their tasks: {Reason}"
    )]
    private static partial void LogNotCounted(ILogger logger, string reason);

    [LoggerMessage(
        EventId = 147,
        EventName = "ScalingNotSupported",
        Level = LogLevel.Warning,
        Message = "This node's manager is too old to support autoscaling, so clients of this node cannot wake a service that has scaled to "
            + "0. Upgrade all managers"
    )]
    private static partial void LogManagerTooOld(ILogger logger);
}
