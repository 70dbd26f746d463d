// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Action = Swarm.Api.Ext.ClaimCommand.Types.Action;
using State = Swarm.Api.Ext.Claim.Types.State;
using Stop = Swarm.Api.Ext.Claim.Types.Stop;

namespace Swarm.Manager;

/// <summary>Executes the commands of one call. Each command checks everything before its first write, so it fails alone. Not thread-safe.</summary>
internal sealed partial class ClaimCommandBatch(ClaimTransaction claims, ICallerIdentity caller, ManagerStatusList managers)
{
    // The size of the claim of a lock.
    private const int LockBytes = 300;

    public static readonly ClaimResult Success = new();

    private readonly SortedDictionary<string, WorkStatus> _work = new(StringComparer.Ordinal);

    // A flood can have thousands of rejections in each second. To describe or throw each one would keep the writer busy.
    private readonly Dictionary<(string Work, bool IsByCount), SwarmException> _fullErrors = [];
    private ClaimSpace? _space;
    private List<HostLease>? _leases;

    private ClaimSpace Space => _space ??= ClaimRecords.GetSpace(claims.Store, managers.Members);

    /// <summary>Executes commands, until the transaction is full.</summary>
    public ClaimResults ExecuteAll(IEnumerable<ClaimCommand> commands)
    {
        var results = new ClaimResults { Results = { commands.TakeWhile((_, count) => HasRoom(count)).Select(Execute) } };
        Complete();
        return results;
    }

