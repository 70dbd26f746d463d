// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Orchestration.Allocation;
using Swarm.Orchestration.Work;
using Swarm.Store;
using ApiTask = Swarm.Api.Objects.Task;

namespace Swarm.Orchestration;

/// <summary>
/// Allocates everything that objects need in networks: address ranges, VXLAN numbers, published ports, virtual addresses, and the addresses
/// of tasks and nodes. Then new tasks can get a node: NEW → PENDING. Not thread-safe.
/// </summary>
/// <remarks>
/// The stored objects say what is in use. There is no other record, so a new leader continues at any point. A task keeps its addresses
/// until its work has ended. Free numbers are used in turn, so that a released number is used again as late as possible. If something is
/// exhausted, the task stays NEW, and its status has the reason. The task continues when something becomes free. The orchestrators create
/// tasks without networks as PENDING, so the allocator does not have to write them again.
/// </remarks>
public sealed partial class TaskAllocator : IController
{
    /// <summary>The status message of a task that waits for a node.</summary>
    public const string PendingMessage = "pending task scheduling";

    /// <summary>The start of the status message of a task that waits for networks. The reason follows.</summary>
    public const string WaitingMessage = "waiting for networks";

    private const string TimerKey = "release";

    // Objects need what objects of the kinds before them have.
    private static readonly ObjectKind[] Kinds = [ObjectKind.Network, ObjectKind.Service, ObjectKind.Node, ObjectKind.Task];

    private readonly WorkQueue<string>[] _work = [.. Kinds.Select(static _ => new WorkQueue<string>())];
    private readonly WaitingList _waiting = new();
    private readonly ChosenNumbers _choices = new();
    private readonly NetworkIndex _networks;
    private readonly PortIndex _ports;
    private readonly NetworkPlanner _networkPlanner;
    private readonly ServicePlanner _servicePlanner;
    private readonly NodePlanner _nodePlanner;
    private readonly TaskPlanner _taskPlanner;
    private readonly TimeSpan _stopTimeout;

    // Rejected tasks that may still run. They keep their addresses until then.
    private readonly TimerQueue<string> _stopping = new();

    private readonly Func<string, bool> _canHelp;

    // The number of services that publish a port on all nodes.
    private int _publishers;
    private int _nodeCount;

    /// <summary>Creates an allocator.</summary>
    /// <param name="options">The options. Null means the defaults.</param>
    /// <exception cref="ArgumentException">An option is out of its range.</exception>
    public TaskAllocator(OrchestrationOptions? options = null)
    {
        options ??= new OrchestrationOptions();
        options.Validate();
        _stopTimeout = options.OldTaskStopTimeout;
        _networks = new NetworkIndex(_waiting, Enqueue);
        _ports = new PortIndex(_waiting);
        var addresses = new AddressPlanner(_networks, _waiting, _choices);
        _networkPlanner = new NetworkPlanner(_networks, _choices);
        _servicePlanner = new ServicePlanner(_ports, addresses, _choices);
        _nodePlanner = new NodePlanner(_networks, addresses);
        _taskPlanner = new TaskPlanner(_networks, addresses, _waiting);
        _canHelp = key => _networks.CanHelp(key, _nodeCount);
    }

    /// <inheritdoc/>
    public string Name => "allocator";

    /// <inheritdoc/>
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

        // If two tasks have the same address, the task that may already run keeps it.
        var later = new List<ApiTask>();
        context.ForEach<ApiTask>(task =>
        {
            if (task.Networks.Count > 0 && task.ObservedState() < TaskState.Assigned)
            {
                later.Add(task);
            }
            else
            {
                LoadTask(task, context.Now);
            }
        });
        foreach (ApiTask task in later)
        {
            try
            {
                LoadTask(task, context.Now);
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

    /// <inheritdoc/>
    public void OnChanged(in StoreChange change, IStoreReader head)
    {
        switch (change.Subject)
        {
            case ApiTask:
                TaskChanged(change.Old as ApiTask, change.New as ApiTask);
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

    /// <inheritdoc/>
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

    /// <summary>Gets whether a task needs networks before it can run on a node.</summary>
    /// <param name="task">The task.</param>
    /// <returns>True if the task uses networks, or publishes ports through the ingress network.</returns>
    public static bool NeedsNetworks(ApiTask task)
    {
        ArgumentNullException.ThrowIfNull(task);
        return task.Spec is { Networks.Count: > 0 }
            || task.Spec?.RuntimeCase == TaskSpec.RuntimeOneofCase.Attachment
            || NetworkUsers.NeedsIngress(task.Endpoint?.Spec);
    }

    /// <summary>Prepares a new task before it is stored. A task without networks becomes PENDING.</summary>
    /// <param name="task">A task that is not stored yet. This method can modify it.</param>
    /// <param name="service">The service of the task.</param>
    /// <returns>The task to store.</returns>
    internal static ApiTask Prepare(ApiTask task, Service service)
    {
        if (NeedsNetworks(task) || ServicePlanner.HasNetworks(service.Spec))
        {
            return task;
        }

        task.Status.State = TaskState.Pending;
        task.Status.Message = PendingMessage;
        return WithHostPorts(task);
    }

    // Executors publish the allocated ports, not the requested ports. Host-mode ports are allocated as requested: the scheduler prevents
    // conflicts, and the node selects a port for 0.
    internal static ApiTask WithHostPorts(ApiTask task)
    {
        if (task.Endpoint?.Spec is not { Ports.Count: > 0 } requested)
        {
            return task;
        }

        PortConfig[] ports = [.. requested.Ports.Where(static p => p.PublishMode == PortConfig.Types.PublishMode.Host)];
        return ports.Length == 0 ? task : task.WithEndpoint(task.Endpoint.WithPorts(ports));
    }
}
