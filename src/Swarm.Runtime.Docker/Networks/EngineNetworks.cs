// SPDX-License-Identifier: Apache-2.0
#nullable disable warnings // The client's models have no nullable annotations, but almost all fields can be null.
using System.Net;
using Docker.DotNet;
using Docker.DotNet.Models;
using Microsoft.Extensions.Logging;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Attachments;
using Swarm.Runtime.Docker.Engine;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Docker.Networks;

/// <summary>
/// Creates and removes cluster networks in the engine. Only modifies networks that have this node's ID or its driver, which stays the same
/// when the ID changes. Thread-safe.
/// </summary>
internal sealed class EngineNetworks(EngineAccess access, TimeProvider time, ILogger logger) : IDisposable
{
    public const string BridgeNameOption = "com.docker.network.bridge.name";

    // Until a container has joined the network, the engine lists it as this prefix plus the endpoint ID.
    private const string UnknownContainer = "ep-";

    private static readonly string[] SwarmStates = ["active", "pending", "locked"];

    // Serializes changes, so that two tasks cannot create the same network and none is removed while a task is preparing.
    private readonly SemaphoreSlim _changes = new(1);
    private readonly Dictionary<string, int> _leases = new(StringComparer.Ordinal);
    private readonly NetworkProblems _problems = new();
    private readonly UserContainers _userContainers = new(access, logger);
    private readonly MonotonicClock _clock = new(time);
    private volatile string _problem = "";

    /// <summary>A one-line explanation of why containers cannot join a network, or an empty string if all networks are healthy.</summary>
    public string Problem => _problem;

    /// <summary>Creates any missing networks. They are kept until the lease is disposed and no container uses them.</summary>
    /// <param name="networks">The networks. If there are none, the engine is not called.</param>
    /// <param name="nodeId">The node that owns the networks.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="TaskControllerException">Fatal: this engine cannot join cluster networks. The message explains why.</exception>
    public async Task<EngineNetworkLease> AcquireAsync(
        IReadOnlyList<ContainerNetwork> networks,
        string nodeId,
        CancellationToken cancellationToken
    )
    {
        var lease = new EngineNetworkLease(this);
        if (networks.Count == 0)
        {
            return lease;
        }

        await _changes.WaitAsync(cancellationToken);
        try
        {
            List<NetworkResponse> existing = await ListAsync(cancellationToken);
            foreach (ContainerNetwork network in networks)
            {
                string name = await EnsureOrReportAsync(network, nodeId, existing, cancellationToken);
                lock (_leases)
                {
                    _leases[name] = _leases.GetValueOrDefault(name) + 1;
                }

                lease.Add(network with { Name = name });
            }

            return lease;
        }
        catch
        {
            lease.Dispose();
            throw;
        }
        finally
        {
            _changes.Release();
        }
    }

    /// <summary>Retries failed network creations.</summary>
    public async Task RetryAsync(string nodeId, CancellationToken cancellationToken)
    {
        IReadOnlyList<ContainerNetwork> due = [];
        Change(problems => due = problems.GetDue(_clock.Now));
        foreach (ContainerNetwork network in due)
        {
            try
            {
                (await AcquireAsync([network], nodeId, cancellationToken)).Dispose();
            }
            catch (TaskControllerException)
            {
                // Still failing. AcquireAsync has already recorded the problem.
            }
        }
    }

    /// <summary>Reconnects or starts user containers that were left disconnected or stopped because the node was not ready.</summary>
    public async Task ResumeUserContainersAsync(
        string nodeId,
        string driver,
        IReadOnlyDictionary<string, string> attachable,
        CancellationToken cancellationToken
    )
    {
        // A cluster network can map to two engine networks, and user containers can be on either.
        string[] names =
        [
            .. (await ListAsync(cancellationToken))
                .Where(n => EngineNetworkPlanner.IsAttachable(n, nodeId, attachable))
                .Select(static n => n.Name)
                .Distinct(StringComparer.Ordinal),
        ];
        foreach (string name in names)
        {
            await _userContainers.ReconnectAsync(name, cancellationToken);
        }

        await _userContainers.StartAsync(driver, names, cancellationToken);
    }

