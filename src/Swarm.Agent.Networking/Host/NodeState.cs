// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Networking.Ipsec;
using Swarm.Networking.Overlays;

namespace Swarm.Agent.Networking;

/// <summary>
/// Holds the inputs to the node's desired network state. Use <see cref="WaitAsync"/> to wait for changes. Performs no I/O and is
/// thread-safe.
/// </summary>
internal sealed class NodeState(NodeNetworksOptions options, TimeProvider time)
{
    private readonly Lock _gate = new();
    private readonly NetworkContent _content = new();
    private readonly DesiredNetworks _desired = new();
    private readonly SortedDictionary<string, LocalTask> _tasks = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, ContainerEndpoint> _containers = new(StringComparer.Ordinal);
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private NodeSettings _settings = new("", options.Owner, IPAddress.None, options.ParseUplinks());
    private bool _hasKeys;

    // Whether any of this node's networks may exist in the kernel.
    private bool _hasKernelState;

    // The desired state after the node has stopped or left its cluster.
    private HostNetworks? _empty;

    /// <summary>Whether the previous run's tasks and containers have been restored. The kernel must not be modified until then.</summary>
    public bool IsStarted { get; private set; }

    /// <summary>The node's data path address, or null if it is not known yet.</summary>
    public IPAddress? Address => Read(() => _settings.Address.Equals(IPAddress.None) ? null : _settings.Address);

    /// <summary>The known networks, ordered by ID.</summary>
    public IReadOnlyList<NodeNetwork> Networks => Read<IReadOnlyList<NodeNetwork>>(() => [.. _content.Networks]);

    /// <summary>The local tasks that have addresses, ordered by ID.</summary>
    public IReadOnlyList<NetworkTask> OwnTasks =>
        Read<IReadOnlyList<NetworkTask>>(() => [.. _content.Tasks.Where(t => t.NodeId == _settings.NodeId)]);

    /// <summary>The IDs of the tasks that this node is stopping.</summary>
    public IReadOnlyCollection<string> StoppingTasks => Read<IReadOnlyCollection<string>>(() => _settings.StoppingTasks);

    /// <summary>Whether any Docker Engines have endpoints on this node's networks.</summary>
    public bool HasEngines => Read(() => _content.GetEngines().Any());

    /// <summary>Whether the node currently has any networks.</summary>
    public bool HasNetworks => Read(() => _desired.HasNetworks);

    /// <summary>The parts of the desired state that could not be applied, with the reasons.</summary>
    public IReadOnlyList<string> Problems => Read(() => _desired.Problems);

    /// <inheritdoc cref="DesiredNetworks.FindProblem(string)"/>
    public string? FindProblem(string networkId) => Read(() => _desired.FindProblem(networkId));

    /// <summary>Whether the kernel may hold networks from a previous run that the node lacks the information to update.</summary>
    public bool IsKernelUnknown => Read(() => _hasKernelState && _empty is null && !CanApply);

    // Without keys, encrypted networks would lose their tunnels. After a restart, the keys arrive with the first session.
    private bool CanApply =>
        IsStarted
        && IsKnown
        && (_hasKeys || !_content.Networks.Any(static n => n.Network.GetOption(NetworkObjects.EncryptedOption) is not null));

    private bool IsKnown => _content.IsKnown && _settings.NodeId.Length > 0 && !_settings.Address.Equals(IPAddress.None);

    /// <summary>Creates the desired state.</summary>
    /// <returns>
    /// The desired state, which is the same instance if nothing changed, or null to leave the kernel untouched because information is
    /// missing or no network has been needed yet.
    /// </returns>
    public HostNetworks? CreateDesired()
    {
        lock (_gate)
        {
            if (_empty is not null)
            {
                return _hasKernelState ? _empty : null;
            }

            HostNetworks? desired = CanApply ? _desired.Create(_content, _settings, _tasks.Values, _containers.Values) : null;
            _hasKernelState |= desired is { Networks.Count: > 0 };
            return _hasKernelState ? desired : null;
        }
    }

