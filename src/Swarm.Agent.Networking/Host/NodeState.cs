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
/// Everything that determines the desired state of the node's networks. Any thread can change it. <see cref="WaitAsync"/> waits for a
/// change. Does no I/O. Thread-safe.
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

    // Whether the kernel can contain networks of this node.
    private bool _hasKernelState;

    // The desired state after the node has stopped or left its cluster.
    private HostNetworks? _empty;

    /// <summary>Whether the tasks and containers of an earlier run are known. Before that, the kernel must not change.</summary>
    public bool IsStarted { get; private set; }

    /// <summary>The address of the node for traffic between tasks. Null if it is not known yet.</summary>
    public IPAddress? Address => Read(() => _settings.Address.Equals(IPAddress.None) ? null : _settings.Address);

    /// <summary>The networks that the node knows, ordered by id.</summary>
    public IReadOnlyList<NodeNetwork> Networks => Read<IReadOnlyList<NodeNetwork>>(() => [.. _content.Networks]);

    /// <summary>The tasks of this node that have addresses, ordered by id.</summary>
    public IReadOnlyList<NetworkTask> OwnTasks =>
        Read<IReadOnlyList<NetworkTask>>(() => [.. _content.Tasks.Where(t => t.NodeId == _settings.NodeId)]);

    /// <summary>The ids of the tasks that this node stops now.</summary>
    public IReadOnlyCollection<string> StoppingTasks => Read<IReadOnlyCollection<string>>(() => _settings.StoppingTasks);

    /// <summary>Whether Docker Engines have containers in the networks of the node.</summary>
    public bool HasEngines => Read(() => _content.GetEngines().Any());

    /// <summary>Whether the node has a network now.</summary>
    public bool HasNetworks => Read(() => _desired.HasNetworks);

    /// <summary>The parts of the desired state that could not be applied, with the reasons.</summary>
    public IReadOnlyList<string> Problems => Read(() => _desired.Problems);

    /// <inheritdoc cref="DesiredNetworks.FindProblem(string)"/>
    public string? FindProblem(string networkId) => Read(() => _desired.FindProblem(networkId));

    /// <summary>Whether the kernel can have networks of an earlier run, and the node does not know enough to change them.</summary>
    public bool IsKernelUnknown => Read(() => _hasKernelState && _empty is null && !CanApply);

    // Without keys, encrypted networks would lose their tunnels. After a restart, the keys arrive with the first session.
    private bool CanApply =>
        IsStarted
        && IsKnown
        && (_hasKeys || !_content.Networks.Any(static n => n.Network.GetOption(NetworkObjects.EncryptedOption) is not null));

    private bool IsKnown => _content.IsKnown && _settings.NodeId.Length > 0 && !_settings.Address.Equals(IPAddress.None);

    /// <summary>Creates the desired state.</summary>
    /// <returns>
    /// The desired state, and the same object as before if nothing has changed. Null while the node does not know enough, and before it
    /// needs its first network: then the kernel must keep its state.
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

    /// <summary>Sets what an earlier run of the program left.</summary>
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

    /// <summary>Applies the settings that an earlier run saved. The networks of that run can still exist.</summary>
    public void Restore(Node node)
    {
        lock (_gate)
        {
            Configure(node);
            _hasKernelState = true;
        }
    }

    /// <summary>Sets the content that an earlier run saved. It is used until a manager has sent the current content.</summary>
    public void Load(NetworkChanges content)
    {
        lock (_gate)
        {
            CheckConditions();
            var managers = new NetworkChanges { Number = 1, IsComplete = true };
            managers.Changes.AddRange(content.Changes.Where(static c => !DockerTables.IsEngine(c)));
            _content.Update(managers);
            _content.SetEngines(options.DockerGossip.IsEnabled ? content.Changes.Where(DockerTables.IsEngine) : []);
        }
    }

    /// <summary>Adds a message of the stream with the content of the networks.</summary>
    /// <returns>Whether the content has changed.</returns>
    public bool Update(NetworkChanges message)
    {
        lock (_gate)
        {
            CheckConditions();

            // A session starts with the keys. If the node has none now, the cluster has none.
            bool hasChanged = _content.Update(message);
            _hasKeys |= hasChanged;
            return hasChanged;
        }
    }

    /// <summary>Sets the Docker Engines and their containers, which managers do not send.</summary>
    public void SetEngines(IReadOnlyList<NetworkChange> items)
    {
        lock (_gate)
        {
            _content.SetEngines(items);
        }
    }

    /// <summary>Creates a message with everything to save for the next run. Null if the content of the networks is not known.</summary>
    public NetworkChanges? GetContent() => Read(() => _content.IsKnown ? _content.ToMessage() : null);

    /// <summary>Gets what Docker Engines must know about this node. Null while the node does not know its networks or its address.</summary>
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

    /// <summary>Applies the settings of the cluster for this node.</summary>
    /// <returns>False if this is another node than before. Then its old content was deleted.</returns>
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

            // A manager connects to itself, and then has the address 127.0.0.1. Other nodes cannot use this address.
            IPAddress? address = IPAddress.TryParse(DataPath.GetAddress(node), out IPAddress? parsed) ? parsed : null;
            bool isBetter = address is not null && (!IPAddress.IsLoopback(address) || _settings.Address.Equals(IPAddress.None) || !isSame);
            _settings = _settings with
            {
                NodeId = node.Id,
                Address = isBetter ? address! : _settings.Address,
                TunnelPort = (ushort)(node.VXLANUDPPort is > 0 and <= ushort.MaxValue ? node.VXLANUDPPort : DataPath.DefaultPort),
            };
            return isSame;
        }
    }

    /// <summary>Removes everything, because the node has left its cluster.</summary>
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
    /// Removes all networks from the desired state if no task and no container uses them. Otherwise a node that is stopped for a long time
    /// would send connections from its published ports to tasks that no longer exist.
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

    /// <summary>Sets the keys of the cluster.</summary>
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

    /// <summary>Sets what the node reads from its machine.</summary>
    public void SetMachine(int linkMtu, IReadOnlyList<IPEndPoint> dnsServers)
    {
        lock (_gate)
        {
            _settings = _settings with { LinkMtu = linkMtu, DnsServers = dnsServers };
        }
    }

    /// <summary>Connects a task with its own namespace.</summary>
    public void Add(LocalTask task)
    {
        lock (_gate)
        {
            _tasks[task.Id] = task;
        }
    }

    /// <summary>Connects a container, or changes its namespace.</summary>
    public bool Add(ContainerEndpoint container)
    {
        lock (_gate)
        {
            bool isKnown = _containers.TryGetValue(container.Id, out ContainerEndpoint? known);
            _containers[container.Id] = isKnown ? known! with { Namespace = container.Namespace } : container;
            return !isKnown;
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

    /// <summary>Ensures that this node sends no new connections to a task that stops, also before the managers know it.</summary>
    public void Stop(string taskId)
    {
        lock (_gate)
        {
            _settings = _settings with { StoppingTasks = _settings.StoppingTasks.Add(taskId) };
        }
    }

    /// <summary>Sets the services whose new clients must wait, because the services will stop.</summary>
    public void SetClosed(IEnumerable<string> serviceIds)
    {
        lock (_gate)
        {
            _settings = _settings with { ClosedServices = [.. serviceIds] };
        }
    }

    /// <summary>Checks whether no other node sends new connections to a task.</summary>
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

    /// <summary>Finds a network in which the node has a balancer, so that tasks can join it.</summary>
    /// <param name="id">The id of the network.</param>
    /// <param name="taskId">
    /// A task that needs the final address of the balancer, or null. The managers release this address with the last task of the node, and
    /// assign another one for the next task. That task can arrive before the new address. But the content has it only after the new address.
    /// </param>
    public NodeNetwork? FindUsableNetwork(string id, string? taskId) =>
        Read(() =>
            _content.FindNetwork(id) is { BalancerAddresses.Count: > 0 } network
            && (taskId is null || _content.FindTask(taskId)?.Networks.Any(n => n.NetworkId == id) == true)
                ? network
                : null
        );

    /// <summary>
    /// Lets <see cref="WaitAsync"/> check its conditions again. Only the content, the id of the node and the start matter for them, and things outside
    /// of this object. In the lock, the call can come before the change, because the waits need the lock to continue.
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
    /// <param name="condition">The condition. It is checked after each call of <see cref="CheckConditions"/>.</param>
    /// <param name="limit">The timeout.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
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

    // The managers send this state a moment later.
    private static NetworkTask ToDraining(NetworkTask task)
    {
        NetworkTask copy = task.Clone();
        copy.State = NetworkTask.Types.State.Draining;
        return copy;
    }

    // The rules of encrypted networks depend on the address and the port, so they are necessary to find these rules.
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