    /// <summary>Reconnects a container that has lost its network interface.</summary>
    public Task RepairAsync(NetworkResponse network, string container, Func<bool> isDisconnected, CancellationToken cancellationToken) =>
        _userContainers.RepairAsync(network, container, isDisconnected, cancellationToken);

    /// <inheritdoc cref="UserContainers.ReadNamesAsync"/>
    public Task<AttachedContainer> ReadNamesAsync(AttachedContainer container, string network, CancellationToken cancellationToken) =>
        _userContainers.ReadNamesAsync(container, network, cancellationToken);

    /// <summary>Removes this node's unused networks.</summary>
    /// <param name="nodeId">The node that owns the networks.</param>
    /// <param name="driver">The node's network driver.</param>
    /// <param name="attachable">The attachable networks. See <see cref="EngineNetworkPlanner.IsKept"/>.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>This node's remaining networks.</returns>
    public async Task<IReadOnlyList<NetworkResponse>> RemoveUnusedAsync(
        string nodeId,
        string driver,
        IReadOnlyDictionary<string, string> attachable,
        CancellationToken cancellationToken
    )
    {
        await _changes.WaitAsync(cancellationToken);
        try
        {
            List<NetworkResponse> remaining = [];
            List<NetworkResponse> allNetworks = await ListAsync(cancellationToken);
            IEnumerable<NetworkResponse> ownNetworks = allNetworks.Where(n =>
                EngineNetworkPlanner.IsOwnedBy(n, nodeId) || (n.Driver == driver && driver.Length > 0)
            );
            foreach (NetworkResponse network in ownNetworks)
            {
                // Disconnect user containers from networks that are no longer attachable, for example because the node left the cluster.
                if (!EngineNetworkPlanner.IsAttachable(network, nodeId, attachable) && network.Driver == driver)
                {
                    await _userContainers.DisconnectAsync(network, onlyOfUsers: true, cancellationToken);
                }

                if (EngineNetworkPlanner.IsKept(network, nodeId, attachable) || !await TryRemoveAsync(network, cancellationToken))
                {
                    remaining.Add(network);
                }
            }

            return remaining;
        }
        finally
        {
            _changes.Release();
        }
    }

    /// <summary>Lists a network's endpoints and their containers.</summary>
    /// <returns>The endpoint ID, container ID and container name. The container ID is empty until the container has joined.</returns>
    public async Task<IReadOnlyList<(string Endpoint, string Container, string Name)>> GetEndpointsAsync(
        string networkId,
        CancellationToken cancellationToken
    )
    {
        NetworkResponse network = await access.CallIfExistsAsync<NetworkResponse>(
            (client, token) => client.Networks.InspectNetworkAsync(networkId, token),
            cancellationToken
        );
        if (network?.Containers is not { } containers)
        {
            return [];
        }

        return
        [
            .. containers.Select(static c =>
                (c.Value.EndpointID, c.Key.StartsWith(UnknownContainer, StringComparison.Ordinal) ? "" : c.Key, c.Value.Name ?? "")
            ),
        ];
    }

    /// <summary>Gets whether an engine runs on this machine.</summary>
    public static bool IsOnThisMachine(Uri endpoint) => endpoint.Scheme == "unix" || endpoint.IsLoopback;

    public void Dispose() => _changes.Dispose();

    internal void Release(string name)
    {
        lock (_leases)
        {
            if (--_leases[name] == 0)
            {
                _leases.Remove(name);
            }
        }
    }

    public async Task<List<NetworkResponse>> ListAsync(CancellationToken cancellationToken) =>
        [
            .. await access.CallAsync<IList<NetworkResponse>>(
                static (client, token) => client.Networks.ListNetworksAsync(null, token),
                cancellationToken
            ),
        ];

