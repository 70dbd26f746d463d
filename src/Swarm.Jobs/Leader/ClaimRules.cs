// SPDX-License-Identifier: Apache-2.0
using Action = Swarm.Api.Ext.ClaimCommand.ActionOneofCase;

namespace Swarm.Jobs;

/// <summary>Describes how the leader treats each kind of work. <c>RunRules</c> is the host-side counterpart. Immutable.</summary>
internal sealed class ClaimRules
{
    public static readonly ClaimRules Queue = new(
        WorkKind.Job,
        Action.Enqueue,
        Action.Succeeded,
        Action.Unreadable,
        Action.Delete,
        Action.DeleteIfFailed,
        Action.Retry,
        Action.Pause,
        Action.Resume,
        Action.Extend,
        Action.Watch,
        Action.Checkpoint,
        Action.Started,
        Action.Starting,
        Action.Survived,
        Action.ClearCrashes,
        Action.Progress,
        Action.GetBatch,
        Action.CancelBatch,
        Action.CloseBatch
    )
    {
        IsJob = true,
        IsInBackups = true,
    };

    private static readonly ClaimRules Keyed = new(
        WorkKind.Keyed,
        Action.AddKey,
        Action.Retry,
        Action.Checkpoint,
        Action.Starting,
        Action.Survived,
        Action.ClearCrashes
    )
    {
        IsKeySet = true,
        IsRebalanced = true,
        IsInBackups = true,
    };

    private static readonly ClaimRules LeaderOnly = new(
        WorkKind.LeaderOnly,
        Action.Returned,
        Action.Retry,
        Action.Starting,
        Action.Survived,
        Action.ClearCrashes
    )
    {
        IsSingleton = true,
        IsRebalanced = true,
    };

    private static readonly ClaimRules Lock = new(WorkKind.Lock, Action.AcquireLock) { IsHeldByCaller = true };

    private readonly Action[] _kindActions;

    private ClaimRules(WorkKind kind, params Action[] ownActions)
    {
        Kind = kind;
        _kindActions = ownActions;
    }

    public WorkKind Kind { get; }

    /// <summary>
    /// Gets whether claims are jobs, which take arguments, succeed or fail, and count toward host concurrency and job storage.
    /// </summary>
    public bool IsJob { get; private init; }

    /// <summary>
    /// Gets whether claims are application keys or shards, which have checkpoints and whose owners are published to hosts.
    /// </summary>
    public bool IsKeySet { get; private init; }

    /// <summary>
    /// Gets whether the work has a single claim with no data. It runs even if no host is active, and is balanced together with other
    /// singletons.
    /// </summary>
    public bool IsSingleton { get; private init; }

    /// <summary>Gets whether a claim is bound to its caller's lease on creation and never reassigned.</summary>
    public bool IsHeldByCaller { get; private init; }

    /// <summary>Gets whether claims run indefinitely. After a crash, they either pass probation or are quarantined.</summary>
    public bool RunsIndefinitely => IsKeySet || IsSingleton;

    /// <summary>Gets whether running claims are rebalanced to less loaded hosts.</summary>
    public bool IsRebalanced { get; private init; }

    /// <summary>Gets whether claims are included in backups. Claims that are meaningful only to running hosts are not.</summary>
    public bool IsInBackups { get; private init; }

    /// <summary>Gets the rules for a work id.</summary>
    public static ClaimRules Of(string work) =>
        ClaimIds.GetKind(work).GetValueOrDefault() switch
        {
            WorkKind.Job => Queue,
            WorkKind.Keyed => Keyed,
            WorkKind.LeaderOnly => LeaderOnly,
            _ => Lock,
        };

    /// <summary>Gets whether this kind of work supports an action.</summary>
    public bool Has(Action action) =>
        action is Action.Get or Action.Cancel or Action.Revoke or Action.RemoveWork or Action.Failed or Action.Released
        || _kindActions.Contains(action);
}