    /// <summary>Adds the tasks and containers restored from the previous run and marks the state as started.</summary>
    public void Start(IEnumerable<LocalTask> tasks, IEnumerable<ContainerEndpoint> containers)
    {
        lock (_gate)
        {
            CheckConditions();
            foreach (LocalTask task in tasks)
            {
                _tasks[task.Id] = task;
            }

            foreach (ContainerEndpoint container in containers)
            {
                _containers[container.Id] = container;
            }

            IsStarted = true;
        }
    }

    /// <summary>Applies the settings saved by the previous run, whose networks may still exist.</summary>
    public void Restore(Node node)
    {
        lock (_gate)
        {
            Configure(node);
            _hasKernelState = true;
        }
    }

    /// <summary>Loads the previous run's network state, which is used until a manager sends the current state.</summary>
    public void Load(NetworkChanges content)
    {
        lock (_gate)
        {
            CheckConditions();
            var managers = new NetworkChanges { Number = 1, IsComplete = true };
            managers.Changes.AddRange(content.Changes.Where(static c => !DockerTables.IsEngine(c)));
            _content.Update(managers);
            _content.SetEngines(options.HasDockerGossip ? content.Changes.Where(DockerTables.IsEngine) : []);
        }
    }

    /// <summary>Applies a message from the network state stream.</summary>
    /// <returns>True if the state changed.</returns>
    public bool Update(NetworkChanges message)
    {
        lock (_gate)
        {
            CheckConditions();

            // Keys arrive at the start of a session, so if we have none by now, the cluster has none.
            bool hasChanged = _content.Update(message);
            _hasKeys |= hasChanged;
            return hasChanged;
        }
    }

    /// <summary>Sets the Docker Engines and containers discovered through gossip.</summary>
    public void SetEngines(IReadOnlyList<NetworkChange> items)
    {
        lock (_gate)
        {
            _content.SetEngines(items);
        }
    }

    /// <summary>Gets the nodes that have a load balancer on a network.</summary>
    public IReadOnlyList<(string NodeId, string Address)> GetPeers(string networkId) =>
        Read<IReadOnlyList<(string, string)>>(() =>
            [.. _content.AllHosts.Where(h => h.Balancers.Any(b => b.NetworkId == networkId)).Select(static h => (h.Id, h.Address))]
        );

    /// <summary>Gets a snapshot to save for the next run, or null if the network state is not known yet.</summary>
    public NetworkChanges? GetContent() => Read(() => _content.IsKnown ? _content.ToMessage() : null);

    /// <summary>Gets the state to advertise to Docker Engines, or null until the node knows its networks and address.</summary>
    public LocalContent? GetLocalContent()
    {
        lock (_gate)
        {
            if (!IsKnown)
            {
                return null;
            }

            return new LocalContent(
                _settings.Address,
                [.. _content.Networks.Where(static n => n.BalancerAddresses.Count > 0 && n.Network.GetDriver() == NetworkObjects.Overlay)],
                [
                    .. _content
                        .Tasks.Where(t => t.NodeId == _settings.NodeId)
                        .Select(t => _settings.StoppingTasks.Contains(t.Id) ? ToDraining(t) : t),
                ],
                [.. _content.Services],
                [.. _content.Hosts.Where(h => h.Id != _settings.NodeId)]
            )
            {
                Engines = [.. _content.GetEngines()],
            };
        }
    }