    /// <summary>Checks whether another command fits after <paramref name="count"/> commands.</summary>
    public bool HasRoom(int count) => count < ClaimLimits.MaxBatch && !claims.IsFull;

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
            Code = (int)RpcErrors.ToStatusCode(error.Code),
            Error = error.Message,
            Reason = error.Reason ?? "",
        };

    private static ClaimRules Validate(ClaimCommand command)
    {
        Claim? sent = command.Claim;
        LabelValues.Require(sent is not null && ClaimIds.IsValidWork(sent.Work), "the name of the work is not valid");
        LabelValues.Require(sent.Key.Length == 0 || ClaimIds.IsValidKey(sent.Key), "the key is too long, or has a control character");
        LabelValues.Require(sent.Group.Length == 0 || ClaimIds.IsValidKey(sent.Group), "the group is too long, or has a control character");
        LabelValues.Require(IsValidDelay(sent.DelayMs) && IsValidDelay(sent.KeepMs), "a time is negative, or longer than a year");
        int maxBytes = command.Action is Action.Add or Action.SetSchedule ? ClaimLimits.MaxArgumentBytes : ClaimLimits.MaxResultBytes;
        LabelValues.Require(sent.Data.Length <= maxBytes && sent.Error.Length <= ClaimLimits.MaxErrorLength, "the data is too large");
        LabelValues.Require(sent.Progress is not { Text.Length: > ClaimLimits.MaxKeyLength }, "the text of the progress is too long");
        LabelValues.Require(sent.ErrorType.Length <= ClaimLimits.MaxKeyLength, "the type of the error is too long");
        LabelValues.Require(
            command
                is { Run: not { Error.Length: > ClaimLimits.MaxMessagesLength }, StackTrace.Length: <= ClaimLimits.MaxStackTraceLength },
            "the exception is too large"
        );
        return ClaimRules.Of(sent.Work);
    }

    private static bool IsValidDelay(long milliseconds) => milliseconds >= 0 && milliseconds <= ClaimLimits.MaxDelay.TotalMilliseconds;

    private static SwarmException WrongState(Claim claim, string problem) =>
        new(SwarmErrorCode.FailedPrecondition, $"{ClaimIds.Describe(claim)} {problem}");

    private static Claim Require(Claim? stored, Claim sent) =>
        stored
        ?? throw new SwarmException(SwarmErrorCode.NotFound, $"{ClaimIds.Describe(sent)} does not exist")
        {
            Reason = ClaimReasons.ClaimNotFound,
        };

    private ClaimResult Apply(ClaimCommand command)
    {
        if (caller.Role == CallerRole.JobClient)
        {
            RequireEnqueueOrRead(command);
        }

        if (command.Action is >= Action.SetSchedule and <= Action.TriggerSchedule)
        {
            return ChangeSchedule(command);
        }

        ClaimRules rules = Validate(command);
        Claim sent = command.Claim;
        Claim? stored = claims.Find(ClaimIds.Of(sent));
        switch (command.Action)
        {
            case Action.Get:
            case Action.Watch when rules.Has(command.Action):
                return new ClaimResult { Claim = stored is null ? null : Read(stored) };
            case Action.Add:
                return rules.IsJob ? AddJob(command, stored) : Add(command, stored, rules);
            case Action.Cancel:
                Cancel(sent, stored, rules);
                break;
            case Action.Delete when rules.Has(command.Action):
                Delete(sent.State == State.Failed && stored?.State != State.Failed ? null : stored);
                break;
            case Action.Retry when rules.Has(command.Action):
                Retry(sent, Require(stored, sent));
                break;
            case Action.Revoke:
                Revoke(sent, Require(stored, sent), rules);
                break;
            case Action.Pause or Action.Resume when rules.Has(command.Action):
                GetWork(sent.Work).IsPaused = command.Action == Action.Pause;
                break;
            case Action.RemoveWork:
                RemoveWork(GetWork(sent.Work));
                break;
            case Action.Checkpoint when rules.Has(command.Action):
                SaveCheckpoint(sent, stored);
                break;
            case Action.Extend when rules.Has(command.Action):
                Extend(sent, stored);
                break;
            case Action.Started when rules.Has(command.Action):
                OnStarted(sent, stored);
                break;
            case Action.Starting or Action.Survived when rules.Has(command.Action):
                UpdateSuspect(command, stored);
                break;
            case Action.Progress when rules.Has(command.Action):
                // ClaimService keeps it in memory.
                break;
            case Action.CloseBatch when rules.Has(command.Action):
                claims.CloseBatch(ClaimIds.Of(sent));
                break;
            case Action.Returned or Action.Succeeded or Action.Failed or Action.Released or Action.Unreadable:
                // A report can arrive twice, or after another host has got the claim.
                if (IsLastHolder(stored, sent))
                {
                    Report(command, stored, rules);
                }

                break;
            default:
                throw new SwarmException(
                    SwarmErrorCode.InvalidArgument,
                    $"{ClaimIds.Describe(sent.Work)} has no action {command.Action}. Select a queue"
                );
        }

        return Success;
    }

    private static void RequireEnqueueOrRead(ClaimCommand command)
    {
        if (
            command.Action is not (Action.Add or Action.Get)
            || command
                is { IfExists: >= ClaimCommand.Types.IfExists.KeepWhileWaiting }
                    or { Claim.WaitsForBatch: true }
                    or { Claim.Batch.Length: > 0 }
            || ClaimIds.GetKind(command.Claim?.Work ?? "") != WorkKind.Queue
        )
        {
            throw new SwarmException(
                SwarmErrorCode.PermissionDenied,
                "this client may only enqueue jobs, and read their states. It cannot change a waiting job or a batch. Use another client file"
            );
        }
    }

    private Claim Read(Claim stored)
    {
        Claim claim = ClaimExplanation.AddTo(stored, FindWork(stored.Work), claims.Store.Now.ToDateTimeOffset());
        return caller.Role == CallerRole.JobClient ? ClaimExplanation.RemoveData(claim) : claim;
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
            $"no host has {ClaimIds.Describe(id)}. Check its name, and start a host with its code"
        )
        {
            Reason = ClaimReasons.WorkNotFound,
        };

    private WorkStatus GetWorkWithFreeKeys(string id, ClaimRules rules)
    {
        WorkStatus work = GetWork(id);
        if (work.Shards > 0 || rules.IsSingleton)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"{ClaimIds.Describe(id)} has fixed keys, so you cannot add or remove one"
            );
        }

        return work;
    }

    private ClaimResult Add(ClaimCommand command, Claim? stored, ClaimRules rules)
    {
        Claim sent = command.Claim;
        LabelValues.Require(sent.Key.Length > 0, "the key is empty");
        WorkStatus work = GetWorkWithFreeKeys(sent.Work, rules);
        if (stored is { Stop: Stop.Cancel } && rules.IsKeySet)
        {
            // The owner of the removed key is still stopping. The new key starts after that, without its checkpoints.
            stored.Stop = Stop.Move;
            stored.Data = ByteString.Empty;
            stored.CheckpointNumber = ulong.MaxValue;
            claims.Write(stored);
        }

        if (stored is not null)
        {
            return Success;
        }

        work.Limit = command.Limit > 0 ? command.Limit : work.Limit;
        if (FindLimit(work, rules) is { } limit)
        {
            return ToResult(limit);
        }

        AddBytes(work, claims.Enqueue(CreateClaim(sent, rules)));
        work.Waiting++;
        return Success;
    }

    private Claim CreateClaim(Claim sent, ClaimRules rules)
    {
        var claim = new Claim { Work = sent.Work, Key = sent.Key };
        if (rules.IsHeldByCaller)
        {
            LabelValues.Require(sent.Group.Length > 0, "the name of the lock is empty");
            LabelValues.Require(
                sent.Key.StartsWith(sent.LeaseId + "/", StringComparison.Ordinal),
                "the key of a lock begins with its lease"
            );
            if (ClaimRecords.FindLease(claims.Store, sent.LeaseId) is not { HasEnded: false } lease || lease.NodeId != caller.NodeId)
            {
                throw new SwarmException(SwarmErrorCode.Unavailable, "this host has lost its lease. Try again in a moment");
            }

            claim.Group = sent.Group;
            claim.LeaseId = lease.Id;
            claim.NodeId = lease.NodeId;
            claim.OnlyIfFree = sent.OnlyIfFree;
        }

        return claim;
    }

    private SwarmException? FindLimit(WorkStatus work, ClaimRules rules)
    {
        long count = WorkProblems.CountOpen(work);
        if (!rules.IsHeldByCaller)
        {
            return count >= WorkProblems.GetMaxCount(work) ? GetFullError(work, isByCount: true) : FindByteLimit(work, rules);
        }

        // Full queues and keys must not prevent locks.
        long maxLocks = Math.Min(ClaimLimits.MaxLocks, Space.GetPool(rules.Kind) / 2 / LockBytes);
        return count < maxLocks
            ? null
            : new SwarmException(
                SwarmErrorCode.ResourceExhausted,
                $"{ClaimIds.Describe(work.Work)} is full: it has {count} holders and waiters. Dispose each lock, and wait for fewer at a time"
            );
    }

    private SwarmException? FindByteLimit(WorkStatus work, ClaimRules rules) =>
        work.Bytes < Space.GetLimit(rules.Kind, work.Bytes, ClaimRecords.GetUsed(claims.Counters, rules))
            ? null
            : GetFullError(work, isByCount: false);

    private SwarmException GetFullError(WorkStatus work, bool isByCount)
    {
        if (!_fullErrors.TryGetValue((work.Work, isByCount), out SwarmException? error))
        {
            string use = WorkProblems.DescribeUse(claims.Store, Space, work, claims.Counters, isByCount);
            error = new SwarmException(SwarmErrorCode.ResourceExhausted, $"{ClaimIds.Describe(work.Work)} is full: {use}");
            _fullErrors.Add((work.Work, isByCount), error);
        }

        return error;
    }

    // The controller writes the exact numbers, but only after the commands of a turn.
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

    private void Cancel(Claim sent, Claim? stored, ClaimRules rules)
    {
        GetWorkWithFreeKeys(sent.Work, rules);
        if (stored is not null && rules.IsHeldByCaller && stored.NodeId != caller.NodeId)
        {
            // Its caller would not be notified, and would wait for ever.
            throw WrongState(stored, "belongs to another host. An operator can revoke a lock that is held");
        }

        if (stored is not null)
        {
            claims.Cancel(stored);
        }
    }

    private void Delete(Claim? stored)
    {
        if (stored is { State: State.Running })
        {
            throw WrongState(
                stored,
                stored.Stop == Stop.Cancel ? "was cancelled, but still runs. Delete it after its end" : "is running. Cancel it first"
            );
        }

        if (stored is not null)
        {
            claims.Delete(stored);
        }
    }

    private void Retry(Claim sent, Claim stored)
    {
        if (stored.State == State.Succeeded)
        {
            throw WrongState(stored, "has succeeded. To run it again, delete it and enqueue it");
        }

        if (stored.Stop == Stop.Cancel)
        {
            throw WrongState(stored, "was cancelled, but still runs. Retry it after its end");
        }

        stored.KeepMs = Math.Max(stored.KeepMs, sent.KeepMs);
        stored.UnreadableBy.Clear();
        if (stored.State == State.Waiting)
        {
            if (stored.CountLostHosts() >= ClaimLimits.MaxDeaths)
            {
                // The hosts may never return. Without the oldest one, the job stays a suspect, and gets one further attempt.
                stored.LostLeaseIds.RemoveAt(0);
            }

            stored.RunAtMs = 0;
            claims.Release(stored);
        }
        else if (stored.State == State.Failed && ClaimRules.Of(stored.Work).IsEndless)
        {
            claims.EndQuarantine(stored);
        }
        else if (stored.State != State.Running)
        {
            FollowAgain(stored);
            claims.ReturnToBatch(stored);
            stored.RunAtMs = 0;
            stored.Failures = 0;
            stored.Deaths = 0;
            stored.Error = "";
            stored.ErrorType = "";
            claims.Enqueue(stored);
        }
    }

    private void Revoke(Claim sent, Claim stored, ClaimRules rules)
    {
        RequireOperator();
        if (stored.State != State.Running)
        {
            throw WrongState(stored, "has no holder");
        }

        if (stored.FencingToken != sent.FencingToken)
        {
            throw WrongState(stored, "has just got another holder. Check whether you still need to revoke it");
        }

        stored.FailedNodeId = stored.NodeId;
        stored.NodeId = "";
        if (rules.IsJob && stored.Stop != Stop.Cancel)
        {
            claims.Fail(stored, "an operator has taken the job from its host");
        }
        else
        {
            claims.Release(stored);
        }
    }

    private void RemoveWork(WorkStatus work)
    {
        RequireOperator();
        if (ClaimRecords.GetAllLeases(claims.Store).Any(lease => !lease.HasEnded && lease.Offers.Any(offer => offer.Work == work.Work)))
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"a host has {ClaimIds.Describe(work.Work)}. Remove it from the code, and wait until its lease has ended"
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
                "a worker cannot take work from other hosts. Use a manager or a client file"
            );
        }
    }
}
