// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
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
using Swarm.Networking.Internal;
using Swarm.Networking.Overlays;
using Swarm.Runtime;
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Networking;

/// <summary>Connects a node's tasks to cluster networks, providing DNS, virtual IPs and published ports. Thread-safe.</summary>
/// <remarks>
/// <para>Requires root, and treats the creating thread's network namespace as the host. On an unsupported host, the node does not advertise
/// the <c>overlay</c> driver and runs only tasks that don't need it.</para>
/// <para>Tasks stay connected when the process exits, and the next instance with the same options adopts them.</para>
/// </remarks>
internal sealed class NodeNetworks : INodeNetworks, ITrafficSource, IAsyncDisposable
{
    private readonly ILogger _logger;
    private readonly HostSupport _support;
    private readonly NetworkStateWatcher _watcher;

    // Null if the host does not support cluster networking.
    private readonly MachineNetworks? _machine;

    /// <summary>Initializes a new instance without modifying the kernel.</summary>
    /// <param name="loggers">The logger factory, or null to disable logging.</param>
    /// <param name="time">The time provider, or null to use the system clock.</param>
    /// <exception cref="ArgumentException">An option is missing or out of range.</exception>
    public NodeNetworks(NodeNetworksOptions options, ILoggerFactory? loggers = null, TimeProvider? time = null)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        ILoggerFactory factory = loggers ?? NullLoggerFactory.Instance;
        TimeProvider clock = time ?? TimeProvider.System;
        _logger = factory.CreateLogger<NodeNetworks>();
        _watcher = new NetworkStateWatcher(clock, RetryDelay, _logger) { GetStoppingTasks = () => _machine?.StoppingTasks ?? [] };
        _support = HostSupport.Find(
            new HostNetworkingOptions
            {
                Dns = new DnsServerOptions { Random = RandomNumberGenerator.Fill, Time = clock },
                DnsStandby = CreateDnsStandby(options.StateDirectory, _logger),
                RepairInterval = options.RepairInterval,
                Time = clock,
            },
            options.Owner,
            options.ParseUplinks()
        );
        if (_support.Networking is not null)
        {
            NetworksLog.Ready(_logger, _support.Networking.Balancer.ToString());
            _machine = new MachineNetworks(options, _support, _watcher, factory, clock, _logger);
        }
    }

    private static TimeSpan RetryDelay => TimeSpan.FromSeconds(1);

    /// <summary>A one-line explanation of why this host cannot connect tasks to networks, or empty if it can.</summary>
    public string Problem => _support.Problem;

    /// <summary>Gets the node's current networking failures, such as a published port that is already in use.</summary>
    /// <returns>One line per failure, describing the problem and its fix, or an empty list if there are none.</returns>
    public IReadOnlyList<string> GetFailures() => _machine?.GetFailures() ?? [_support.Problem];

    /// <summary>Runs a <see cref="NetworkCheckKind.Node"/> check.</summary>
    internal NetworkCheckResult CheckNode(NetworkCheck check)
    {
        string value = _machine is { CannotEncrypt: true } ? NetworkCheckResult.CannotEncrypt : "";
        return new NetworkCheckResult(check, value, string.Join(' ', GetFailures()));
    }

    public bool IsRestoring => _machine?.IsRestoring == true;

    public IAttachableNetworks? Attachable => _machine?.Containers.Attachable;

    public Task<NodeDescription> DescribeAsync(CancellationToken cancellationToken = default)
    {
        var engine = new EngineDescription
        {
            Plugins = { NetworkObjects.DescribeDriver(NetworkObjects.Bridge), NetworkObjects.DescribeDriver(NetworkObjects.Host) },
        };
        if (_machine is not null)
        {
            _machine.Describe(engine);
        }
        else
        {
            // Shown to users when a task needs this node's networking.
            engine.Labels[NodeProblems.NetworkLabel] = _support.Problem;
        }

        return Task.FromResult(new NodeDescription { Engine = engine });
    }

    public IReadOnlyList<(string NodeId, string Address)> GetPeers(string networkId) => _machine?.GetPeers(networkId) ?? [];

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

        // Logged here rather than in the constructor, so that a failed startup prints only its error.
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
            await _watcher.RunAsync(manager, sessionId, UpdateAsync, closed);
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
    /// Stops updating the kernel and releases published ports. A standby takes over DNS, and running tasks stay connected; if there are
    /// none, all networks are removed from the host.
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

    private static DnsStandby? CreateDnsStandby(string directory, ILogger logger)
    {
        // In a container, it would be killed along with this process.
        if (Environment.ProcessId == 1 || Environment.GetEnvironmentVariable("DOTNET_RUNNING_IN_CONTAINER") == "true")
        {
            return null;
        }

        string guest = $"swarm-guest-{RuntimeInformation.OSArchitecture.ToString().ToLowerInvariant()}";
        return new DnsStandby(
            directory,
            () => typeof(NodeNetworks).Assembly.GetManifestResourceStream(guest),
            reason => NetworksLog.NoDnsStandby(logger, reason)
        );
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
            throw new TaskControllerException($"this node cannot connect tasks to network {name}: {_support.Problem}");
        }

        return _machine;
    }

    // Acknowledge changes even on an unsupported host, or the managers would wait for this node when draining a task.
    private Task UpdateAsync(NetworkChanges message, CancellationToken cancellationToken) =>
        _machine?.UpdateAsync(message, cancellationToken) ?? Task.CompletedTask;
}
