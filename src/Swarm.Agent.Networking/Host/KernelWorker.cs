// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Networking.Internal;
using Swarm.Networking.Netlink;
using Swarm.Networking.Overlays;

namespace Swarm.Agent.Networking;

/// <summary>
/// Applies the desired state to the kernel on its own thread, one call at a time. All requests that arrive during a call share the next
/// call. Also repairs changes by other programs. Thread-safe.
/// </summary>
internal sealed class KernelWorker : IAsyncDisposable
{
    private static readonly NetworkingReport Nothing = new([], []);
    private readonly Lock _gate = new();
    private readonly HostNetworking _networking;
    private readonly Func<HostNetworks?> _getDesired;
    private readonly ILogger _logger;
    private readonly TimeProvider _time;
    private readonly TimeSpan _retryDelay;
    private readonly SemaphoreSlim _requests = new(0);
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource _hasNetworks = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly HashSet<string> _failures = new(StringComparer.Ordinal);
    private TaskCompletionSource<NetworkingReport>? _next;
    private HostNetworks? _applied;
    private Task? _repair;

    /// <summary>Creates the worker. It starts with the first request.</summary>
    /// <param name="networking">Changes the kernel. The worker disposes it.</param>
    /// <param name="getDesired">Gets the desired state. Null: the kernel must not change now.</param>
    /// <param name="retryDelay">The delay after an unexpected error.</param>
    /// <param name="time">The clock for <paramref name="retryDelay"/>.</param>
    /// <param name="logger">Receives changes and errors.</param>
    public KernelWorker(HostNetworking networking, Func<HostNetworks?> getDesired, TimeSpan retryDelay, TimeProvider time, ILogger logger)
    {
        _networking = networking;
        _getDesired = getDesired;
        _retryDelay = retryDelay;
        _time = time;
        _logger = logger;
    }

    /// <summary>Called after each change of the kernel. Must return immediately.</summary>
    public Action OnApplied { get; init; } = static () => { };

    /// <summary>Removes the networks of former nodes, and returns their owners. Called before the first network of this node is created.</summary>
    public Func<IReadOnlyList<string>> ClearFormer { get; init; } = static () => [];

    /// <summary>The errors of the last call, in alphabetical order. Empty if the kernel has the desired state.</summary>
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

    /// <summary>The first of the <see cref="Failures"/> that is not about a published port. Null if there is none.</summary>
    public string? FirstNetworkFailure { get; private set; }

    /// <summary>Applies the desired state.</summary>
    /// <returns>The report of a call that started after this request. Empty if the kernel did not need to change.</returns>
    public Task<NetworkingReport> ApplyAsync()
    {
        lock (_gate)
        {
            if (_stop.IsCancellationRequested)
            {
                return Task.FromResult(Nothing);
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

    /// <summary>Stops the worker. The kernel keeps its configuration, so connections continue.</summary>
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
            await _ended.Task;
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
                    _next?.SetResult(Nothing);
                }

                _ended.SetResult();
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
                return Nothing;
            }

            if (desired.Networks.Count > 0 && !_hasNetworks.Task.IsCompleted)
            {
                RemoveFormer();
            }

            NetworkingReport report = _networking.Apply(desired);
            if (desired.Networks.Count > 0)
            {
                _hasNetworks.TrySetResult();
            }

            // After an error, the next request tries again.
            _applied = report.IsComplete ? desired : null;
            NetworksLog.Applied(_logger, report.Changes.Count);
            LogFailures(report);
            OnApplied();
            return report;
        }
        catch (Exception e)
        {
            // An unexpected error must not end the thread. The caller reports it, and the next request tries again.
            NetworksLog.NotApplied(_logger, e);
            return new NetworkingReport([], [e]);
        }
    }

    private void RemoveFormer()
    {
        try
        {
            foreach (string owner in ClearFormer())
            {
                NetworksLog.FormerRemoved(_logger, owner);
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
                // Each check reads the rules of the machine. Before the node has a network, there is nothing to repair.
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
        // The removal of drained tasks is planned. All other changes repair what another program did.
        HashSet<string> drained = [.. report.RemovedDestinations];
        string[] repaired = [.. report.Changes.Where(c => !drained.Contains(c))];
        if (repaired.Length > 0)
        {
            NetworksLog.Repaired(_logger, repaired.Length, repaired[0]);
        }

        LogFailures(report);
        OnApplied();
    }

    // Each problem is logged once, until it is solved.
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
