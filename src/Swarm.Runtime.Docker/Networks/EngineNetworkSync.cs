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
/// Reconciles the engine's networks in the background. Creates attachable networks, removes unused ones, detects lost endpoints, and tracks
/// user-attached containers. Thread-safe.
/// </summary>
internal sealed class EngineNetworkSync(EngineNetworks networks, Func<string?> nodeId, TimeProvider time, ILogger logger) : IAsyncDisposable
{
    /// <summary>The polling interval. The engine does not report every lost endpoint, and users can remove networks.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(30);

    /// <summary>The time allowed for a new container to join a network. The engine does not list it until then.</summary>
    private static readonly TimeSpan JoinDelay = TimeSpan.FromMilliseconds(500);

    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _stop = new();
    private TaskCompletionSource _requested = NewSignal();
    private IAttachableNetworks? _source;
    private Task? _loop;
    private HashSet<string> _reported = new(StringComparer.Ordinal);

    /// <summary>The node's network driver, or an empty string if it has none.</summary>
    public string Driver => Volatile.Read(ref _source)?.Driver ?? "";

    /// <summary>Removes containers that this node started under a former ID.</summary>
    public required Func<CancellationToken, Task> CleanUpFormerContainersAsync { get; init; }

    /// <summary>The containers that users have attached to networks.</summary>
    public AttachedContainers Containers { get; } = new();

    /// <summary>Starts the update loop, or switches it to a new network source.</summary>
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

    /// <summary>Runs one reconciliation pass.</summary>
    /// <returns>False if the engine has not yet reported the container or its names for some endpoint.</returns>
    /// <exception cref="SwarmException">The engine is not reachable.</exception>
    internal async Task<bool> UpdateAsync(IAttachableNetworks source, string node, CancellationToken cancellationToken)
    {
        if (source.Networks is not { } attachable)
        {
            return true;
        }

        if (attachable.Count > 0)
        {
            await CleanUpFormerContainersAsync(cancellationToken);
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
        await networks.ResumeUserContainersAsync(node, source.Driver, names, cancellationToken);

        // Take a snapshot first, so that endpoints added during this pass are not mistaken for lost ones.
        IReadOnlyCollection<string> known = source.Endpoints;
        IReadOnlyDictionary<string, string> attachments = source.Attachments;
        IReadOnlyCollection<string> disconnected = source.Disconnected;
        IReadOnlyList<NetworkResponse> remaining = await networks.RemoveUnusedAsync(node, source.Driver, names, cancellationToken);
        HashSet<string> lost = new(known, StringComparer.Ordinal);
        Dictionary<string, AttachedContainer> containers = new(StringComparer.Ordinal);
        List<(string Endpoint, NetworkResponse Network, string Container)> broken = [];
        foreach (NetworkResponse network in known.Count > 0 ? remaining : [])
        {
            foreach ((string endpoint, string container, string name) in await networks.GetEndpointsAsync(network.ID, cancellationToken))
            {
                lost.Remove(endpoint);
                if (container.Length > 0 && attachments.TryGetValue(endpoint, out string? taskId))
                {
                    containers[taskId] = await DescribeAsync(taskId, new AttachedContainer(container, name), network, cancellationToken);
                    if (containers[taskId].Links is { } links)
                    {
                        await source.SetDnsAliasesAsync(endpoint, links, cancellationToken);
                    }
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
        return attachments.All(a => lost.Contains(a.Key) || containers.GetValueOrDefault(a.Value)?.Names is not null);
    }

    // Only a rename changes the names of a connected container. New aliases require a new connection, and thus a new task.
    private async Task<AttachedContainer> DescribeAsync(
        string taskId,
        AttachedContainer listed,
        NetworkResponse network,
        CancellationToken cancellationToken
    )
    {
        var known = Containers.Find(taskId);
        if (known?.Names is not null && known.Id == listed.Id && known.Name == listed.Name)
        {
            return known;
        }

        AttachedContainer container = await networks.ReadNamesAsync(listed, network.Name, cancellationToken);
        if (container.Problem is { } problem)
        {
            DockerLog.NamesOmitted(logger, problem);
        }

        return container;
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

        // Give containers that have just joined time to receive their network interface.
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

    // Logs each problem only once for as long as it persists.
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
                // Reconnecting to the engine triggers another update.
            }
            catch (Exception e)
            {
                Report([e is DockerApiException api ? EngineAccess.GetMessage(api) : e.Message]);
            }
        }
    }

    // Returns true if an update was requested, or false if the delay elapsed.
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
            // Time for a periodic update.
        }

        lock (_lock)
        {
            bool isRequested = _requested.Task.IsCompleted;
            _requested = isRequested ? NewSignal() : _requested;
            return isRequested;
        }
    }
}
