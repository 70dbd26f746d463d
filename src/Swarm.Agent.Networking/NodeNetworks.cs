// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Agent.Internal;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Networking.Dns;
using Swarm.Networking.Overlays;
using Swarm.Runtime;
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Networking;

/// <summary>
/// Connects the tasks of a node to the networks of the cluster: names, virtual addresses and published ports. Thread-safe.
/// </summary>
/// <remarks>
/// <para>The machine is the network namespace of the thread that creates the object. The program needs root. If the machine does not support
/// networks, all other tasks still run. The node then does not report the driver <c>overlay</c>, so it gets no tasks that need it.</para>
/// <para>Tasks keep their connections when the program stops. The next object with the same options continues with them.</para>
/// </remarks>
internal sealed class NodeNetworks : INodeNetworks, ITrafficSource, IAsyncDisposable
{
    private readonly ILogger _logger;
    private readonly HostSupport _support;
    private readonly NetworkFollower _follower;

    // Null if the machine does not support networks.
    private readonly MachineNetworks? _machine;

    /// <summary>Creates the networks of a node. Does not change the kernel.</summary>
    /// <param name="loggers">Creates the loggers. Default: no logs.</param>
    /// <param name="time">The clock. Default: the system clock.</param>
    /// <exception cref="ArgumentException">An option is missing or out of range.</exception>
    public NodeNetworks(NodeNetworksOptions options, ILoggerFactory? loggers = null, TimeProvider? time = null)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        ILoggerFactory factory = loggers ?? NullLoggerFactory.Instance;
        TimeProvider clock = time ?? TimeProvider.System;
        _logger = factory.CreateLogger<NodeNetworks>();
        _follower = new NetworkFollower(clock, RetryDelay, _logger) { GetStoppingTasks = () => _machine?.StoppingTasks ?? [] };
        _support = HostSupport.Find(
            new HostNetworkingOptions
            {
                Dns = new DnsServerOptions { Random = RandomNumberGenerator.Fill, Time = clock },
                RepairInterval = options.RepairInterval,
                Time = clock,
            },
            options.Owner,
            options.ParseUplinks()
        );
        if (_support.Networking is not null)
        {
            NetworksLog.Ready(_logger, _support.Networking.Balancer.ToString());
            _machine = new MachineNetworks(options, _support, _follower, factory, clock, _logger);
        }
    }

    private static TimeSpan RetryDelay => TimeSpan.FromSeconds(1);

    /// <summary>The reason why this machine cannot connect tasks to networks, in one line. Empty if it can.</summary>
    public string Problem => _support.Problem;

    /// <summary>Gets what does not work now in the networks of this node, for example a published port that another program uses.</summary>
    /// <returns>One line for each error: what happened, then what to do. Empty if everything works.</returns>
    public IReadOnlyList<string> GetFailures() => _machine?.GetFailures() ?? [_support.Problem];

    /// <summary>Runs a check of the kind <see cref="NetworkCheckKind.Node"/>.</summary>
    internal NetworkCheckResult CheckNode(NetworkCheck check)
    {
        string value = _machine is { CannotEncrypt: true } ? NetworkCheckResult.CannotEncrypt : "";
        return new NetworkCheckResult(check, value, string.Join(' ', GetFailures()));
    }

    public IAttachableNetworks? Attachable => _machine?.Containers.Attachable;

    public Task<NodeDescription> DescribeAsync(CancellationToken cancellationToken = default)
    {
        var engine = new EngineDescription
        {
            Plugins = { NetworkDrivers.Describe(NetworkObjects.Bridge), NetworkDrivers.Describe(NetworkObjects.Host) },
        };
        if (_machine is not null)
        {
            _machine.Describe(engine);
        }
        else
        {
            // Users see it when a task needs this node.
            engine.Labels[NetworkDrivers.ProblemLabel] = _support.Problem;
        }

        return Task.FromResult(new NodeDescription { Engine = engine });
    }

    public void WatchDescription(Action onChanged) => _machine?.Ports.Watch(onChanged);

    public void WatchClients(Action onClientWaiting) => _machine?.Traffic.WatchClients(onClientWaiting);

    public async Task<IReadOnlyDictionary<string, ServiceTraffic>> MeasureTrafficAsync(
        IReadOnlyList<ScaledService> services,
        CancellationToken cancellationToken
    ) => _machine is null ? [] : await _machine.Traffic.MeasureAsync(services, cancellationToken);

    public Task ConfigureAsync(Node node, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(node);
        return _machine?.ConfigureAsync(node, cancellationToken) ?? Task.CompletedTask;
    }

    public Task SetKeysAsync(IReadOnlyList<EncryptionKey> keys, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(keys);
        return _machine?.SetKeysAsync(keys, cancellationToken) ?? Task.CompletedTask;
    }

    public Task SetManagersAsync(IReadOnlyList<string> addresses, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(addresses);
        _machine?.SetManagers(addresses);
        return Task.CompletedTask;
    }

    public Task ReconcileAsync(IReadOnlyCollection<string>? knownTaskIds, CancellationToken cancellationToken = default)
    {
        if (_machine is not null)
        {
            return _machine.ReconcileAsync(knownTaskIds, cancellationToken);
        }

        // The constructor does not log this, because a program that cannot start must print only its error.
        NetworksLog.Unavailable(_logger, _support.Problem);
        return Task.CompletedTask;
    }

    public Task ClearAsync(CancellationToken cancellationToken = default) => _machine?.ClearAsync(cancellationToken) ?? Task.CompletedTask;

    public async Task FollowAsync(CallInvoker manager, string sessionId, CancellationToken closed)
    {
        ArgumentNullException.ThrowIfNull(manager);
        _machine?.Containers.Manager.Set(manager);
        try
        {
            await _follower.RunAsync(manager, sessionId, UpdateAsync, closed);
        }
        finally
        {
            _machine?.RemoveManager(manager);
        }
    }

    public async Task<TaskNamespace?> CreateNamespaceAsync(ClusterTask task, CancellationToken cancellationToken = default) =>
        HasNetworks(task) ? await GetMachine(task).Tasks.CreateNamespaceAsync(task, cancellationToken) : null;

    public async Task<IReadOnlyList<ContainerNetwork>> GetContainerNetworksAsync(
        ClusterTask task,
        CancellationToken cancellationToken = default
    ) => HasNetworks(task) ? await GetMachine(task).Containers.GetNetworksAsync(task, cancellationToken) : [];

    public Task DrainAsync(ClusterTask task, CancellationToken cancellationToken = default) =>
        HasNetworks(task) && _machine is not null ? _machine.Tasks.DrainAsync(task.Id, cancellationToken) : Task.CompletedTask;

    public Task ReleaseAsync(string taskId, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(taskId);
        return _machine?.Tasks.ReleaseAsync(taskId, cancellationToken) ?? Task.CompletedTask;
    }

    /// <summary>
    /// Stops to change the kernel, and releases published ports and DNS servers. Tasks that still run keep their connections. Without such
    /// tasks, all networks are removed from the machine.
    /// </summary>
    /// <returns>A task that completes when everything is released.</returns>
    public async ValueTask DisposeAsync()
    {
        if (_machine is not null)
        {
            await _machine.DisposeAsync();
        }

        _support.Dispose();
    }

    private static bool HasNetworks(ClusterTask task)
    {
        ArgumentNullException.ThrowIfNull(task);
        return LocalTask.Create(task, "") is not null;
    }

    private MachineNetworks GetMachine(ClusterTask task)
    {
        if (_machine is null)
        {
            string? name = task.Networks.FirstOrDefault(static n => n.Addresses.Count > 0)?.Network?.Spec?.Annotations?.Name;
            throw new TaskControllerException($"this node cannot connect tasks to the network {name}: {_support.Problem}");
        }

        return _machine;
    }

    // A node that cannot connect tasks also acknowledges the changes. Otherwise the managers would wait for it when a task stops.
    private Task UpdateAsync(NetworkChanges message, CancellationToken cancellationToken) =>
        _machine?.UpdateAsync(message, cancellationToken) ?? Task.CompletedTask;
}
