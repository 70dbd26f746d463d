// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Networking.Internal;
using Swarm.Networking.Overlays;

namespace Swarm.Agent.Networking;

/// <summary>
/// Implements node networking on a supported host by coordinating the in-memory state, the kernel and the state files. Thread-safe.
/// </summary>
internal sealed class MachineNetworks : IAsyncDisposable
{
    private readonly NodeNetworksOptions _options;
    private readonly TimeProvider _time;
    private readonly HostNetworking _networking;
    private readonly NodeState _state;
    private readonly NodeRecords _records;
    private readonly KernelWorker _worker;
    private readonly DockerEndpointExchange? _engines;
    private readonly SemaphoreSlim _reconciling = new(1);
    private readonly CancellationTokenSource _stop = new();
    private volatile string[] _gossipFailures = [];
    private volatile bool _isReconciled;
    private volatile bool _hasFormerTasks;
    private volatile bool _hasManagerState;
    private Task _maintenance = Task.CompletedTask;

    /// <summary>Initializes a new instance without modifying the kernel.</summary>
    /// <param name="options">The node's networking options.</param>
    /// <param name="support">The host's networking support. This instance takes ownership of <see cref="HostSupport.Networking"/>.</param>
    /// <param name="follower">Reports stopping tasks to the managers.</param>
    /// <param name="loggers">Creates the loggers for the Docker plugin and gossip.</param>
    /// <param name="logger">Logs changes and errors.</param>
    public MachineNetworks(
        NodeNetworksOptions options,
        HostSupport support,
        NetworkStateWatcher follower,
        ILoggerFactory loggers,
        TimeProvider time,
        ILogger logger
    )
    {
        _options = options;
        _time = time;
        _state = new NodeState(options, time);
        _networking = support.Networking!;
        var namespaces = new TaskNamespaces(options.Owner);
        _records = new NodeRecords(options, _state, namespaces, logger);
        _worker = new KernelWorker(_networking, _state.CreateDesired, options.RepairInterval, time, logger)
        {
            OnApplied = () => Ports.Report(_networking.UnpublishedPorts),
            ClearOrphans = support.Orphans!.Clear,
        };
        Traffic = new BalancerTraffic(_state, _worker, _networking, time);
        DockerPlugin? plugin = options.HasDockerPlugin ? new(options, loggers.CreateLogger<DockerPlugin>(), TimeProvider.System) : null;
        Containers = new ContainerHost(options, _state, _worker, _records.GetLinks, plugin, logger);
        var mailboxes = new ThreadPoolMailboxFactory(time);
        mailboxes.UnhandledException += (_, e) =>
        {
            NetworksLog.GossipFailed(logger, e.Exception);
            _gossipFailures = [$"unexpected error in Docker Engine gossip: {e.Exception.Message}"];
        };
        _engines = DockerEndpointExchange.Create(options, OnEnginesChanged, mailboxes, loggers);
        Tasks = new TaskConnections(options, _state, namespaces, _records, _worker, Containers, time, logger)
        {
            OnStopping = () =>
            {
                PublishToEngines();

                // The managers don't otherwise know yet that an unhealthy container is being stopped.
                _ = follower.ReportStoppingTasksAsync();
            },
        };
    }

    /// <summary>Connects individual tasks to networks.</summary>
    public TaskConnections Tasks { get; }

    /// <summary>Measures traffic to autoscaled services.</summary>
    public BalancerTraffic Traffic { get; }

    /// <summary>Reports ports that could not be published.</summary>
    public UnpublishedPortLabels Ports { get; } = new();

    /// <summary>The IDs of the tasks that this node is stopping.</summary>
    public IReadOnlyCollection<string> StoppingTasks => _state.StoppingTasks;

    /// <summary>Connects containers to networks.</summary>
    public ContainerHost Containers { get; }

    /// <inheritdoc cref="HostNetworking.CannotEncrypt"/>
    public bool CannotEncrypt => _networking.CannotEncrypt;

    /// <inheritdoc cref="Internal.INodeNetworks.IsRestoring"/>
    /// <remarks>The saved state isn't enough: it can be outdated, and an encrypted network's can't be applied without keys.</remarks>
    public bool IsRestoring => !_isReconciled || (_hasFormerTasks && !_hasManagerState);

    /// <summary>Gets the current failures, one line each.</summary>
    public IReadOnlyList<string> GetFailures() => [.. _worker.Failures, .. _state.Problems, .. _gossipFailures];

    /// <inheritdoc cref="NodeState.GetPeers"/>
    public IReadOnlyList<(string NodeId, string Address)> GetPeers(string networkId) => _state.GetPeers(networkId);

