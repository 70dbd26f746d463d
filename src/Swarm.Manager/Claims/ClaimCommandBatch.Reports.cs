// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Core.Internal;
using Action = Swarm.Api.Ext.ClaimCommand.Types.Action;
using Outcome = Swarm.Api.Ext.JobRun.Types.Outcome;
using State = Swarm.Api.Ext.Claim.Types.State;
using Stop = Swarm.Api.Ext.Claim.Types.Stop;

namespace Swarm.Manager;

// The commands that only a claim's holder can send.
internal sealed partial class ClaimCommandBatch
{
    private const int MaxUnreadableBy = 64;
    private const int TraceIdLength = 32;

    private bool IsLastHolder([NotNullWhen(true)] Claim? stored, Claim sent) =>
        stored is { NodeId.Length: > 0 } && stored.NodeId == caller.NodeId && stored.FencingToken == sent.FencingToken;

    private void SaveCheckpoint(Claim sent, Claim? stored)
    {
        if (!IsLastHolder(stored, sent) || stored.State != State.Running)
        {
            throw WrongState(sent, "no longer belongs to this host, so its checkpoint was not saved. Stop the work");
        }

        // A call that has timed out can arrive after a later one.
        if (sent.CheckpointNumber <= stored.CheckpointNumber)
        {
            return;
        }

        ClaimRules rules = ClaimRules.Of(sent.Work);
        int growth = sent.Data.Length - (rules.IsJob ? stored.Checkpoint : stored.Data).Length;
        WorkStatus work = GetWork(sent.Work);

        // The jobs of a full queue must be able to end.
        bool mayGrow = rules.IsJob && !Space.IsOverfull(work.Bytes, claims.Counters.JobBytes);
        if (growth > 0 && !mayGrow && FindByteLimit(work, rules) is { } limit)
        {
            throw limit;
        }

        AddBytes(work, growth);
        if (rules.IsJob)
        {
            stored.Checkpoint = sent.Data;
        }
        else
        {
            stored.Data = sent.Data;
        }

        stored.CheckpointNumber = sent.CheckpointNumber;
        claims.Write(stored);
    }

    private void Extend(Claim sent, Claim? stored)
    {
        if (IsLastHolder(stored, sent) && stored is { State: State.Running, IsLong: false })
        {
            stored.IsLong = true;
            claims.Write(stored);
        }
    }

    private void OnStarted(Claim sent, Claim? stored)
    {
        if (IsLastHolder(stored, sent) && stored.Permit is not null)
        {
            claims.UsePermit(stored);
            claims.Write(stored);
        }
    }

    private void UpdateSuspect(ClaimCommand report, Claim? stored)
    {
        if (!IsLastHolder(stored, report.Claim) || stored.State != State.Running)
        {
            throw WrongState(report.Claim, "no longer belongs to this host");
        }

        stored.MustConfirmStart = false;
        stored.IsOnProbation &= report.Action != Action.Survived;
        if (report is { Action: Action.Survived, IsFinal: true })
        {
            ClaimTransaction.ClearCrashes(stored);
        }

        claims.Write(stored);
    }

    // During a deployment, only the hosts with the new version can read a new job.
    private bool TryPassOn(Claim stored)
    {
        if (stored.UnreadableBy.Count == MaxUnreadableBy || ClaimRecords.FindLease(claims.Store, stored.LeaseId) is not { } holder)
        {
            return false;
        }

        if (!stored.UnreadableBy.Contains(holder.ProcessId))
        {
            stored.UnreadableBy.Add(holder.ProcessId);
            _leases ??= [.. ClaimRecords.GetAllLeases(claims.Store).Where(static lease => !lease.HasEnded)];
            return _leases.Exists(lease => !stored.UnreadableBy.Contains(lease.ProcessId) && lease.Offers.Any(o => o.Work == stored.Work));
        }

        return false;
    }

