// SPDX-License-Identifier: Apache-2.0
#nullable disable warnings // The client's models have no nullable annotations, but almost all fields can be null.
using System.Globalization;
using System.Net;
using Docker.DotNet;
using Docker.DotNet.Models;
using Microsoft.Extensions.Logging;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Containers;
using Swarm.Runtime.Docker.Engine;
using Swarm.Runtime.Docker.Networks;

namespace Swarm.Runtime.Docker.Egress;

/// <summary>Enforces egress policies. Thread-safe.</summary>
/// <remarks>
/// Each container gets a dedicated bridge network, so all of its packets pass the host's firewall, and it has no neighbors to attack with
/// raw frames. The networks' labels are the only state. Networks and rules stay in place while the node is down.
/// </remarks>
internal sealed class EgressNetworks(
    EngineAccess access,
    EngineNetworks networks,
    Func<IEnumerable<string>> getNodeIds,
    Func<string, bool> hasController,
    TimeProvider time,
    ILogger logger
) : IAsyncDisposable
{
    private const string OwnerLabel = "swarm.owner.egress.node.id";
    private const string SlotLabel = "swarm.owner.egress.slot";
    private const string MtuOption = "com.docker.network.driver.mtu";

    // Docker forwards queries from the host, bypassing the rules, unless the container has its own DNS server. This one is unroutable.
    private const string NoDnsServer = "192.0.2.0";

    private static readonly TimeSpan RepairInterval = TimeSpan.FromSeconds(4);
    private readonly Lock _lock = new();
    private readonly SemaphoreSlim _changes = new(1);
    private readonly CancellationTokenSource _stop = new();
    private readonly EgressHost _host = new();
    private volatile ITaskDependencies? _cluster;
    private volatile IReadOnlyList<IPAddress>? _nodeAddresses;
    private volatile bool _isSupported;
    private volatile bool _hasInternetUsers = true;
    private volatile string _lastError = "";
    private Task? _repairs;

    /// <summary>Gets the name of a task's network.</summary>
    public static string GetName(ClusterTask task) => $"swarm-egress-{task.Id}";

    /// <summary>Checks whether this node can enforce policies. Changes nothing.</summary>
    public async Task<bool> IsSupportedAsync(CancellationToken stop)
    {
        _isSupported =
            _isSupported
            || (await access.ConnectAsync(stop) is { IsDesktop: false, IsPodman: false } && EgressHost.CanFilter(access.Endpoint));
        return _isSupported;
    }

    /// <summary>Keeps a task's rules up to date from now on, even if it was started before the node restarted.</summary>
    public void Track(ClusterTask task, ITaskDependencies dependencies)
    {
        if (HasPolicy(task))
        {
            _cluster = dependencies;
            lock (_lock)
            {
                _repairs ??= Task.Run(RepairAsync);
            }
        }
    }

    /// <summary>Creates a task's network if it needs one, and adds it to the container's parameters.</summary>
    /// <exception cref="TaskControllerException">The policy cannot be enforced.</exception>
    public async Task PrepareAsync(ClusterTask task, CreateContainerParameters create, CancellationToken stop)
    {
        if (EgressPolicy.GetText(task.Spec.Container) is not { } text)
        {
            return;
        }

        EgressPolicy policy = Check(task, text);
        if (text == EgressPolicy.NoneText)
        {
            create.HostConfig.NetworkMode = EgressPolicy.NoneText;
            return;
        }

        if (!await IsSupportedAsync(stop))
        {
            throw Unsupported();
        }

        List<NetworkResponse> all = await networks.ListAsync(stop);
        if (!all.Exists(n => n.Name == GetName(task)))
        {
            await CreateAsync(task, SelectLink(policy, all), all, stop);
        }

        create.HostConfig.NetworkMode = GetName(task);
        if (!policy.AllowsInternet && create.HostConfig.DNS is not { Count: > 0 })
        {
            create.HostConfig.DNS = [NoDnsServer];
        }
    }

    /// <summary>Installs a task's rules. Call this right before its container starts.</summary>
    /// <exception cref="TaskControllerException">The rules are not in place.</exception>
    public async Task EnforceAsync(ClusterTask task, ITaskDependencies dependencies, CancellationToken stop)
    {
        if (!HasPolicy(task))
        {
            return;
        }

        if (EgressPolicy.Parse(EgressPolicy.GetText(task.Spec.Container)).AllowsInternet)
        {
            _nodeAddresses = await dependencies.GetNodeAddressesAsync(stop);
        }

        List<NetworkResponse> enforced = await SyncAsync(task.NodeId, static _ => true, force: true, stop);
        NetworkResponse network = enforced.Find(n => n.Name == GetName(task))
            ?? throw new TaskControllerException($"the Docker network {GetName(task)} was removed before its container started");

        // The socket could belong to a proxy for an engine elsewhere.
        if (!EgressHost.HasInterface(ToLink(network).GetBridge(EgressLink.GetPrefix(task.NodeId))))
        {
            throw Unsupported();
        }
    }

    /// <summary>Removes a task's network and rules once its container is gone.</summary>
    public async Task RemoveAsync(ClusterTask task, CancellationToken stop)
    {
        if (HasPolicy(task) && await IsSupportedAsync(stop))
        {
            await TrySyncAsync(task.NodeId, id => id != task.Id, stop);
        }
    }

    /// <summary>Removes networks that have neither a task nor a container, and restores missing rules. Logs failures.</summary>
    public async Task SweepAsync(CancellationToken stop)
    {
        foreach (string nodeId in getNodeIds().Where(static id => EgressHost.HasInterface(EgressLink.GetPrefix(id))))
        {
            await TrySyncAsync(nodeId, hasController, stop);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await (_repairs ?? Task.CompletedTask);
    }

    private static bool HasPolicy(ClusterTask task) => EgressPolicy.GetRequiredCapability(task.Spec.Container) == NodeCapabilities.Egress;

    private static TaskControllerException Unsupported() => new(NodeCapabilities.DescribeMissing(NodeCapabilities.Egress));

    private static EgressLink ToLink(NetworkResponse network) =>
        new(int.Parse(network.Labels[SlotLabel], CultureInfo.InvariantCulture), EgressPolicy.Parse(network.Labels[EgressPolicy.Label]));

    // A SwarmKit leader accepts any combination of settings.
    private static EgressPolicy Check(ClusterTask task, string text)
    {
        try
        {
            EgressPolicy.Validate(task.Spec, task.Networks.Count > 0 || task.Endpoint is { Ports.Count: > 0 });
            return EgressPolicy.Parse(text);
        }
        catch (SwarmException e)
        {
            throw new TaskControllerException(e.Message, e);
        }
    }

    // A random start makes collisions between concurrent tasks, and with other nodes on this engine, rare.
    private static EgressLink SelectLink(EgressPolicy policy, List<NetworkResponse> all)
    {
        IPNetwork[] taken = [.. all.SelectMany(static n => EngineNetworkPlanner.GetSubnets(n.IPAM))];
        return Enumerable
            .Range(Random.Shared.Next(EgressLink.Slots), EgressLink.Slots)
            .Select(slot => new EgressLink(slot % EgressLink.Slots, policy))
            .FirstOrDefault(link => !taken.Any(subnet => IpRanges.Overlap(subnet, link.GetSubnet(isIPv6: false))))
            ?? throw new TaskControllerException(
                "egress policies require a free subnet in 198.19.0.0/17: remove Docker networks that use it"
            );
    }

    private async Task CreateAsync(ClusterTask task, EgressLink link, List<NetworkResponse> all, CancellationToken stop)
    {
        bool[] families = EgressHost.ForwardsIPv6 ? [false, true] : [false];
        var create = new NetworksCreateParameters
        {
            Name = GetName(task),
            Driver = NetworkObjects.Bridge,
            EnableIPv6 = families.Length > 1,
            Options = new Dictionary<string, string>(StringComparer.Ordinal)
            {
                [EngineNetworks.BridgeNameOption] = link.GetBridge(EgressLink.GetPrefix(task.NodeId)),
            },
            IPAM = new IPAM
            {
                Driver = SwarmDefaults.IpamDriver,
                Config =
                [
                    .. families.Select(v6 => new IPAMConfig { Subnet = $"{link.GetSubnet(v6)}", Gateway = $"{link.GetGateway(v6)}" }),
                ],
            },
            Labels = new Dictionary<string, string>(StringComparer.Ordinal)
            {
                [OwnerLabel] = task.NodeId,
                [ContainerLabels.TaskId] = task.Id,
                [SlotLabel] = link.Slot.ToString(CultureInfo.InvariantCulture),
                [EgressPolicy.Label] = EgressPolicy.GetText(task.Spec.Container),
            },
        };
        if (all.Find(static n => n.Name == NetworkObjects.Bridge)?.Options is { } options && options.TryGetValue(MtuOption, out string mtu))
        {
            create.Options[MtuOption] = mtu;
        }

        try
        {
            await access.CallAsync<NetworksCreateResponse>((client, token) => client.Networks.CreateNetworkAsync(create, token), stop);
        }
        catch (DockerApiException e)
            when (e.StatusCode == HttpStatusCode.Conflict || EngineMessages.IsPoolOverlap(EngineAccess.GetMessage(e)))
        {
            throw new TaskControllerException(TaskControllerErrorKind.Temporary, EngineAccess.GetMessage(e), e);
        }
    }

    // Returns the networks whose rules are now installed.
    private async Task<List<NetworkResponse>> SyncAsync(string nodeId, Func<string, bool> isNeeded, bool force, CancellationToken stop)
    {
        await _changes.WaitAsync(stop);
        try
        {
            List<NetworkResponse> all = await networks.ListAsync(stop);
            List<NetworkResponse> own = all.FindAll(n => EngineNetworkPlanner.LabelOf(n, OwnerLabel) == nodeId);
            List<NetworkResponse> unused = [];
            foreach (NetworkResponse network in own.FindAll(n => !isNeeded(n.Labels[ContainerLabels.TaskId])))
            {
                if ((await access.ListContainersAsync(EngineAccess.Filters(("network", [network.Name])), stop)).Count == 0)
                {
                    own.Remove(network);
                    unused.Add(network);
                }
            }

            EgressLink[] links = [.. own.Select(ToLink).OrderBy(static link => link.Slot)];
            _hasInternetUsers = links.Any(static link => link.Policy.AllowsInternet);

            // Rules go first, because a sweep after a crash only finds what still has a network.
            var rules = new EgressRules(EgressLink.GetPrefix(nodeId), links, GetBlocked(all), EgressHost.GetResolvers());
            if (await _host.ApplyAsync(rules, force) && own.Count > 0)
            {
                await ReportExposedAsync(own, stop);
            }

            foreach (NetworkResponse network in unused)
            {
                await access.CallAsync((client, token) => client.Networks.DeleteNetworkAsync(network.ID, token), stop);
            }

            return own;
        }
        finally
        {
            _changes.Release();
        }
    }

    // Rules are also missing after a reboot and before the first task starts, but then no container is running.
    private async Task ReportExposedAsync(List<NetworkResponse> own, CancellationToken stop)
    {
        string[] names = [.. own.Select(static n => n.Name)];
        var running = await access.ListContainersAsync(EngineAccess.Filters(("network", names), ("status", ["running"])), stop);
        if (running.Count > 0)
        {
            DockerLog.EgressRulesRestored(logger, running.Count);
        }
    }

    private IPNetwork[]? GetBlocked(List<NetworkResponse> all) =>
        _nodeAddresses
            ?.Select(static address => new IPNetwork(address, address.GetAddressBytes().Length * 8))
            .Concat(all.OrderBy(static n => n.ID, StringComparer.Ordinal).SelectMany(static n => EngineNetworkPlanner.GetSubnets(n.IPAM)))
            .Where(static range => !IpRanges.NonPublic.Any(excluded => IpRanges.Contains(excluded, range)))
            .ToArray();

    private async Task TrySyncAsync(string nodeId, Func<string, bool> isNeeded, CancellationToken stop)
    {
        try
        {
            await SyncAsync(nodeId, isNeeded, force: false, stop);
            _lastError = "";
        }
        catch (Exception e) when (!stop.IsCancellationRequested)
        {
            Report(e);
        }
    }

    private void Report(Exception error)
    {
        if (error.Message != _lastError)
        {
            _lastError = error.Message;
            DockerLog.NetworksNotUpdated(logger, error.Message.TrimEnd('.'));
        }
    }

    private async Task RepairAsync()
    {
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                await Task.Delay(RepairInterval, time, _stop.Token);
                await RefreshNodeAddressesAsync();
                await SweepAsync(_stop.Token);
            }
            catch (OperationCanceledException) when (_stop.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e)
            {
                Report(e);
            }
        }
    }

    private async Task RefreshNodeAddressesAsync()
    {
        try
        {
            if (_hasInternetUsers)
            {
                _nodeAddresses = await _cluster.GetNodeAddressesAsync(_stop.Token);
            }
        }
        catch (TaskControllerException)
        {
            // The last list stays in effect. The agent already reports an unreachable manager.
        }
    }
}