    /// <summary>Applies this node's cluster settings.</summary>
    /// <returns>False if the node ID changed, in which case the old network state was discarded.</returns>
    public bool Configure(Node node)
    {
        lock (_gate)
        {
            CheckConditions();
            _empty = null;
            bool isSame = _settings.NodeId.Length == 0 || _settings.NodeId == node.Id;
            if (!isSame)
            {
                // The node left its cluster and joined another one.
                _content.Clear();
                _hasKeys = false;
            }

            // A manager that connects to itself appears as 127.0.0.1, which other nodes cannot use.
            IPAddress? address = IPAddress.TryParse(ReportedAddress.GetDataPath(node), out IPAddress? parsed) ? parsed : null;
            bool isBetter = address is not null && (!IPAddress.IsLoopback(address) || _settings.Address.Equals(IPAddress.None) || !isSame);
            _settings = _settings with
            {
                NodeId = node.Id,
                Address = isBetter ? address! : _settings.Address,
                TunnelPort = (ushort)(
                    node.VXLANUDPPort is > 0 and <= ushort.MaxValue ? node.VXLANUDPPort : ClusterNetworkRules.DefaultTunnelPort
                ),
            };
            return isSame;
        }
    }

    /// <summary>Clears all state after the node leaves its cluster.</summary>
    public void Clear()
    {
        lock (_gate)
        {
            CheckConditions();
            _content.Clear();
            _tasks.Clear();
            _containers.Clear();
            _hasKeys = false;
            _hasKernelState = true;
            SetEmpty();
            _settings = new NodeSettings("", _settings.Owner, IPAddress.None, _settings.Uplinks);
        }
    }

    /// <summary>
    /// Removes all networks from the desired state if no tasks or containers use them. Otherwise, a stopped node would keep forwarding its
    /// published ports to tasks that may no longer exist.
    /// </summary>
    public void StopIfUnused()
    {
        lock (_gate)
        {
            if (IsStarted && _tasks.Count == 0 && _containers.Count == 0)
            {
                SetEmpty();
            }
        }
    }

    /// <summary>Sets the cluster's encryption keys.</summary>
    public void SetKeys(IReadOnlyList<EncryptionKey> keys)
    {
        lock (_gate)
        {
            IReadOnlyList<VxlanKey> selected = NetworkKeys.Select(keys);
            bool isSame =
                selected.Count == _settings.Keys.Count
                && selected
                    .Zip(_settings.Keys)
                    .All(static k => k.First.Tag == k.Second.Tag && k.First.Value.Span.SequenceEqual(k.Second.Value.Span));
            _settings = isSame ? _settings : _settings with { Keys = selected };
            _hasKeys = true;
        }
    }

    /// <summary>Sets the host's MTU and DNS servers.</summary>
    public void SetMachine(int linkMtu, IReadOnlyList<IPEndPoint> dnsServers)
    {
        lock (_gate)
        {
            _settings = _settings with { LinkMtu = linkMtu, DnsServers = dnsServers };
        }
    }

    /// <summary>Adds a task that has a dedicated namespace.</summary>
    public void Add(LocalTask task)
    {
        lock (_gate)
        {
            _tasks[task.Id] = task;
        }
    }

    /// <summary>Adds a container endpoint or updates its namespace. Returns true if it is new.</summary>
    public bool Add(ContainerEndpoint container)
    {
        lock (_gate)
        {
            bool isKnown = _containers.TryGetValue(container.Id, out ContainerEndpoint? known);
            _containers[container.Id] = isKnown ? known! with { Namespace = container.Namespace } : container;
            return !isKnown;
        }
    }

    /// <summary>Changes a container endpoint. Returns false if it is unknown or stays the same.</summary>
    public bool UpdateContainer(string endpointId, Func<ContainerEndpoint, ContainerEndpoint> change)
    {
        lock (_gate)
        {
            if (!_containers.TryGetValue(endpointId, out ContainerEndpoint? known))
            {
                return false;
            }

            _containers[endpointId] = change(known);
            return _containers[endpointId] != known;
        }
    }

    /// <summary>Removes a task. Returns false if it had no namespace.</summary>
    public bool RemoveTask(string taskId)
    {
        lock (_gate)
        {
            _settings = _settings with { StoppingTasks = _settings.StoppingTasks.Remove(taskId) };
            return _tasks.Remove(taskId);
        }
    }

