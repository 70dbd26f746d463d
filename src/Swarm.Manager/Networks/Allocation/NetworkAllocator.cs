// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Allocates subnets, VXLAN IDs, published ports, virtual IPs, and task and node addresses, then moves tasks from NEW to PENDING so that
/// they can be scheduled. Not thread-safe.
/// </summary>
/// <remarks>
/// The stored objects are the only record of what is allocated, so a new leader can take over at any point. Tasks keep their addresses
/// until they have stopped, and values are allocated round-robin to delay reuse. If a pool is exhausted, the task stays NEW, with the
/// reason in its status, until capacity frees up. Orchestrators create tasks without networks directly as PENDING, which saves a write.
/// </remarks>
internal sealed class NetworkAllocator : IController
{
    /// <summary>The prefix added to the reason in the status of a task that is waiting for network allocation.</summary>
    public const string WaitingMessage = "waiting for networks";

    private const string TimerKey = "release";

    // In dependency order: each kind relies on allocations for the kinds before it.
    private static readonly ObjectKind[] Kinds = [ObjectKind.Network, ObjectKind.Service, ObjectKind.Node, ObjectKind.Task];

    private readonly WorkQueue<string>[] _work = [.. Kinds.Select(static _ => new WorkQueue<string>())];
    private readonly WaitingList _waiting = new();
    private readonly ChosenNumbers _choices = new();
    private readonly NetworkIndex _networks;
    private readonly UsedPorts _ports;
    private readonly NetworkPlanner _networkPlanner;
    private readonly PortAndVipPlanner _servicePlanner;
    private readonly NodeAddressPlanner _nodePlanner;
    private readonly TaskAddressPlanner _taskPlanner;
    private readonly TimeSpan _stopTimeout;

    // Rejected tasks that may still be running. They keep their addresses until their timers expire.
    private readonly TimerQueue<string> _stopping = new();

    private readonly Func<string, bool> _canUnblock;

    // The number of services that publish an ingress port.
    private int _publishers;
    private int _nodeCount;

    /// <summary>Creates an allocator.</summary>
    /// <param name="options">The options, or null to use the defaults.</param>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
    public NetworkAllocator(OrchestrationOptions? options = null)
    {
        options ??= new OrchestrationOptions();
        options.Validate();
        _stopTimeout = options.OldTaskStopTimeout;
        _networks = new NetworkIndex(_waiting, Enqueue);
        _ports = new UsedPorts(_waiting);
        var addresses = new AddressPlanner(_networks, _waiting, _choices);
        _networkPlanner = new NetworkPlanner(_networks, _choices);
        _servicePlanner = new PortAndVipPlanner(_ports, addresses, _choices);
        _nodePlanner = new NodeAddressPlanner(_networks, addresses);
        _taskPlanner = new TaskAddressPlanner(_networks, addresses, _waiting);
        _canUnblock = key => _networks.CanUnblock(key, _nodeCount);
    }

    public string Name => "allocator";

    public void Initialize(IControllerInitContext context)
    {
        Cluster? cluster = context.Head.GetByName<Cluster>(SwarmDefaults.ClusterName);
        _networks.Subnets.Configure(cluster);
        _ports.Configure(cluster);
        context.ForEach<Network>(network =>
        {
            SetCreatedAt(network);
            NetworkChanged(network, context.Head);
        });
        context.ForEach<Node>(node =>
        {
            SetCreatedAt(node);
            NodeChanged(null, node);
        });
        context.ForEach<Service>(service =>
        {
            SetCreatedAt(service);
            ServiceChanged(null, service, context.Head);
        });

        // Load assigned tasks first so that they win any address conflict, since they may already be running.
        var later = new List<ClusterTask>();
        context.ForEach<ClusterTask>(task =>
        {
            if (task.Networks.Count > 0 && task.ObservedState() < TaskState.Assigned)
            {
                later.Add(task);
            }
            else
            {
                LoadTask(task, context.Time);
            }
        });
        foreach (ClusterTask task in later)
        {
            try
            {
                LoadTask(task, context.Time);
            }
            catch (Exception e) when (context.TrySkip(task, e))
            {
                // TrySkip has logged the error. Continue with the other tasks.
            }
        }

        _networks.CreatedAt = _ports.CreatedAt = null;
        if (_stopping.Next is { } next)
        {
            context.SetTimer(TimerKey, next);
        }
    }

    public void OnChanged(in StoreChange change, IStoreReader head)
    {
        switch (change.Subject)
        {
            case ClusterTask:
                TaskChanged(change.Old as ClusterTask, change.New as ClusterTask);
                break;
            case Node:
                NodeChanged(change.Old as Node, change.New as Node);
                break;
            case Service:
                ServiceChanged(change.Old as Service, change.New as Service, head);
                break;
            case Network network when change.Action == ChangeAction.Remove:
                _networks.RemoveNetwork(network.Id);
                _waiting.Set(new NumberOwner(ObjectKind.Network, network.Id), null);
                break;
            case Network network:
                NetworkChanged(network, head);
                break;
            case Cluster cluster:
                _ports.Configure(cluster);
                if (_networks.Subnets.Configure(head.GetByName<Cluster>(SwarmDefaults.ClusterName)))
                {
                    _waiting.Signal(NetworkIndex.AnyNetwork);
                }

                break;
        }
    }

