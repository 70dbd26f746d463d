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

/// <summary>The networks of a node whose machine supports them. Connects the state, the kernel and the files of the node. Thread-safe.</summary>
internal sealed class MachineNetworks : IAsyncDisposable
{
    private readonly NodeNetworksOptions _options;
    private readonly TimeProvider _time;
    private readonly HostNetworking _networking;
    private readonly NodeState _state;
    private readonly NodeRecords _records;
    private readonly KernelWorker _worker;
    private readonly ForeignEndpoints? _engines;
    private readonly SemaphoreSlim _reconciling = new(1);
    private readonly CancellationTokenSource _stop = new();
    private volatile string[] _gossipFailures = [];
    private Task _maintenance = Task.CompletedTask;

    /// <summary>Creates the networks. Does not change the kernel.</summary>
    /// <param name="options">The options of the node.</param>
    /// <param name="support">Changes the kernel. This object disposes <see cref="HostSupport.Networking"/>.</param>
    /// <param name="follower">Reports to the managers which tasks stop.</param>
    /// <param name="loggers">Creates the loggers of the parts for containers.</param>
    /// <param name="logger">Receives changes and errors.</param>
    public MachineNetworks(
        NodeNetworksOptions options,
        HostSupport support,
        NetworkFollower follower,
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
            ClearFormer = support.Former!.Clear,
        };
        Traffic = new BalancerTraffic(_state, _worker, _networking, time);
        DockerPlugin? plugin = options.HasDockerPlugin ? new(options, loggers.CreateLogger<DockerPlugin>(), TimeProvider.System) : null;
        Containers = new ContainerHost(options, _state, _worker, _records.GetLinks, plugin, logger);
        var mailboxes = new ThreadPoolMailboxFactory(time);
        mailboxes.UnhandledException += (_, e) =>
        {
            NetworksLog.GossipFailed(logger, e.Exception);
            _gossipFailures = [$"unexpected error in the gossip with Docker Engines: {e.Exception.Message}"];
        };
        _engines = ForeignEndpoints.Create(options.DockerGossip, options.StateDirectory, OnEnginesChanged, mailboxes, loggers);
        Tasks = new TaskConnections(options, _state, namespaces, _records, _worker, Containers, time, logger)
        {
            OnStopping = () =>
            {
                InformEngines();

                // The managers do not know yet that an unhealthy container stops.
                _ = follower.ReportStoppingTasksAsync();
            },
        };
    }

    /// <summary>Connects single tasks.</summary>
    public TaskConnections Tasks { get; }

    /// <summary>Counts the clients of services that scale.</summary>
    public BalancerTraffic Traffic { get; }

    /// <summary>Tells users which published ports do not work.</summary>
    public UnpublishedPortLabels Ports { get; } = new();

    /// <summary>The ids of the tasks that this node stops now.</summary>
    public IReadOnlyCollection<string> StoppingTasks => _state.StoppingTasks;

    /// <summary>Connects containers.</summary>
    public ContainerHost Containers { get; }

    /// <inheritdoc cref="HostNetworking.CannotEncrypt"/>
    public bool CannotEncrypt => _networking.CannotEncrypt;

    /// <summary>Gets what does not work now, one line for each error.</summary>
    public IReadOnlyList<string> GetFailures() => [.. _worker.Failures, .. _state.Problems, .. _gossipFailures];

    /// <summary>Adds the drivers, the published ports that do not work, and the address of the node to a description.</summary>
    public void Describe(EngineDescription engine)
    {
        engine.Plugins.Add(NetworkDrivers.Describe(NetworkObjects.Overlay));
        engine.Labels[ClientAddresses.Label] = _networking.ClientAddressProblem is { Length: > 0 } problem ? problem : ClientAddresses.Kept;
        engine.Labels.Add(UnpublishedPortLabels.Create(_networking.UnpublishedPorts));

        // The ports have labels of their own.
        string? failure = _worker.FirstNetworkFailure ?? _state.Problems.Concat(_gossipFailures).FirstOrDefault();
        if (failure is not null)
        {
            engine.Labels[NetworkDrivers.ProblemLabel] = $"the networks of the node do not work completely: {failure.TrimEnd('.')}";
        }

        if (_engines is not null)
        {
            engine.Labels[DockerWorkers.GossipLabel] = "true";
        }

        // A node that becomes a manager connects to itself, and the managers then see only a loopback address. So the node reports the last
        // address that worked, as long as the machine has it.
        if (_state.Address is { } address && !IPAddress.IsLoopback(address) && _records.HasAddress(address))
        {
            engine.Labels[DataPath.AddressLabel] = address.ToString();
        }
    }

    /// <summary>Applies the settings of the cluster for this node.</summary>
    public async Task ConfigureAsync(Node node, CancellationToken cancellationToken)
    {
        await Task.Run(() => _records.Configure(node), cancellationToken);
        InformEngines();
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

    /// <summary>Forgets the manager of a session that has ended.</summary>
    public void RemoveManager(CallInvoker manager)
    {
        Containers.Manager.Remove(manager);

        // A task that stops does not wait for a manager that is gone.
        _state.CheckConditions();
    }

    /// <summary>Continues with the tasks of an earlier run. Removes the connections of tasks that the node no longer has.</summary>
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
                // Only the first call adds the restored tasks to the state. Later calls only remove unknown tasks. Each other task is
                // already in the state, or is ending right now and must not be added again.
                _state.Start(tasks, await Containers.StartAsync(cancellationToken));
                _maintenance = Task.Run(MaintainAsync, CancellationToken.None);
            }
        }
        finally
        {
            _reconciling.Release();
        }

        InformEngines();
        await ApplyAsync(cancellationToken);
    }

    /// <summary>Removes all networks from the machine, because the node has left its cluster.</summary>
    public async Task ClearAsync(CancellationToken cancellationToken)
    {
        _engines?.Clear();
        _state.Clear();
        await ApplyAsync(cancellationToken);
        Containers.OnChanged();
        await Task.Run(_records.Clear, cancellationToken);
    }

    /// <summary>Applies a message of the stream with the content of the networks.</summary>
    public async Task UpdateAsync(NetworkChanges message, CancellationToken cancellationToken)
    {
        if (_state.Update(message))
        {
            InformEngines();
            await ApplyAsync(cancellationToken);
            Containers.OnChanged();
        }
    }

    /// <summary>Stops to change the kernel. Tasks that still run keep their connections. Without such tasks, all networks are removed.</summary>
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

    private void InformEngines() => _engines?.ReadContent(_state.GetLocalContent);

    private void OnEnginesChanged()
    {
        _state.SetEngines(_engines!.GetItems());

        // The worker logs errors and tries again.
        _ = _worker.ApplyAsync();
    }

    // Follows changes of the machine, and saves the content of the networks for the next start.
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
            // The program stops.
        }
    }
}
