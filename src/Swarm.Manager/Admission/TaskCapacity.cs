// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Admits only as many tasks as the smallest manager can hold. Use it only in the store writer's turn.</summary>
/// <remarks>
/// Sizes are estimates of serialized bytes, like the <see cref="MemoryBudget"/>. A service is charged for the most tasks that its spec
/// allows, so that no later step, such as autoscaling, has to fail. Task history isn't charged, and is pruned instead.
/// </remarks>
internal sealed class TaskCapacity : IController
{
    public static readonly SpecRule Full = new(
        "task-capacity",
        SwarmErrorCode.ResourceExhausted,
        "the managers have room for {0} more tasks of this size, but {1} are needed. Ask for fewer, remove other services or "
            + "sandboxes, or give the smallest manager more memory"
    );

    // What a task holds besides its spec: IDs, timestamps, a status, and for each network an attachment with a copy of that network.
    private const int TaskOverhead = 768;
    private const int AttachmentOverhead = 256;

    // A slot keeps a task for each attempt. Higher limits take long to reach, because of the restart backoff.
    private const ulong MaxChargedAttempts = 10;

    // A service also has a previous spec and revisions, and a run or sandbox has a record.
    private const int CopiesPerService = 3;
    private const int CopiesPerStandalone = 2;

    private long _limit;
    private long _admitted;
    private long _admittedPerNode;
    private long _stored;

    // The tasks of a service usually share one spec, and are created together.
    private (TaskSpec? Spec, Annotations? Labels, long Size) _last;

    public string Name => "task-capacity";

    /// <summary>Gets or sets this manager's budget, which applies even before its node has reported it.</summary>
    public MemoryBudget Own { get; set; } = new(null);

    /// <summary>Gets or sets a function that returns the most replicas that the leader may give a service by itself.</summary>
    public Func<ServiceSpec, int> GetMaxReplicas { get; set; } = static _ => 0;

    /// <summary>Gets the budget of the smallest manager, in bytes.</summary>
    public static long GetLimit(MemoryBudget own, IStoreReader state) =>
        Math.Min(own.Bytes, MemoryBudget.Of(state.NodesByRole(NodeRole.Manager)).Bytes);

    public void Initialize(IControllerInitContext context)
    {
        _limit = GetLimit(Own, context.Head);
        _admitted = 0;
        _admittedPerNode = 0;
        _stored = 0;
        context.ForEach<Service>(service => Count(service, 1));
        context.ForEach<ClusterTask>(task => Count(task, 1));
    }

    public void OnChanged(in StoreChange change, IStoreReader head)
    {
        if (change.Old is ClusterTask before && change.New is ClusterTask after && HasSameSize(before, after))
        {
            return;
        }

        if (change.Old is Node { Role: NodeRole.Manager } || change.New is Node { Role: NodeRole.Manager })
        {
            _limit = GetLimit(Own, head);
        }

        Count(change.Old, -1);
        Count(change.New, 1);

        static bool HasSameSize(ClusterTask a, ClusterTask b) =>
            ReferenceEquals(a.Spec, b.Spec) && ReferenceEquals(a.ServiceAnnotations, b.ServiceAnnotations);
    }

    public bool Reconcile(IControllerContext context) => false;

    /// <summary>Gets whether the tasks take so much memory that slots should keep no history.</summary>
    public bool IsLow => _stored > _limit / 2;

    /// <summary>Checks that there is room for a change to a service. One that needs no more room always passes.</summary>
    /// <exception cref="SwarmException">ResourceExhausted: there is not.</exception>
    public void Require(IStoreReader state, ServiceSpec spec, ServiceSpec? stored)
    {
        int nodes = Math.Max(1, state.Count<Node>());
        long added = GetCost(spec, nodes) - (stored is null ? 0 : GetCost(stored, nodes));
        Require(state, added, GetSize(spec.Task, spec.Annotations));
    }

    /// <summary>Checks that there is room for a run, a sandbox or a pool instance.</summary>
    /// <exception cref="SwarmException">ResourceExhausted: there is not.</exception>
    public void Require(IStoreReader state, ClusterTask task)
    {
        long cost = CopiesPerStandalone * GetSize(task.Spec, task.ServiceAnnotations);
        Require(state, cost, cost);
    }

    private static long GetSize(TaskSpec? task, Annotations? labels) =>
        TaskOverhead + (task?.CalculateSize() ?? 0) + (labels?.CalculateSize() ?? 0) + ((task?.Networks.Count ?? 0) * AttachmentOverhead);

    private long GetCost(ServiceSpec spec, int nodes)
    {
        ulong slots = spec.ModeCase switch
        {
            ServiceSpec.ModeOneofCase.Replicated => Math.Max(spec.Replicated.Replicas, (ulong)GetMaxReplicas(spec)),
            ServiceSpec.ModeOneofCase.ReplicatedJob => spec.ReplicatedJob.TotalCompletions,
            _ => (ulong)nodes,
        };
        long attempts = 1 + (long)Math.Min(spec.Task?.Restart?.MaxAttempts ?? 0, MaxChargedAttempts);
        long perSlot = Math.Max(attempts, BatchJobRuns.GetHistory(spec.Annotations) ?? 1);

        // A SwarmKit leader accepts any count.
        long tasks = Math.Min((long)Math.Min(slots, int.MaxValue) * perSlot, int.MaxValue);
        return (CopiesPerService + tasks) * GetSize(spec.Task, spec.Annotations);
    }

    private void Require(IStoreReader state, long added, long size)
    {
        if (added <= 0)
        {
            return;
        }

        long free = Math.Max(0, GetLimit(Own, state) - _admitted - (_admittedPerNode * state.Count<Node>()));
        Full.Require(added <= free, free / size, (added + size - 1) / size);
    }

    private void Count(IStoreObject? stored, int sign)
    {
        if (stored is Service { Spec: { } spec })
        {
            long cost = GetCost(spec, nodes: 0);
            _admitted += sign * cost;
            _admittedPerNode += sign * (GetCost(spec, nodes: 1) - cost);
        }
        else if (stored is ClusterTask task)
        {
            if (_last.Size == 0 || !ReferenceEquals(_last.Spec, task.Spec) || !ReferenceEquals(_last.Labels, task.ServiceAnnotations))
            {
                _last = (task.Spec, task.ServiceAnnotations, GetSize(task.Spec, task.ServiceAnnotations));
            }

            _stored += sign * _last.Size;
            _admitted += TaskSettings.IsStandalone(task) ? sign * CopiesPerStandalone * _last.Size : 0;
        }
    }
}
