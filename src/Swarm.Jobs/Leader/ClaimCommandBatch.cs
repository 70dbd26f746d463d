// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Rpc;
using Action = Swarm.Api.Ext.ClaimCommand.ActionOneofCase;
using State = Swarm.Api.Ext.Claim.Types.State;
using Stop = Swarm.Api.Ext.Claim.Types.Stop;

namespace Swarm.Jobs;

/// <summary>
/// Executes the commands in one call. Each validates before writing anything, so it can fail independently. Not thread-safe.
/// </summary>
internal sealed partial class ClaimCommandBatch(ClaimTransaction claims, FeatureCaller caller, ManagerStatusList managers)
{
    // The approximate size of a lock claim.
    private const int LockBytes = 300;

    public static readonly ClaimResult Success = new();

    private readonly SortedDictionary<string, WorkStatus> _work = new(StringComparer.Ordinal);

    // Overload can cause thousands of rejections per second. Formatting or throwing each one would tie up the writer.
    private readonly Dictionary<(string Work, bool IsByCount), SwarmException> _fullErrors = [];
    private ClaimSpace? _space;
    private List<HostLease>? _leases;
    private long? _keys;

    /// <summary>Gets how many commands may run.</summary>
    public int MaxCommands { get; init; } = ClaimLimits.MaxBatch;

    private ClaimSpace Space => _space ??= ClaimRecords.GetSpace(claims.Store, managers.Members);

    // The number of keys in all keyed work, including those added by this batch.
    private long Keys => _keys ??= WorkProblems.CountKeys(claims.Store);

    /// <summary>Executes commands until the transaction is full.</summary>
    public ClaimResults ExecuteAll(IEnumerable<ClaimCommand> commands)
    {
        var results = new ClaimResults { Results = { commands.TakeWhile((_, count) => HasRoom(count)).Select(Execute) } };
        Complete();
        return results;
    }

    /// <summary>Checks whether another command fits after <paramref name="count"/> commands.</summary>
    public bool HasRoom(int count) => count < MaxCommands && !claims.IsFull;

    /// <summary>Executes one command. Call <see cref="Complete"/> after the last one.</summary>
    public ClaimResult Execute(ClaimCommand command)
    {
        try
        {
            return Apply(command);
        }
        catch (SwarmException e)
        {
            return ToResult(e);
        }
    }

    /// <summary>Writes the status of the work that the commands changed.</summary>
    public void Complete()
    {
        foreach (WorkStatus work in _work.Values.Where(work => !work.Equals(ClaimRecords.FindWork(claims.Store, work.Work))))
        {
            claims.Write(work);
        }
    }

    private static ClaimResult ToResult(SwarmException error) =>
        new()
        {
            Code = (int)RpcErrors.ToRpcException(error).StatusCode,
            Error = error.Message,
            Reason = error.Reason ?? "",
        };

    private static ClaimRules ValidateTarget(ClaimCommand command)
    {
        ClaimErrors.Require(ClaimIds.IsValidWork(command.Work), "the work name is not valid");
        ClaimErrors.Require(command.Key.Length == 0 || ClaimIds.IsValidKey(command.Key), "the key is too long or has control characters");
        return ClaimRules.Of(command.Work);
    }

    private static void ValidateDelay(long milliseconds) =>
        ClaimErrors.Require(IsValidDelay(milliseconds), "a duration is negative or longer than a year");

    private static bool IsValidDelay(long milliseconds) => milliseconds >= 0 && milliseconds <= ClaimLimits.MaxDelay.TotalMilliseconds;

    private static SwarmException WrongState(Claim claim, string problem) =>
        new(SwarmErrorCode.FailedPrecondition, $"{ClaimIds.Describe(claim)} {problem}");

    private static string DescribeTarget(ClaimCommand command) => ClaimIds.Describe(new Claim { Work = command.Work, Key = command.Key });

    // A deleted job lingers, without its data, until its continuations have been processed.
    private static bool IsDeleted(Claim? stored) => stored?.Job?.KeepMs == 0 && stored.State is State.Succeeded or State.Canceled;

    private static Claim Require(Claim? stored, ClaimCommand command) =>
        stored
        ?? throw new SwarmException(SwarmErrorCode.NotFound, $"{DescribeTarget(command)} does not exist")
        {
            Reason = ClaimReasons.ClaimNotFound,
        };

