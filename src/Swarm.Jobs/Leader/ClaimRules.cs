// SPDX-License-Identifier: Apache-2.0
using Action = Swarm.Api.Ext.ClaimCommand.ActionOneofCase;

namespace Swarm.Jobs;

/// <summary>Everything in which the kinds of work differ on the leader. <c>RunRules</c> of the host has the other side. Immutable.</summary>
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
        Spreads = true,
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
        Spreads = true,
    };

    private static readonly ClaimRules Lock = new(WorkKind.Lock, Action.AcquireLock) { IsHeldByCaller = true };

    private readonly Action[] _ownActions;

    private ClaimRules(WorkKind kind, params Action[] ownActions)
    {
        Kind = kind;
        _ownActions = ownActions;
    }

    public WorkKind Kind { get; }

    /// <summary>
    /// Gets whether a claim has arguments and an end: it succeeds or fails. It needs a free place
    /// of a host, and uses the space for jobs.
    /// </summary>
    public bool IsJob { get; private init; }

    /// <summary>Gets whether the claims are the keys of the application. They have checkpoints, can be shards, and all hosts know their owners.</summary>
    public bool IsKeySet { get; private init; }

    /// <summary>Gets whether the work has exactly one claim, without data. It runs also if no host is active, and counts with all such work.</summary>
    public bool IsSingleton { get; private init; }

    /// <summary>Gets whether a claim belongs to the lease of its caller from the start. It never gets another holder.</summary>
    public bool IsHeldByCaller { get; private init; }

    /// <summary>Gets whether claims run indefinitely. After a crash, they are cleared by a probation, or quarantined.</summary>
    public bool IsEndless => IsKeySet || IsSingleton;

    /// <summary>Gets whether running claims move to hosts with fewer of them.</summary>
    public bool Spreads { get; private init; }

    /// <summary>Gets whether a backup contains the claims. The others belong to running hosts.</summary>
    public bool IsInBackups { get; private init; }

    /// <summary>Gets the rules of a work by its id.</summary>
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
        || _ownActions.Contains(action);
}