    /// <summary>Adds the node's network drivers, failures and address to its description.</summary>
    public void Describe(EngineDescription engine)
    {
        engine.Plugins.Add(NetworkObjects.DescribeDriver(NetworkObjects.Overlay));
        engine.Labels[ClientAddresses.Label] = _networking.ClientAddressProblem is { Length: > 0 } problem
            ? problem
            : ClientAddresses.Preserved;
        engine.Labels.Add(UnpublishedPortLabels.Create(_networking.UnpublishedPorts));

        // Port failures are reported in separate labels.
        string? failure = _worker.FirstNetworkFailure ?? _state.Problems.Concat(_gossipFailures).FirstOrDefault();
        if (failure is not null)
        {
            engine.Labels[NodeProblems.NetworkLabel] = $"the node's networking is degraded: {failure.TrimEnd('.')}";
        }

        if (_engines is not null)
        {
            engine.Labels[DockerWorkers.GossipLabel] = "true";
        }

        // A promoted node connects to itself, so the managers see only a loopback address. Report the last working address for as long as
        // the host has it.
        if (_state.Address is { } address && !IPAddress.IsLoopback(address) && _records.HasAddress(address))
        {
            engine.Labels[ReportedAddress.DataPathLabel] = address.ToString();
        }
    }

    /// <summary>Applies this node's cluster settings.</summary>
    public async Task ConfigureAsync(Node node, CancellationToken cancellationToken)
    {
        await Task.Run(() => _records.Configure(node), cancellationToken);
        PublishToEngines();
        await ApplyAsync(cancellationToken);
    }

    /// <summary>Sets the keys that encrypt traffic between nodes.</summary>
    public Task SetKeysAsync(IReadOnlyList<EncryptionKey> keys, CancellationToken cancellationToken)
    {
        _state.SetKeys(keys);
        _engines?.SetKeys(keys);
        return ApplyAsync(cancellationToken);
    }

    /// <summary>Sets the addresses of the managers, as HOST:PORT.</summary>
    public void SetManagers(IReadOnlyList<string> addresses) => _engines?.SetManagers(addresses);

    /// <summary>Clears the manager connection when its session closes.</summary>
    public void RemoveManager(CallInvoker manager)
    {
        Containers.Manager.Remove(manager);

        // Wake draining tasks so that they stop waiting for this manager.
        _state.CheckConditions();
    }

    /// <summary>Restores tasks from the previous run and disconnects those that the node no longer has.</summary>
    public async Task ReconcileAsync(IReadOnlyCollection<string>? knownTaskIds, CancellationToken cancellationToken)
    {
        await _reconciling.WaitAsync(cancellationToken);
        try
        {
            IReadOnlyList<LocalTask> tasks = await Task.Run(
                () => _records.Restore(knownTaskIds?.ToHashSet(StringComparer.Ordinal)),
                cancellationToken
            );
            if (!_state.IsStarted)
            {
                // Add restored tasks on the first call only. After that, each task is either already tracked or shutting down, and must not
                // be re-added.
                IReadOnlyList<ContainerEndpoint> containers = await Containers.StartAsync(cancellationToken);
                _hasFormerTasks = tasks.Count + containers.Count > 0;
                _state.Start(tasks, containers);
                _maintenance = Task.Run(MaintainAsync, CancellationToken.None);
            }
        }
        finally
        {
            _reconciling.Release();
        }

        PublishToEngines();
        await ApplyAsync(cancellationToken);
        _isReconciled = true;
    }

    /// <summary>Removes all networks from the host after the node leaves its cluster.</summary>
    public async Task ClearAsync(CancellationToken cancellationToken)
    {
        _engines?.Clear();
        _state.Clear();
        _hasFormerTasks = false;
        await ApplyAsync(cancellationToken);
        Containers.OnChanged();
        await Task.Run(_records.Clear, cancellationToken);
    }

    /// <summary>Applies a message from the network state stream.</summary>
    public async Task UpdateAsync(NetworkChanges message, CancellationToken cancellationToken)
    {
        if (_state.Update(message))
        {
            PublishToEngines();
            await ApplyAsync(cancellationToken);
            _hasManagerState = true;
            Containers.OnChanged();
        }
    }

    /// <summary>Stops updating the kernel. Running tasks stay connected; if there are none, all networks are removed.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_stop.IsCancellationRequested)
        {
            return;
        }

        await _stop.CancelAsync();
        await _maintenance;
        await Task.Run(_records.Maintain);
        await Containers.DisposeAsync();
        if (_engines is not null)
        {
            await _engines.DisposeAsync();
        }

        _state.StopIfUnused();
        await _worker.ApplyAsync();
        await _worker.DisposeAsync();
        _records.Dispose();
        _reconciling.Dispose();
        _stop.Dispose();
    }

    private Task ApplyAsync(CancellationToken cancellationToken) => _worker.ApplyAsync().WaitAsync(cancellationToken);

    private void PublishToEngines() => _engines?.ReadContent(_state.GetLocalContent);

    private void OnEnginesChanged()
    {
        _state.SetEngines(_engines!.GetItems());

        // No need to await: the worker logs errors and retries.
        _ = _worker.ApplyAsync();
    }

    // Periodically picks up host configuration changes and saves the network state for the next run.
    private async Task MaintainAsync()
    {
        using var timer = new PeriodicTimer(_options.RepairInterval, _time);
        try
        {
            while (await timer.WaitForNextTickAsync(_stop.Token))
            {
                _records.Maintain();
                await ApplyAsync(_stop.Token);
            }
        }
        catch (OperationCanceledException)
        {
            // Shutting down.
        }
    }
}