    /// <summary>Removes a container. Returns false if it is not known.</summary>
    public bool RemoveContainer(string endpointId)
    {
        lock (_gate)
        {
            return _containers.Remove(endpointId);
        }
    }

    /// <summary>Stops routing new connections from this node to a task, without waiting for the managers.</summary>
    public void Stop(string taskId)
    {
        lock (_gate)
        {
            _settings = _settings with { StoppingTasks = _settings.StoppingTasks.Add(taskId) };
        }
    }

    /// <summary>Sets the services that are about to scale to zero, whose new clients must wait.</summary>
    public void SetClosed(IEnumerable<string> serviceIds)
    {
        lock (_gate)
        {
            _settings = _settings with { ClosedServices = [.. serviceIds] };
        }
    }

    /// <summary>Determines whether all other nodes have stopped routing new connections to a task.</summary>
    public bool IsDrained(string taskId)
    {
        lock (_gate)
        {
            if (_content.FindTask(taskId) is not { } task || task.State == NetworkTask.Types.State.Drained)
            {
                return true;
            }

            HashSet<string> networks = [.. task.Networks.Select(static n => n.NetworkId)];
            return !_content.Hosts.Any(h => h.Id != _settings.NodeId && h.Balancers.Any(b => networks.Contains(b.NetworkId)));
        }
    }

    /// <summary>Finds a network on which the node has a load balancer address, meaning that tasks can join it.</summary>
    /// <param name="id">The network ID.</param>
    /// <param name="taskId">
    /// A task that needs a stable load balancer address, or null. The managers release the address after the node's last task and assign a
    /// new one for the next. That task's assignment can arrive before the new address, but its entry in the network state never does.
    /// </param>
    public NodeNetwork? FindUsableNetwork(string id, string? taskId) =>
        Read(() =>
            _content.FindNetwork(id) is { BalancerAddresses.Count: > 0 } network
            && (taskId is null || _content.FindTask(taskId)?.Networks.Any(n => n.NetworkId == id) == true)
                ? network
                : null
        );

    /// <summary>
    /// Wakes <see cref="WaitAsync"/> callers to recheck their conditions, which depend only on the network state, node ID, startup and
    /// external state. While holding the lock, it is safe to call this before making the change, because waiters need the lock to proceed.
    /// </summary>
    public void CheckConditions()
    {
        lock (_gate)
        {
            _changed.SetResult();
            _changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        }
    }

    /// <summary>Waits until a condition is true.</summary>
    /// <param name="condition">The condition, which is rechecked after each call to <see cref="CheckConditions"/>.</param>
    /// <param name="limit">The timeout.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>False if the timeout was reached.</returns>
    public async Task<bool> WaitAsync(Func<bool> condition, TimeSpan limit, CancellationToken cancellationToken)
    {
        using var end = new CancellationTokenSource(limit, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(end.Token, cancellationToken);
        while (true)
        {
            Task next = Read(() => _changed.Task);
            if (condition())
            {
                return true;
            }

            try
            {
                await next.WaitAsync(either.Token);
            }
            catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
            {
                return false;
            }
        }
    }

    // Anticipates the state that the managers are about to send.
    private static NetworkTask ToDraining(NetworkTask task)
    {
        NetworkTask copy = task.Clone();
        copy.State = NetworkTask.Types.State.Draining;
        return copy;
    }

    // Keep the address and port, which are needed to find and remove the rules for encrypted networks.
    private void SetEmpty() =>
        _empty = new HostNetworks(_settings.Address.Equals(IPAddress.None) ? IPAddress.Loopback : _settings.Address, [])
        {
            Owner = _settings.Owner,
            TunnelPort = _settings.TunnelPort,
            Uplinks = _settings.Uplinks,
        };

    private T Read<T>(Func<T> read)
    {
        lock (_gate)
        {
            return read();
        }
    }
}
