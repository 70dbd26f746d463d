// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet;
using Docker.DotNet.Models;
using Microsoft.Extensions.Logging;
using Swarm.Core;
using Swarm.Runtime.Docker.Attachments;
using Swarm.Runtime.Docker.Engine;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Docker.Networks;

/// <summary>
/// Keeps the networks of the engine up to date in the background. Creates those that users can attach containers to, removes those without
/// users, finds endpoints that the engine has lost, and finds the containers that users have attached. Thread-safe.
/// </summary>
internal sealed class EngineNetworkSync(EngineNetworks networks, Func<string?> nodeId, TimeProvider time, ILogger logger) : IAsyncDisposable
{
    /// <summary>The engine does not report every loss, and users can remove its networks.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(30);

    /// <summary>The engine shows a new container only after it has joined the network. This takes a moment.</summary>
    private static readonly TimeSpan JoinDelay = TimeSpan.FromMilliseconds(500);

    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _stop = new();
    private TaskCompletionSource _requested = NewSignal();
    private IAttachableNetworks? _source;
    private Task? _loop;
    private HashSet<string> _reported = new(StringComparer.Ordinal);

    /// <summary>The driver with which the node connects containers. Empty for none.</summary>
    public string Driver => Volatile.Read(ref _source)?.Driver ?? "";

    /// <summary>Ends the containers that this node started under an earlier id.</summary>
    public required Func<CancellationToken, Task> EndFormerWorkAsync { get; init; }

    /// <summary>The containers that users have attached to networks.</summary>
    public AttachedContainers Containers { get; } = new();

    /// <summary>Starts the updates, or continues them with other networks.</summary>
    public void Start(IAttachableNetworks source)
    {
        lock (_lock)
        {
            if (ReferenceEquals(_source, source) || _stop.IsCancellationRequested)
            {
                return;
            }

            Unsubscribe();
            _source = source;
            source.Changed += OnChanged;
            _loop ??= RunAsync(_stop.Token);
        }

        Request();
    }

    /// <summary>Requests an update, for example after a container was removed.</summary>
    public void Request()
    {
        lock (_lock)
        {
            _requested.TrySetResult();
        }
    }

    public async ValueTask DisposeAsync()
    {
        Task? loop;
        lock (_lock)
        {
            Unsubscribe();
            loop = _loop;
        }

        await _stop.CancelAsync();
        if (loop is not null)
        {
            await loop;
        }

        _stop.Dispose();
    }

    /// <summary>Executes one update.</summary>
    /// <returns>False if the engine does not show the container of an endpoint yet.</returns>
    /// <exception cref="SwarmException">The engine is not reachable.</exception>
    internal async Task<bool> UpdateAsync(IAttachableNetworks source, string node, CancellationToken cancellationToken)
    {
        if (source.Networks is not { } attachable)
        {
            return true;
        }

        if (attachable.Count > 0)
        {
            await EndFormerWorkAsync(cancellationToken);
        }

        HashSet<string> errors = new(StringComparer.Ordinal);
        Dictionary<string, string> names = new(StringComparer.Ordinal);
        foreach (ContainerNetwork network in attachable)
        {
            try
            {
                using EngineNetworkLease lease = await networks.AcquireAsync([network], node, cancellationToken);
                names[network.Id] = lease.Networks[0].Name;
            }
            catch (TaskControllerException e)
            {
                errors.Add(e.Message);
                names[network.Id] = "";
            }
        }

        Report(errors);
        await networks.RetryAsync(node, cancellationToken);
        await networks.ContinueUsersAsync(node, source.Driver, names, cancellationToken);

        // The engine can add endpoints during this method. So only those that existed before can be lost.
        IReadOnlyCollection<string> known = source.Endpoints;
        IReadOnlyDictionary<string, string> attachments = source.Attachments;
        IReadOnlyCollection<string> disconnected = source.Disconnected;
        IReadOnlyList<NetworkResponse> remaining = await networks.RemoveUnusedAsync(node, source.Driver, names, cancellationToken);
        HashSet<string> lost = new(known, StringComparer.Ordinal);
        Dictionary<string, string> containers = new(StringComparer.Ordinal);
        List<(string Endpoint, NetworkResponse Network, string Container)> broken = [];
        foreach (NetworkResponse network in known.Count > 0 ? remaining : [])
        {
            foreach ((string endpoint, string container) in await networks.GetEndpointsAsync(network.ID, cancellationToken))
            {
                lost.Remove(endpoint);
                if (container.Length > 0 && attachments.TryGetValue(endpoint, out string? taskId))
                {
                    containers[taskId] = container;
                }

                if (container.Length > 0 && disconnected.Contains(endpoint))
                {
                    broken.Add((endpoint, network, container));
                }
            }
        }

        Containers.Set(containers);
        if (lost.Count > 0)
        {
            await source.RemoveEndpointsAsync(lost, cancellationToken);
        }

        await RepairAsync(source, broken, cancellationToken);
        return attachments.All(a => lost.Contains(a.Key) || containers.ContainsKey(a.Value));
    }

    private async Task RepairAsync(
        IAttachableNetworks source,
        List<(string Endpoint, NetworkResponse Network, string Container)> broken,
        CancellationToken cancellationToken
    )
    {
        if (broken.Count == 0)
        {
            return;
        }

        // A container that has just joined the network gets its link in this time.
        await Task.Delay(JoinDelay, time, cancellationToken);
        IReadOnlyCollection<string> disconnected = source.Disconnected;
        foreach ((string endpoint, NetworkResponse network, string container) in broken.Where(b => disconnected.Contains(b.Endpoint)))
        {
            await networks.RepairAsync(network, container, () => source.Disconnected.Contains(endpoint), cancellationToken);
        }
    }

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private void OnChanged(object? sender, EventArgs e) => Request();

    private void Unsubscribe()
    {
        if (_source is not null)
        {
            _source.Changed -= OnChanged;
        }
    }

    // Logs each problem once, until it is solved.
    private void Report(HashSet<string> errors)
    {
        foreach (string error in errors.Except(_reported))
        {
            DockerLog.NetworksNotUpdated(logger, error.TrimEnd('.'));
        }

        _reported = errors;
    }

    private async Task RunAsync(CancellationToken stop)
    {
        await Task.Yield();
        TimeSpan next = Interval;
        while (!stop.IsCancellationRequested)
        {
            TimeSpan delay = next;
            next = Interval;
            try
            {
                bool isRequested = await WaitAsync(delay, stop);
                if (_source is { } source && nodeId() is { } node && !await UpdateAsync(source, node, stop))
                {
                    next = isRequested ? JoinDelay : ExponentialBackoff.GetNext(delay, Interval);
                }
            }
            catch (OperationCanceledException) when (stop.IsCancellationRequested)
            {
                return;
            }
            catch (SwarmException e) when (e.Code == SwarmErrorCode.Unavailable)
            {
                // The next connection to the engine requests an update.
            }
            catch (Exception e)
            {
                Report([e is DockerApiException api ? EngineAccess.GetMessage(api) : e.Message]);
            }
        }
    }

    // Returns true if an update was requested, and false after the delay.
    private async Task<bool> WaitAsync(TimeSpan delay, CancellationToken stop)
    {
        Task requested;
        lock (_lock)
        {
            requested = _requested.Task;
        }

        try
        {
            await requested.WaitAsync(delay, time, stop);
        }
        catch (TimeoutException)
        {
            // The regular update follows.
        }

        lock (_lock)
        {
            bool isRequested = _requested.Task.IsCompleted;
            _requested = isRequested ? NewSignal() : _requested;
            return isRequested;
        }
    }
}