    private ClaimResult Apply(ClaimCommand command)
    {
        Action action = command.ActionCase;
        ClaimErrors.Require(
            action != Action.None,
            "the command has no action, or was created by an incompatible version. Recreate it with the version that the managers run"
        );
        if (caller.Role == CallerRole.RestrictedClient)
        {
            RequireEnqueueOrRead(command);
        }

        if (
            action is Action.SetSchedule or Action.RemoveSchedule or Action.PauseSchedule or Action.ResumeSchedule or Action.TriggerSchedule
        )
        {
            return ChangeSchedule(command);
        }

        if (command.Queue.Length > 0)
        {
            return SetQueuePaused(command);
        }

        ClaimRules rules = ValidateTarget(command);
        if (!rules.Has(action))
        {
            string advice = ClaimRules.Queue.Has(action) ? "Select a job kind" : "Select a different kind of work";
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"{ClaimIds.Describe(command.Work)} does not support the {action} action. {advice}"
            );
        }

        Claim? stored = claims.Find(ClaimIds.Of(command));
        if (stored is null && rules.IsJob && AcceptsAnyName(action) && FindUnderOtherName(command.Work, command.Key) is { } renamed)
        {
            stored = renamed;
            command = command.WithWork(renamed.Work);
        }

        ClaimResult outcome = rules.IsJob ? GetOutcome(action, stored) : Success;
        switch (action)
        {
            case Action.Get or Action.Watch:
                return new ClaimResult { Claim = stored is null ? null : Read(stored) };
            case Action.Enqueue:
                return AddJobUnderAnyName(ResolveLinks(command), stored);
            case Action.AddKey or Action.AcquireLock:
                return Add(command, stored, rules);
            case Action.Cancel:
                Cancel(command.Work, stored, rules);
                break;
            case Action.Delete:
                Delete(stored);
                return EraseHistory(command) ? Success : outcome;
            case Action.DeleteIfFailed:
                Delete(stored?.State == State.Failed ? stored : null);
                break;
            case Action.Retry:
                ValidateDelay(command.Retry.KeepMs);
                Retry(Require(IsDeleted(stored) ? null : stored, command), command.Retry.KeepMs);
                break;
            case Action.Revoke:
                Revoke(Require(stored, command), command.FencingToken, rules);
                break;
            case Action.Pause or Action.Resume:
                SetKindPaused(GetWork(command.Work), action == Action.Pause);
                break;
            case Action.RemoveWork:
                RemoveWork(GetWork(command.Work));
                break;
            case Action.GetBatch:
                return new ClaimResult { Batch = ReadBatch(ClaimIds.Of(command), stored) };
            case Action.CancelBatch:
                return CancelBatch(ClaimIds.Of(command), stored);
            case Action.CloseBatch:
                claims.CloseBatch(ClaimIds.Of(command));
                break;
            default:
                ApplyReport(command, stored);
                break;
        }

