// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Networking.Internal;
using Swarm.Networking.Netlink;
using Swarm.Networking.Overlays;

namespace Swarm.Agent.Networking;

/// <summary>
/// Applies the desired state to the kernel on a dedicated thread, and repairs external changes. Requests that arrive during a pass are
/// coalesced into the next one. Thread-safe.
/// </summary>
internal sealed class KernelWorker : IAsyncDisposable
{
    private static readonly NetworkingReport EmptyReport = new([], []);
    private readonly Lock _gate = new();
    private readonly HostNetworking _networking;
    private readonly Func<HostNetworks?> _getDesired;
    private readonly ILogger _logger;
    private readonly TimeProvider _time;
    private readonly TimeSpan _retryDelay;
    private readonly SemaphoreSlim _requests = new(0);
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource _hasNetworks = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _completed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly HashSet<string> _failures = new(StringComparer.Ordinal);
    private TaskCompletionSource<NetworkingReport>? _next;
    private HostNetworks? _applied;
    private Task? _repair;

    /// <summary>Creates the worker, which starts on the first request.</summary>
    /// <param name="networking">Configures kernel networking. The worker takes ownership of it.</param>
    /// <param name="getDesired">Returns the desired state, or null to leave the kernel unchanged.</param>
    /// <param name="retryDelay">The delay after an unexpected error.</param>
    /// <param name="time">The clock for <paramref name="retryDelay"/>.</param>
    /// <param name="logger">Logs changes and errors.</param>
    public KernelWorker(HostNetworking networking, Func<HostNetworks?> getDesired, TimeSpan retryDelay, TimeProvider time, ILogger logger)
    {
        _networking = networking;
        _getDesired = getDesired;
        _retryDelay = retryDelay;
        _time = time;
        _logger = logger;
    }

    /// <summary>Called after each kernel update. Must not block.</summary>
    public Action OnApplied { get; init; } = static () => { };

    /// <summary>
    /// Removes networks left by previous nodes and returns their owners. Called before this node's first network is created.
    /// </summary>
    public Func<IReadOnlyList<string>> ClearOrphans { get; init; } = static () => [];

    /// <summary>The errors from the last pass, sorted alphabetically, or empty if the kernel matches the desired state.</summary>
    public IReadOnlyList<string> Failures
    {
        get
        {
            lock (_failures)
            {
                return [.. _failures.Order(StringComparer.Ordinal)];
            }
        }
    }

    /// <summary>The first of the <see cref="Failures"/> that does not concern a published port, or null.</summary>
    public string? FirstNetworkFailure { get; private set; }

    /// <summary>Applies the desired state.</summary>
    /// <returns>The report from a pass that started after this request. It is empty if no changes were needed.</returns>
    public Task<NetworkingReport> ApplyAsync()
    {
        lock (_gate)
        {
            if (_stop.IsCancellationRequested)
            {
                return Task.FromResult(EmptyReport);
            }

            if (_repair is null)
            {
                new Thread(Run) { IsBackground = true, Name = "swarm-networks" }.Start();
                _repair = Task.Run(RepairAsync);
            }

            if (_next is null)
            {
                _next = new TaskCompletionSource<NetworkingReport>(TaskCreationOptions.RunContinuationsAsynchronously);
                _requests.Release();
            }

            return _next.Task;
        }
    }

    /// <summary>Stops the worker, leaving the kernel configuration in place so that connections survive.</summary>
    public async ValueTask DisposeAsync()
    {
        lock (_gate)
        {
            if (_stop.IsCancellationRequested)
            {
                return;
            }

            _stop.Cancel();
            _requests.Release();
        }

        if (_repair is not null)
        {
            await _completed.Task;
            await _repair;
        }

        await _networking.DisposeAsync();
        _requests.Dispose();
        _stop.Dispose();
    }

    private void Run()
    {
        while (true)
        {
            _requests.Wait();
            TaskCompletionSource<NetworkingReport>? request;
            lock (_gate)
            {
                request = _next;
                _next = null;
            }

            request?.SetResult(Apply());
            if (_stop.IsCancellationRequested)
            {
                lock (_gate)
                {
                    _next?.SetResult(EmptyReport);
                }

                _completed.SetResult();
                return;
            }
        }
    }

    private NetworkingReport Apply()
    {
        try
        {
            HostNetworks? desired = _getDesired();
            if (desired is null || ReferenceEquals(desired, _applied))
            {
                return EmptyReport;
            }

            if (desired.Networks.Count > 0 && !_hasNetworks.Task.IsCompleted)
            {
                RemoveOrphans();
            }

            NetworkingReport report = _networking.Apply(desired);
            if (desired.Networks.Count > 0)
            {
                _hasNetworks.TrySetResult();
            }

            // Don't cache a partially applied state, so that the next request retries.
            _applied = report.IsComplete ? desired : null;
            NetworksLog.Applied(_logger, report.Changes.Count);
            LogFailures(report);
            OnApplied();
            return report;
        }
        catch (Exception e)
        {
            // Keep the thread alive. The caller reports the error, and the next request retries.
            NetworksLog.NotApplied(_logger, e);
            return new NetworkingReport([], [e]);
        }
    }

    private void RemoveOrphans()
    {
        try
        {
            foreach (string owner in ClearOrphans())
            {
                NetworksLog.OrphansRemoved(_logger, owner);
            }
        }
        catch (NetlinkException e)
        {
            NetworksLog.Failed(_logger, e.Message);
        }
    }

    private async Task RepairAsync()
    {
        while (true)
        {
            try
            {
                // Each check reads the host's rules, so don't start until there is a network to repair.
                await _hasNetworks.Task.WaitAsync(_stop.Token);
                try
                {
                    await _networking.RunAsync(OnRepaired, _stop.Token);
                }
                catch (Exception e) when (e is not OperationCanceledException)
                {
                    NetworksLog.NotApplied(_logger, e);
                    await Task.Delay(_retryDelay, _time, _stop.Token);
                }
            }
            catch (OperationCanceledException)
            {
                return;
            }
        }
    }

    private void OnRepaired(NetworkingReport report)
    {
        // Removing drained tasks is expected. Any other change repairs outside interference.
        HashSet<string> drained = [.. report.RemovedDestinations];
        string[] repaired = [.. report.Changes.Where(c => !drained.Contains(c))];
        if (repaired.Length > 0)
        {
            NetworksLog.Repaired(_logger, repaired.Length, repaired[0]);
        }

        LogFailures(report);
        OnApplied();
    }

    // Logs each failure only once for as long as it persists.
    private void LogFailures(NetworkingReport report)
    {
        lock (_failures)
        {
            string[] current = [.. report.Failures.Select(ToLine).Distinct(StringComparer.Ordinal)];
            foreach (string failure in current.Where(f => !_failures.Contains(f)))
            {
                NetworksLog.Failed(_logger, failure);
            }

            _failures.Clear();
            _failures.UnionWith(current);
            FirstNetworkFailure = report
                .Failures.Where(static f => f is not UnpublishedPortException)
                .Select(ToLine)
                .Min(StringComparer.Ordinal);
        }
    }

    private static string ToLine(Exception failure) => failure.Message.ReplaceLineEndings(" ");
}