    private async Task<string> EnsureOrReportAsync(
        ContainerNetwork network,
        string nodeId,
        List<NetworkResponse> existing,
        CancellationToken cancellationToken
    )
    {
        try
        {
            string name = await EnsureAsync(network, nodeId, existing, cancellationToken);
            Change(problems => problems.Remove(network.Id));
            return name;
        }
        catch (TaskControllerException e)
        {
            Change(problems => problems.Add(network, e.Message, _clock.Now));
            throw;
        }
    }

    private void Change(Action<NetworkProblems> change)
    {
        lock (_problems)
        {
            change(_problems);
            _problem = _problems.Text;
        }
    }

    private async Task<string> EnsureAsync(
        ContainerNetwork network,
        string nodeId,
        List<NetworkResponse> existing,
        CancellationToken cancellationToken
    )
    {
        HashSet<string> inUse = new(StringComparer.Ordinal);
        if (network.Definition is null && EngineNetworkPlanner.Find(network, nodeId, existing) is null)
        {
            await CheckEngineAsync(network, cancellationToken);
            await RemoveFormerAsync(network.Driver, nodeId, existing, cancellationToken);
        }

        while (true)
        {
            EngineNetworkPlan plan = EngineNetworkPlanner.Plan(network, nodeId, existing, inUse);
            if (plan.Create is not { } create)
            {
                return plan.Name;
            }

            if (plan.Replaces is { } old)
            {
                NetworkResponse outdated = existing.Find(n => n.ID == old);
                if (network.IsAttachable)
                {
                    await _userContainers.DisconnectStoppedAsync(outdated, cancellationToken);
                }

                if (!await TryRemoveAsync(outdated, cancellationToken))
                {
                    inUse.Add(old);
                    continue;
                }

                existing.Remove(outdated);
            }

            existing.Add(await CreateAsync(network, create, existing, cancellationToken));
            if (plan.Name != network.Name)
            {
                DockerLog.NetworkRenamed(logger, network.Name, plan.Name);
            }

            return plan.Name;
        }
    }

    // Removes networks created under a former node ID, whose subnets would conflict with new ones. They no longer carry traffic, so
    // disconnecting user containers is harmless.
    private async Task RemoveFormerAsync(string driver, string nodeId, List<NetworkResponse> existing, CancellationToken cancellationToken)
    {
        foreach (NetworkResponse former in existing.FindAll(e => e.Driver == driver && !EngineNetworkPlanner.IsOwnedBy(e, nodeId)))
        {
            await _userContainers.DisconnectAsync(former, onlyOfUsers: false, cancellationToken);
            if (await TryRemoveAsync(former, cancellationToken))
            {
                existing.Remove(former);
            }
        }
    }

    private async Task<NetworkResponse> CreateAsync(
        ContainerNetwork network,
        NetworksCreateParameters create,
        List<NetworkResponse> existing,
        CancellationToken cancellationToken
    )
    {
        try
        {
            NetworksCreateResponse created = await access.CallAsync<NetworksCreateResponse>(
                (client, token) => client.Networks.CreateNetworkAsync(create, token),
                cancellationToken
            );
            return new NetworkResponse
            {
                ID = created.ID,
                Name = create.Name,
                Labels = create.Labels,
            };
        }
        catch (DockerApiException e)
        {
            string reason = EngineAccess.GetMessage(e);
            string help = EngineMessages.IsPluginMissing(reason, network.Driver)
                ? ". The engine must run on this machine and look for plugins in the same directory as this node (/run/docker/plugins)."
                : "";
            if (
                EngineMessages.IsPoolOverlap(reason) && EngineNetworkPlanner.FindOverlapping(create, existing).FirstOrDefault() is { } other
            )
            {
                help =
                    $". The Docker network {other.Name} already uses {string.Join(", ", EngineNetworkPlanner.GetSubnets(other.IPAM))}. "
                    + $"Give {network.Name} a different subnet, or run 'docker network rm {other.Name}' if that network is no "
                    + "longer needed.";
            }

            throw new TaskControllerException(
                $"the Docker Engine cannot create the network {network.Name}: {reason.TrimEnd('.')}{help}",
                e
            );
        }
    }