        return outcome;
    }

    // Takes the job as it was before the command. Sessions and receipts store the result, so a resend reports the original outcome.
    private static ClaimResult GetOutcome(Action action, Claim? job)
    {
        if (action is not (Action.Cancel or Action.Retry or Action.Delete or Action.DeleteIfFailed))
        {
            return Success;
        }

        if (job is null)
        {
            return new ClaimResult { Change = ClaimResult.Types.Change.NotFound };
        }

        bool changes = action switch
        {
            Action.Cancel => job.State == State.Waiting || GetEffectiveState(job) is State.Waiting or State.Running,
            Action.DeleteIfFailed => job.State == State.Failed,
            Action.Retry when job.State == State.Waiting => job.DelayMs != 0
                || job.Job is null
                || job.Job.RunAtMs != 0
                || job.Job.UnreadableBy.Count > 0
                || job.CountLostHosts() >= CrashPolicy.MaxCrashes,
            _ => job.State != State.Running,
        };
        return changes ? Success : new ClaimResult { Change = ClaimResult.Types.Change.Unchanged };
    }

    private static void RequireEnqueueOrRead(ClaimCommand command)
    {
        bool affectsOtherJobs =
            command.Enqueue is { } enqueue
            && (
                enqueue.UniqueUntil >= ClaimCommand.Types.Uniqueness.Started
                || enqueue.ReplacesWaiting
                || enqueue.IsAwaited
                || enqueue.WaitsForBatch
                || enqueue.Batch.Length > 0
            );
        if (command.ActionCase is not (Action.Enqueue or Action.Get) || affectsOtherJobs || ClaimIds.GetKind(command.Work) != WorkKind.Job)
        {
            throw new SwarmException(
                SwarmErrorCode.PermissionDenied,
                "this client may only enqueue jobs and read their state. It cannot change a waiting job or a batch, "
                    + "or wait for a result. Use a client file with more permissions"
            );
        }
    }

    private Claim Read(Claim stored)
    {
        Claim claim = ClaimExplanation.AddTo(stored, FindWork(stored.Work), claims.Store.Now.ToDateTimeOffset());
        return caller.Role == CallerRole.RestrictedClient ? ClaimExplanation.RemoveData(claim) : claim;
    }

    private WorkStatus? FindWork(string id)
    {
        if (!_work.TryGetValue(id, out WorkStatus? work) && ClaimRecords.FindWork(claims.Store, id) is { IsRemoved: false } stored)
        {
            work = stored;
            _work.Add(id, work);
        }

        return work;
    }

    private WorkStatus GetWork(string id) =>
        FindWork(id)
        ?? throw new SwarmException(
            SwarmErrorCode.NotFound,
            $"no host has registered {ClaimIds.Describe(id)}. Check the name, and start a host that registers it"
        )
        {
            Reason = ClaimReasons.WorkNotFound,
        };

    private WorkStatus GetWorkWithDynamicKeys(string id, ClaimRules rules)
    {
        WorkStatus work = GetWork(id);
        if (work.Shards > 0 || rules.IsSingleton)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"{ClaimIds.Describe(id)} has fixed keys, so keys cannot be added or removed"
            );
        }

        return work;
    }

    private ClaimResult Add(ClaimCommand command, Claim? stored, ClaimRules rules)
    {
        ClaimErrors.Require(command.Key.Length > 0, "the key is empty");
        WorkStatus work = GetWorkWithDynamicKeys(command.Work, rules);
        if (stored?.Stop == Stop.Cancel && rules.IsKeySet)
        {
            // The removed key's owner is still stopping. The re-added key starts afterward, without the old checkpoint.
            stored.Stop = Stop.Move;
            stored.Keyed.Checkpoint = ByteString.Empty;
            stored.CheckpointNumber = ulong.MaxValue;
            claims.Write(stored);
        }

        if (stored is not null)
        {
            return Success;
        }

        if (GetLimitError(work, rules) is { } limit)
        {
            return ToResult(limit);
        }

        Claim claim = rules.IsHeldByCaller
            ? CreateLock(command)
            : new Claim
            {
                Work = command.Work,
                Key = command.Key,
                Keyed = new(),
            };
        AddBytes(work, claims.Enqueue(claim));
        work.Waiting++;
        _keys += rules.IsKeySet ? 1 : 0;
        return Success;
    }

    private Claim CreateLock(ClaimCommand command)
    {
        LockRecord sent = command.AcquireLock;
        ClaimErrors.Require(ClaimIds.IsValidKey(sent.Name), "the lock name is empty, too long, or contains a control character");
        int slash = command.Key.LastIndexOf('/');
        ClaimErrors.Require(slash > 0, "a lock key must start with its lease ID");
        if (ClaimRecords.FindLease(claims.Store, command.Key[..slash]) is not { IsExpired: false } lease || lease.NodeId != caller.NodeId)
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, "this host has lost its lease. Try again in a moment");
        }

        return new Claim
        {
            Work = command.Work,
            Key = command.Key,
            LeaseId = lease.Id,
            NodeId = lease.NodeId,

            // Copy the record to drop unknown fields, so that a host cannot store unvalidated data.
            Lock = new() { Name = sent.Name, OnlyIfFree = sent.OnlyIfFree },
        };
    }

    private SwarmException? GetLimitError(WorkStatus work, ClaimRules rules)
    {
        long count = WorkProblems.CountOpen(work);
        if (!rules.IsHeldByCaller)
        {
            return count >= GetMaxCount(work, rules) ? GetFullError(work, isByCount: true) : GetByteLimitError(work, rules);
        }

        // Locks must remain available even when jobs and keys have used up their space.
        long maxBySize = Space.GetPool(rules.Kind) / 2 / LockBytes;
        if (count < Math.Min(ClaimLimits.MaxLocks, Math.Min(maxBySize, Space.MaxKeys)))
        {
            return null;
        }

        string message =
            $"{ClaimIds.Describe(work.Work)} is full: it has {count} holders and waiters. Dispose every lock, and wait for fewer at once";
        if (count < ClaimLimits.MaxLocks)
        {
            message = maxBySize < Space.MaxKeys ? Space.AddAdvice(message, rules.Kind) : Space.AddOption(message);
        }

        return new SwarmException(SwarmErrorCode.ResourceExhausted, message);
    }

    private long GetMaxCount(WorkStatus work, ClaimRules rules) => WorkProblems.GetMaxCount(Space, work, rules.IsKeySet ? Keys : 0);

    private SwarmException? GetByteLimitError(WorkStatus work, ClaimRules rules) =>
        work.Bytes < Space.GetLimit(rules.Kind, work.Bytes, ClaimRecords.GetUsed(claims.Counters, rules))
            ? null
            : GetFullError(work, isByCount: false);

    private SwarmException GetFullError(WorkStatus work, bool isByCount)
    {
        if (!_fullErrors.TryGetValue((work.Work, isByCount), out SwarmException? error))
        {
            string use = isByCount
                ? WorkProblems.DescribeCount(Space, work, GetMaxCount(work, ClaimRules.Of(work.Work)))
                : WorkProblems.DescribeBytes(claims.Store, Space, work, claims.Counters);
            error = new SwarmException(SwarmErrorCode.ResourceExhausted, $"{ClaimIds.Describe(work.Work)} is full: {use}");
            _fullErrors.Add((work.Work, isByCount), error);
        }

        return error;
    }

    // Keep a running estimate. The controller writes exact totals only after the turn's commands.
    private void AddBytes(WorkStatus work, int bytes)
    {
        work.Bytes += bytes;
        if (ClaimRules.Of(work.Work).IsJob)
        {
            claims.Counters.JobBytes += bytes;
        }
        else
        {
            claims.Counters.OtherBytes += bytes;
        }
    }

    private void Cancel(string work, Claim? stored, ClaimRules rules)
    {
        GetWorkWithDynamicKeys(work, rules);
        if (stored is not null && rules.IsHeldByCaller && stored.NodeId != caller.NodeId)
        {
            // The requester would not be notified and would wait forever.
            throw WrongState(stored, "belongs to another host. An operator can revoke a held lock");
        }

        if (stored is not null)
        {
            claims.Cancel(stored);
        }
    }

    private void Delete(Claim? stored)
    {
        if (stored?.State == State.Running)
        {
            throw WrongState(
                stored,
                stored.Stop == Stop.Cancel ? "was canceled but is still running. Delete it once it stops" : "is running. Cancel it first"
            );
        }

        if (stored is not null)
        {
            claims.Delete(stored);
        }
    }

    // Most jobs are removed as soon as they succeed, so only the history has their data.
    private bool EraseHistory(ClaimCommand command)
    {
        bool hasErased = false;
        foreach (string work in KindDeclarations.GetOtherNames(command.Work, FindWork).Prepend(command.Work))
        {
            hasErased |= claims.EraseData(work, command.Key);
        }

        return hasErased;
    }

    private void Retry(Claim stored, long keepMs)
    {
        if (stored.State == State.Succeeded)
        {
            throw WrongState(stored, "has already succeeded. To rerun it, delete it and enqueue it again");
        }

        if (stored.Stop == Stop.Cancel)
        {
            throw WrongState(stored, "was canceled but is still running. Retry it once it stops");
        }

        if (stored.Job is { } job)
        {
            job.KeepMs = Math.Max(job.KeepMs, keepMs);
            job.RunAtMs = 0;
            job.UnreadableBy.Clear();
        }

        if (stored.State == State.Waiting)
        {
            if (stored.CountLostHosts() >= CrashPolicy.MaxCrashes)
            {
                // The lost hosts may never return. Dropping the oldest allows one more attempt while keeping the job a suspect.
                stored.Crashes.LostLeaseIds.RemoveAt(0);
            }

            claims.Release(stored);
        }
        else if (stored.State == State.Failed && ClaimRules.Of(stored.Work).RunsIndefinitely)
        {
            claims.EndQuarantine(stored);
        }
        else if (stored.State != State.Running)
        {
            RelinkToPredecessor(stored);
            claims.ReturnToBatch(stored);
            stored.Failures = 0;
            stored.Crashes?.CrashCount = 0;
            stored.Error = "";
            stored.Job?.ErrorType = "";
            claims.Enqueue(stored);
        }
    }

    private void Revoke(Claim stored, long fencingToken, ClaimRules rules)
    {
        RequireOperator();
        if (stored.State != State.Running)
        {
            throw WrongState(stored, "has no holder");
        }

        if (stored.FencingToken != fencingToken)
        {
            throw WrongState(stored, "has just changed holders. Check whether you still need to revoke it");
        }

        stored.FailedNodeId = stored.NodeId;
        stored.NodeId = "";
        if (rules.IsJob && stored.Stop != Stop.Cancel)
        {
            claims.Fail(stored, "an operator revoked the job from its host");
        }
        else
        {
            claims.Release(stored);
        }
    }

    private void RemoveWork(WorkStatus work)
    {
        RequireOperator();
        if (ClaimRecords.GetAllLeases(claims.Store).Any(lease => !lease.IsExpired && lease.Offers.Any(offer => offer.Work == work.Work)))
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"a host still registers {ClaimIds.Describe(work.Work)}. Remove it from the code, and wait for that host's lease to expire"
            );
        }

        work.IsRemoved = true;
    }

    private void RequireOperator()
    {
        bool isWorker = caller.Role != CallerRole.Manager && claims.Store.Get<Node>(caller.NodeId) is not null;
        if (isWorker || caller.Role == CallerRole.Worker)
        {
            throw new SwarmException(
                SwarmErrorCode.PermissionDenied,
                "a worker cannot revoke work from other hosts. Use a manager or a client file"
            );
        }
    }
}
