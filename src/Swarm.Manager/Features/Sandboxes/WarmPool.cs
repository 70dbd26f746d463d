// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Scheduler.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>The leader's index of unclaimed instances for one pool spec, keyed by task ID. Not thread-safe.</summary>
internal sealed class WarmPool(string specHash)
{
    private static readonly TimeSpan MinRetryDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromMinutes(1);

    // Becoming ready does not reset the backoff, because the process may exit right afterward.
    private static readonly TimeSpan BackoffResetAfter = TimeSpan.FromMinutes(5);

    private readonly SortedSet<string>[] _instances =
    [
        .. Enum.GetValues<Readiness>().Select(static _ => new SortedSet<string>(StringComparer.Ordinal)),
    ];
    private int _failures;
    private string _lastFailure = "";

    /// <summary>How useful an instance is to a caller, best first.</summary>
    public enum Readiness
    {
        Ready,
        Starting,
        Pending,
        Unavailable,
    }

    public string SpecHash => specHash;

    /// <summary>Gets or sets the pool's settings, or null once the pool has been removed or its spec has changed.</summary>
    public SetSandboxPoolRequest? Settings { get; set; }

    public DateTimeOffset RetryAt { get; private set; }

    public int Count => _instances.Sum(static set => set.Count);

    public int StartingCount => Get(Readiness.Starting).Count + Get(Readiness.Pending).Count;

    public string? BestInstance => Get(Readiness.Ready).Min ?? Get(Readiness.Starting).Min ?? Get(Readiness.Pending).Min;

    public string WorstInstance => _instances.Last(static set => set.Count > 0).Max!;

    public static Readiness GetReadiness(string taskId, IStoreReader state)
    {
        if (state.Get<ClusterTask>(taskId) is not { } task || !task.MustRun())
        {
            return Readiness.Unavailable;
        }

        if (task.NodeId.Length == 0)
        {
            return Readiness.Pending;
        }

        Node? node = state.Get<Node>(task.NodeId);
        if (node?.Status?.State != NodeStatus.Types.State.Ready || node.Spec?.Availability == NodeSpec.Types.Availability.Drain)
        {
            return Readiness.Unavailable;
        }

        return task.ObservedState() == TaskState.Running ? Readiness.Ready : Readiness.Starting;
    }

    public void AddOrUpdate(string taskId, IStoreReader state)
    {
        Remove(taskId);
        Get(GetReadiness(taskId, state)).Add(taskId);
        if (Get(Readiness.Ready).Count >= Settings?.Size)
        {
            _lastFailure = "";
        }
    }

    public void Remove(string taskId)
    {
        foreach (SortedSet<string> set in _instances)
        {
            set.Remove(taskId);
        }
    }

    public void OnFailure(string message, DateTimeOffset now)
    {
        _lastFailure = message;

        // Instances that fail together count as one attempt.
        if (now >= RetryAt)
        {
            _failures = now - RetryAt > BackoffResetAfter ? 1 : _failures + 1;
            RetryAt = now + ExponentialBackoff.GetDelay(MinRetryDelay, MaxRetryDelay, _failures);
        }
    }

    public SandboxPoolInfo Describe(IStoreReader state)
    {
        SetSandboxPoolRequest settings = Settings!;
        int ready = Get(Readiness.Ready).Count;
        string problem = "";
        if ((Get(Readiness.Pending).Min ?? Get(Readiness.Starting).Min) is { } waiting)
        {
            ClusterTask task = state.Get<ClusterTask>(waiting)!;
            string pendingReason = task.NodeId.Length == 0 ? task.Status.Err : "";
            problem = SetupCheck.FindProblem(task, state.All<Node>()) ?? pendingReason;
        }

        if (problem.Length == 0 && ready < settings.Size)
        {
            problem = _lastFailure;
        }

        return new SandboxPoolInfo
        {
            Name = settings.Name,
            Size = settings.Size,
            Ready = (uint)ready,
            Message = problem,
            Image = SandboxSpecs.GetImage(settings.Spec),
        };
    }

    private SortedSet<string> Get(Readiness readiness) => _instances[(int)readiness];
}