    // The node's driver works only if the engine shares the node's network stack.
    private async Task CheckEngineAsync(ContainerNetwork network, CancellationToken cancellationToken)
    {
        if (!network.Driver.StartsWith(ContainerNetwork.DriverPrefix, StringComparison.Ordinal))
        {
            return;
        }

        if (!IsOnThisMachine(access.Endpoint))
        {
            throw new TaskControllerException(
                $"the container cannot join the network {network.Name} because the Docker Engine at {access.Endpoint} runs on another "
                    + "machine. Use an engine on the same machine as this node."
            );
        }

        SystemInfoResponse info = await access.CallAsync<SystemInfoResponse>(
            static (client, token) => client.System.GetSystemInfoAsync(token),
            cancellationToken
        );
        if (info.Swarm?.LocalNodeState is { } state && SwarmStates.Contains(state, StringComparer.Ordinal))
        {
            throw new TaskControllerException(
                $"the container cannot join the network {network.Name} because the Docker Engine is itself in swarm mode. "
                    + $"Run 'docker --host {access.Endpoint} swarm leave' on this node."
            );
        }
    }

    // Check for stopped containers too. The engine would remove their network, leaving them unable to restart.
    private async Task<bool> TryRemoveAsync(NetworkResponse network, CancellationToken cancellationToken)
    {
        lock (_leases)
        {
            if (_leases.ContainsKey(network.Name))
            {
                return false;
            }
        }

        if ((await access.ListContainersAsync(EngineAccess.Filters(("network", [network.Name])), cancellationToken)).Count > 0)
        {
            return false;
        }

        try
        {
            await access.CallAsync((client, token) => client.Networks.DeleteNetworkAsync(network.ID, token), cancellationToken);
            return true;
        }
        catch (DockerApiException e) when (e.StatusCode == HttpStatusCode.NotFound)
        {
            return true;
        }
        catch (DockerApiException e) when (e.StatusCode == HttpStatusCode.Forbidden)
        {
            // A container has just exited but is still connected.
            return false;
        }
    }
}

/// <summary>Prevents engine networks from being removed while a container is being created or started. Not thread-safe.</summary>
internal sealed class EngineNetworkLease(EngineNetworks owner) : IDisposable
{
    private readonly List<ContainerNetwork> _networks = [];

    /// <summary>The networks, with their names in the engine.</summary>
    public IReadOnlyList<ContainerNetwork> Networks => _networks;

    public void Dispose()
    {
        _networks.ForEach(network => owner.Release(network.Name));
        _networks.Clear();
    }

    internal void Add(ContainerNetwork network) => _networks.Add(network);
}

/// <summary>
/// Tracks networks that the engine failed to create. The node must retry them itself, because managers prefer other nodes while it reports
/// a problem. Deterministic. Not thread-safe.
/// </summary>
internal sealed class NetworkProblems
{
    // Problems expire in case no task needs the network anymore. If one does, its next attempt records the problem again.
    private static readonly TimeSpan MaxAge = TimeSpan.FromMinutes(10);

    private readonly SortedDictionary<string, (ContainerNetwork Network, string Reason, DateTimeOffset Since)> _failed = new(
        StringComparer.Ordinal
    );

    /// <summary>A one-line description of the first problem, or an empty string if there is none.</summary>
    public string Text => _failed.Values.Select(static f => f.Reason).FirstOrDefault("");

    /// <summary>Records a failure to create a network.</summary>
    public void Add(ContainerNetwork network, string reason, DateTimeOffset now) =>
        _failed[network.Id] = (network, reason, _failed.TryGetValue(network.Id, out var before) ? before.Since : now);

    public void Remove(string networkId) => _failed.Remove(networkId);

    /// <summary>Drops expired problems and returns the networks to retry.</summary>
    public IReadOnlyList<ContainerNetwork> GetDue(DateTimeOffset now)
    {
        foreach (string old in _failed.Where(f => now - f.Value.Since >= MaxAge).Select(static f => f.Key).ToArray())
        {
            _failed.Remove(old);
        }

        return [.. _failed.Values.Select(static f => f.Network)];
    }
}