    public bool Reconcile(IControllerContext context)
    {
        while (_stopping.TryTakeDue(context.Now, out string? id))
        {
            _networks.SetTask(id, null);
        }

        _nodeCount = context.Head.Count<Node>();
        while (TryGetNext(out NumberOwner next, out WorkQueue<string>? queue))
        {
            if (!Allocate(context, next))
            {
                return true;
            }

            queue?.TryTake(out _);
        }

        if (_stopping.Next is { } due)
        {
            context.SetTimer(TimerKey, due);
        }

        return false;
    }

    /// <summary>Gets whether an object needs or holds an allocation, other than the default networks' own ranges.</summary>
    public static bool IsNeededBy(IStoreObject stored) =>
        stored switch
        {
            Network network => network.DriverState is null || network.Ipam is null || !DefaultNetworks.IsDefault(network),
            Node node => node.Attachments.Count > 0,
            Service { Endpoint: not null } or Service { Spec.Endpoint.Ports.Count: > 0 } => true,
            Service service => PortAndVipPlanner.HasNetworks(service.Spec),
            ClusterTask task => task.Networks.Count > 0 || TaskAddressPlanner.IsNew(task),
            _ => false,
        };

    /// <summary>Checks whether a task needs network allocation before it can run.</summary>
    /// <returns>True if the task uses networks, or publishes ports through the ingress network.</returns>
    public static bool NeedsNetworks(ClusterTask task)
    {
        ArgumentNullException.ThrowIfNull(task);
        return task.Spec is { Networks.Count: > 0 }
            || task.Spec?.RuntimeCase == TaskSpec.RuntimeOneofCase.Attachment
            || NetworkUsers.NeedsIngress(task.Endpoint?.Spec);
    }

    /// <summary>Prepares a new task before it is stored. A task without networks becomes PENDING.</summary>
    /// <param name="task">A task that has not been stored yet. It may be modified.</param>
    /// <param name="service">The task's service.</param>
    /// <returns>The task to store.</returns>
    internal static ClusterTask Prepare(ClusterTask task, Service service, IStoreReader state)
    {
        if (NeedsNetworks(task) || PortAndVipPlanner.HasNetworks(service.Spec))
        {
            return task;
        }

        task.Status.State = TaskState.Pending;
        task.Status.Message = SwarmKitTexts.TaskPending;
        task = WithHostPorts(task);
        task.Endpoint = PublishedService.AddGatewayPort(task.Endpoint, task, () => state.All<Node>());
        return task;
    }

    // Executors publish the allocated ports, not the requested ports. Host-mode ports are allocated as requested: the scheduler prevents
    // conflicts, and the node selects a port for 0.
    internal static ClusterTask WithHostPorts(ClusterTask task)
    {
        if (task.Endpoint?.Spec is not { Ports.Count: > 0 } requested)
        {
            return task;
        }

        PortConfig[] ports = [.. requested.Ports.Where(static p => p.PublishMode == PortConfig.Types.PublishMode.Host)];
        return ports.Length == 0 ? task : task.WithEndpoint(task.Endpoint.WithPorts(ports));
    }

    private void Enqueue(NumberOwner owner) => _work[Array.IndexOf(Kinds, owner.Kind)].Add(owner.Id);

    private void SetCreatedAt(IStoreObject o) =>
        _networks.CreatedAt = _ports.CreatedAt = o.Meta?.CreatedAt.ToTime() ?? DateTimeOffset.UnixEpoch;

    private void LoadTask(ClusterTask task, ControllerTime time)
    {
        DateTimeOffset rejectedAt = time.GetStart(task.StatusAt());
        if (task.Networks.Count > 0)
        {
            SetCreatedAt(task);
            _networks.RememberTask(task);
            if (task.IsRejectedByManager() && rejectedAt.After(_stopTimeout) > time.Now)
            {
                _networks.SetTask(task.Id, task);
            }
        }

        TaskChanged(null, task, rejectedAt);
    }

    private void TaskChanged(ClusterTask? before, ClusterTask? task, DateTimeOffset? rejectedAt = null)
    {
        string id = (task ?? before)!.Id;
        if (before is { Networks.Count: > 0 } || task is { Networks.Count: > 0 })
        {
            // The enforcer rejects a task before its agent can stop it, and the agent never reports when a rejected task exits.
            bool isStopping = task is not null && task.IsRejectedByManager() && _networks.HasTask(id);
            if (!isStopping || before?.IsRejectedByManager() != true)
            {
                _stopping.Set(id, isStopping ? (rejectedAt ?? task!.StatusAt()).After(_stopTimeout) : null);
            }

            _networks.SetTask(id, isStopping || (task?.HoldsResources() ?? false) ? task : null);
        }

        if (task is not null && TaskAddressPlanner.IsNew(task))
        {
            if (before is null || _waiting.Find(new NumberOwner(ObjectKind.Task, id)) is null)
            {
                Enqueue(new NumberOwner(ObjectKind.Task, id));
            }
        }
        else if (_waiting.Count > 0)
        {
            _waiting.Set(new NumberOwner(ObjectKind.Task, id), null);
        }
    }