    private void SetError(Claim stored, string error, string type)
    {
        int growth = error.Length + type.Length - stored.Error.Length - stored.ErrorType.Length;
        if (growth > 0 && FindWork(stored.Work) is { } work)
        {
            if (ClaimRules.Of(work.Work).IsJob && Space.IsOverfull(work.Bytes, claims.Counters.JobBytes))
            {
                stored.Error = "";
                stored.ErrorType = "";
                stored.FailedNodeId = "";
                return;
            }

            AddBytes(work, growth);
        }

        stored.Error = error;
        stored.ErrorType = type;
    }

    // Adds what the host has measured to the attempt of a job. Returns what only the history keeps.
    private JobRun ReadRun(ClaimCommand report, Claim job)
    {
        JobRun sent = report.Run ?? new();

        // The result can arrive after the end of the lease.
        JobRun attempt = job.LastRun ??= new();
        attempt.Outcome = Outcome.Running;
        attempt.DurationMs = IsValidDelay(sent.DurationMs) ? sent.DurationMs : 0;
        attempt.TraceId = sent.TraceId is { Length: TraceIdLength } id && id.All(char.IsAsciiHexDigitLower) ? id : "";
        attempt.StackTraceId = claims.AddStackTrace(job.Work, ForeignText.CleanLines(report.StackTrace));
        if (report.Action != Action.Succeeded)
        {
            // A job that has no room for its error has none for its attempt. Then only the history has both.
            bool hasRoom = job.Error.Length > 0;
            job.LastRun = hasRoom ? attempt : null;
            return (hasRoom ? new JobRun() : attempt).WithError(ForeignText.CleanLines(sent.Error));
        }

        ByteString result = report.Claim.Data;
        return sent.HasData && job.Data.Length + job.Headers.Length + result.Length <= ClaimLimits.MaxHistoryDataBytes
            ? new JobRun
            {
                HasData = true,
                Arguments = job.Data,
                Headers = job.Headers,
                Result = result,
            }
            : new JobRun();
    }

    private void Report(ClaimCommand command, Claim stored, ClaimRules rules)
    {
        if (command.Action == Action.Returned)
        {
            stored.HasReturned = stored.State == State.Running;
            claims.Write(stored);
            return;
        }

        if (command.Action == Action.Unreadable && TryPassOn(stored))
        {
            stored.NodeId = "";
            claims.Release(stored);
            return;
        }

        Claim sent = command.Claim;
        bool hasFailed = command.Action is Action.Failed or Action.Unreadable;
        bool isOvertaken =
            hasFailed && stored.Planned is { RetryUntilMs: > 0 } planned && planned.RetryUntilMs <= claims.NowMs + sent.DelayMs;
        stored.FailedNodeId = hasFailed ? stored.NodeId : "";
        stored.NodeId = "";
        stored.Failures = sent.Failures;
        SetError(stored, ForeignText.Clean(sent.Error), rules.IsJob ? ForeignText.Clean(sent.ErrorType) : "");
        JobRun? details = rules.IsJob ? ReadRun(command, stored) : null;
        if (rules.IsJob && command.Action == Action.Succeeded)
        {
            stored.Data = sent.Data;
            stored.Headers = ByteString.Empty;
            stored.Checkpoint = ByteString.Empty;
            claims.End(stored, State.Succeeded, details);
        }
        else if (rules.IsJob && (command.IsFinal || isOvertaken) && stored.Stop != Stop.Cancel)
        {
            stored.IsFailedByLeader = command.Action == Action.Unreadable || !command.IsFinal;
            claims.End(stored, State.Failed, details);
        }
        else
        {
            if (hasFailed && stored.Stop != Stop.Cancel)
            {
                claims.EndRun(stored, Outcome.Retried, details);
            }

            if (hasFailed && stored is { Group.Length: > 0, FailingSinceMs: 0 })
            {
                stored.FailingSinceMs = claims.NowMs;
            }

            // A key that keeps throwing exceptions never runs long enough to pass its probation.
            if (hasFailed && rules.IsEndless && !CrashPolicy.IsRecent(stored.LastCrashMs, claims.NowMs))
            {
                ClaimTransaction.ClearCrashes(stored);
            }

            claims.Release(stored, sent.DelayMs);
        }
    }
}