    private void NodeChanged(Node? before, Node? node)
    {
        _networks.SetNode(before, node);
        if (node is null)
        {
            // Addresses no longer need to be reserved for this node.
            _waiting.Set(new NumberOwner(ObjectKind.Node, before!.Id), null);
            _waiting.SignalAll();
        }
        else if (
            before is null
            || before.Status?.State != node.Status?.State
            || !ReferenceEquals(before.Description, node.Description)
            || before.IsReservedWorker() != node.IsReservedWorker()
        )
        {
            Enqueue(new NumberOwner(ObjectKind.Node, node.Id));
        }
    }

    private void ServiceChanged(Service? before, Service? service, IStoreReader head)
    {
        _networks.SetService(before, service);
        _ports.SetService(before, service);
        int publishers = _publishers + CountPublisher(service) - CountPublisher(before);
        if (_publishers == 0 && publishers > 0)
        {
            EnqueueNodes(head);
        }

        _publishers = publishers;
        if (service is null)
        {
            _waiting.Set(new NumberOwner(ObjectKind.Service, before!.Id), null);
        }
        else if (before is null || !ReferenceEquals(before.Spec, service.Spec) || !ReferenceEquals(before.Endpoint, service.Endpoint))
        {
            Enqueue(new NumberOwner(ObjectKind.Service, service.Id));
        }

        static int CountPublisher(Service? service) => NetworkUsers.NeedsIngress(service?.Spec?.Endpoint) ? 1 : 0;
    }

    private void EnqueueNodes(IStoreReader head)
    {
        foreach (Node node in head.All<Node>())
        {
            Enqueue(new NumberOwner(ObjectKind.Node, node.Id));
        }
    }

    private void NetworkChanged(Network network, IStoreReader head)
    {
        if (_networks.SetNetwork(network))
        {
            // At the start of a term, all nodes are checked anyway.
            if (network.IsIngress() && _networks.CreatedAt is null)
            {
                EnqueueNodes(head);
            }

            foreach (Service service in head.ServicesByNetwork(network.Id))
            {
                Enqueue(new NumberOwner(ObjectKind.Service, service.Id));
            }
        }

        if (network.DriverState is null || network.Ipam is null)
        {
            Enqueue(new NumberOwner(ObjectKind.Network, network.Id));
        }
    }

    // Retry waiting objects before allocating new tasks.
    private bool TryGetNext(out NumberOwner next, out WorkQueue<string>? queue)
    {
        for (int i = 0; i < Kinds.Length; i++)
        {
            queue = null;
            if (Kinds[i] == ObjectKind.Task && _waiting.TryGetNext(_canUnblock, out next))
            {
                return true;
            }

            queue = _work[i];
            if (queue.TryPeek(out string? id))
            {
                next = new NumberOwner(Kinds[i], id);
                return true;
            }
        }

        next = default;
        queue = null;
        return false;
    }

    // Returns false if the turn has no budget left.
    private bool Allocate(IControllerContext context, NumberOwner owner)
    {
        AllocationStep step = default;
        try
        {
            step = Plan(owner, context.Head);
        }
        catch (Exception e) when (Find(owner, context.Head) is { } subject && context.TrySkip(subject, e))
        {
            // TrySkip has logged the error. Continue with the other objects.
        }
        finally
        {
            _choices.Clear();
        }

        if (step.Subject is not null && step.Write is not null && !context.TryUpdateOrSkip(step.Subject, step.Write))
        {
            return false;
        }

        // A blocked service blocks its tasks, so wake them when its wait reason changes.
        bool isNews = _waiting.Set(owner, step.Shortage);
        if (isNews)
        {
            _waiting.Signal(owner.Id);
        }

        // Tasks show the reason in their status. Networks, services and nodes cannot, so report a warning instead.
        string? problem = owner.Kind == ObjectKind.Service ? _ports.CheckUsage() : step.Warning;
        if (problem is null && isNews && owner.Kind != ObjectKind.Task)
        {
            problem = step.Shortage?.Message;
        }

        if (problem is not null)
        {
            context.ReportWarning(problem);
        }

        return true;
    }

    private AllocationStep Plan(NumberOwner owner, IStoreReader head) =>
        owner.Kind switch
        {
            ObjectKind.Network => _networkPlanner.Plan(owner.Id, head),
            ObjectKind.Service => _servicePlanner.Plan(owner.Id, head),
            ObjectKind.Node => _nodePlanner.Plan(owner.Id, _publishers > 0, head),
            _ => _taskPlanner.Plan(owner.Id, head),
        };

    private static IStoreObject? Find(NumberOwner owner, IStoreReader head) =>
        owner.Kind switch
        {
            ObjectKind.Network => head.Get<Network>(owner.Id),
            ObjectKind.Service => head.Get<Service>(owner.Id),
            ObjectKind.Node => head.Get<Node>(owner.Id),
            _ => head.Get<ClusterTask>(owner.Id),
        };
}
