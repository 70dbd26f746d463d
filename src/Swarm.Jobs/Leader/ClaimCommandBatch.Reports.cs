// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Core;
using Action = Swarm.Api.Ext.ClaimCommand.ActionOneofCase;
using Failure = Swarm.Api.Ext.ClaimCommand.Types.Failure;
using Outcome = Swarm.Api.Ext.JobRun.Types.Outcome;
using State = Swarm.Api.Ext.Claim.Types.State;
using Stop = Swarm.Api.Ext.Claim.Types.Stop;

namespace Swarm.Jobs;

// The commands that only a claim's holder can send.
internal sealed partial class ClaimCommandBatch
{
    private const int MaxUnreadableBy = 64;
    private const int TraceIdLength = 32;

    private static void ValidateReport(ClaimCommand report)
    {
        Failure? failure = report.Failed ?? report.Unreadable;
        ByteString? data = report.Checkpoint?.Data ?? report.Succeeded?.Result;
        JobRun? run = failure?.Run ?? report.Succeeded?.Run ?? report.Released?.Run;
        ValidateDelay(failure?.DelayMs ?? report.Released?.DelayMs ?? 0);
        ClaimErrors.Require(data is not { Length: > ClaimLimits.MaxResultBytes }, "the data is too large");
        ClaimErrors.Require(report.Progress is not { Text.Length: > ClaimLimits.MaxKeyLength }, "the progress text is too long");
        ClaimErrors.Require(failure is not { ErrorType.Length: > ClaimLimits.MaxKeyLength }, "the error type name is too long");
        bool isTooLarge =
            run?.Error.Length > ClaimLimits.MaxMessagesLength
            || failure?.Error.Length > ClaimLimits.MaxErrorLength
            || failure?.StackTrace.Length > ClaimLimits.MaxStackTraceLength;
        ClaimErrors.Require(!isTooLarge, "the exception is too large");
    }

    private void ApplyReport(ClaimCommand report, Claim? stored)
    {
        ValidateReport(report);
        if (report.ActionCase == Action.Checkpoint)
        {
            SaveCheckpoint(RequireHeld(stored, report, "its checkpoint was not saved. Stop the work"), report.Checkpoint);
            return;
        }

        if (report.ActionCase is Action.Starting or Action.Survived or Action.ClearCrashes)
        {
            UpdateSuspect(RequireHeld(stored, report, "it must not run here"), report.ActionCase);
            return;
        }

        // A report can arrive twice, or after the claim has been reassigned.
        if (!IsLastHolder(stored, report))
        {
            return;
        }

        switch (report.ActionCase)
        {
            case Action.Progress:
                // ClaimService keeps it in memory.
                break;
            case Action.Extend when stored is { State: State.Running, IsLong: false }:
                stored.IsLong = true;
                claims.Write(stored);
                break;
            case Action.Started when stored.Job.Permit is not null:
                claims.UsePermit(stored);
                claims.Write(stored);
                break;
            case Action.Returned:
                stored.Keyed.HasReturned = stored.State == State.Running;
                claims.Write(stored);
                break;
            case Action.Succeeded:
                OnSucceeded(stored, report.Succeeded);
                break;
            case Action.Failed:
                OnFailed(stored, report.Failed, isUnreadable: false);
                break;
            case Action.Unreadable:
                OnFailed(stored, report.Unreadable, isUnreadable: true);
                break;
            case Action.Released:
                OnReleased(stored, report.Released);
                break;
        }
    }

    private bool IsLastHolder([NotNullWhen(true)] Claim? stored, ClaimCommand report) =>
        stored is { NodeId.Length: > 0 } && stored.NodeId == caller.NodeId && stored.FencingToken == report.FencingToken;

    private Claim RequireHeld(Claim? stored, ClaimCommand report, string consequence) =>
        IsLastHolder(stored, report) && stored.State == State.Running
            ? stored
            : throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"{DescribeTarget(report)} no longer belongs to this host, so {consequence}"
            );

    private void SaveCheckpoint(Claim stored, ClaimCommand.Types.Checkpoint sent)
    {
        // A call that has timed out can arrive after a later one.
        if (sent.Number <= stored.CheckpointNumber)
        {
            return;
        }

        ClaimRules rules = ClaimRules.Of(stored.Work);
        int growth = sent.Data.Length - (rules.IsJob ? stored.Job.Checkpoint : stored.Keyed.Checkpoint).Length;
        WorkStatus work = GetWork(stored.Work);

        // Jobs in a full queue must still be able to finish.
        bool mayGrow = rules.IsJob && !Space.IsOverfull(work.Bytes, claims.Counters.JobBytes);
        if (growth > 0 && !mayGrow && GetByteLimitError(work, rules) is { } limit)
        {
            throw limit;
        }

        AddBytes(work, growth);
        if (rules.IsJob)
        {
            stored.Job.Checkpoint = sent.Data;
        }
        else
        {
            stored.Keyed.Checkpoint = sent.Data;
        }

        stored.CheckpointNumber = sent.Number;
        claims.Write(stored);
    }

    private void UpdateSuspect(Claim stored, Action action)
    {
        stored.Crashes?.MustConfirmStart = false;
        if (action == Action.Survived)
        {
            stored.Crashes?.IsOnProbation = false;
        }
        else if (action == Action.ClearCrashes)
        {
            ClaimTransaction.ClearCrashes(stored);
        }

        claims.Write(stored);
    }

    // During a deployment, only upgraded hosts may be able to deserialize a new job.
    private bool TryPassToAnotherHost(Claim stored)
    {
        if (stored.Job.UnreadableBy.Count == MaxUnreadableBy || ClaimRecords.FindLease(claims.Store, stored.LeaseId) is not { } holder)
        {
            return false;
        }

        if (!stored.Job.UnreadableBy.Contains(holder.ProcessId))
        {
            stored.Job.UnreadableBy.Add(holder.ProcessId);
            _leases ??= [.. ClaimRecords.GetAllLeases(claims.Store).Where(static lease => !lease.IsExpired)];
            return _leases.Exists(lease =>
                !stored.Job.UnreadableBy.Contains(lease.ProcessId) && lease.Offers.Any(o => o.Work == stored.Work)
            );
        }

        return false;
    }

    private void SetError(Claim stored, string error, string type)
    {
        int growth = error.Length + type.Length - stored.Error.Length - (stored.Job?.ErrorType.Length ?? 0);
        if (growth > 0 && FindWork(stored.Work) is { } work)
        {
            if (ClaimRules.Of(work.Work).IsJob && Space.IsOverfull(work.Bytes, claims.Counters.JobBytes))
            {
                stored.Error = "";
                stored.Job?.ErrorType = "";
                stored.FailedNodeId = "";
                return;
            }

            AddBytes(work, growth);
        }

        stored.Error = error;
        stored.Job?.ErrorType = type;
    }

    // Adds the host's measurements to the job's last attempt.
    private JobRun RecordAttempt(Claim claim, JobRun? measured, string stackTrace)
    {
        // The result can arrive after the lease has expired.
        JobRun attempt = claim.Job.LastRun ??= new();
        attempt.Outcome = Outcome.Running;
        attempt.DurationMs = measured is not null && IsValidDelay(measured.DurationMs) ? measured.DurationMs : 0;
        attempt.TraceId = measured?.TraceId is { Length: TraceIdLength } id && id.All(char.IsAsciiHexDigitLower) ? id : "";
        attempt.StackTraceId = claims.AddStackTrace(claim.Work, UntrustedText.SanitizeLines(stackTrace));
        return attempt;
    }

    // Returns the details that are stored only in the history.
    private JobRun RecordUnfinishedAttempt(Claim claim, JobRun? measured, string stackTrace)
    {
        JobRun attempt = RecordAttempt(claim, measured, stackTrace);

        // If there was no space for the error, keep the attempt only in the history too.
        bool hasRoom = claim.Error.Length > 0;
        claim.Job.LastRun = hasRoom ? attempt : null;
        return (hasRoom ? new JobRun() : attempt).WithError(UntrustedText.SanitizeLines(measured?.Error ?? ""));
    }

    private void OnSucceeded(Claim stored, ClaimCommand.Types.Success success)
    {
        stored.FailedNodeId = "";
        stored.NodeId = "";
        SetError(stored, "", "");
        RecordAttempt(stored, success.Run, stackTrace: "");

        JobRecord job = stored.Job;
        int bytes = job.Arguments.Length + job.Headers.Length + success.Result.Length;

        // A failure handler's job has the data of another job, and would keep it after that one is deleted.
        JobRun? details =
            success.Run is { HasData: true } && job.Failure is null && bytes <= ClaimLimits.MaxHistoryDataBytes
                ? new JobRun
                {
                    HasData = true,
                    Arguments = job.Arguments,
                    Headers = job.Headers,
                    Result = success.Result,
                }
                : null;
        if (!success.Result.IsEmpty)
        {
            details ??= new JobRun();
            details.ReturnedResult = true;
        }

        job.Result = success.Result;
        job.Arguments = ByteString.Empty;
        job.Headers = ByteString.Empty;
        job.Checkpoint = ByteString.Empty;
        claims.End(stored, State.Succeeded, details);
    }

    private void OnReleased(Claim stored, ClaimCommand.Types.Release release)
    {
        stored.FailedNodeId = release.IsHostFull ? stored.NodeId : "";
        stored.NodeId = "";
        if (release.IsHostFull)
        {
            // The job never started, so it does not count toward a rate limit.
            stored.Job?.Permit = null;
        }

        JobRun? details = null;
        if (stored.Job is not null && stored.State == State.Running && release.Run is not null)
        {
            details = RecordUnfinishedAttempt(stored, release.Run, stackTrace: "");
        }
        else if (stored.Job is not null)
        {
            // Either the handler never started, or the attempt was already recorded when its lease expired.
            if (stored.Job is { LastRun.Outcome: Outcome.Running, Attempts: > 0 })
            {
                stored.Job.Attempts--;
            }

            stored.Job.LastRun = null;
        }
        else if (release.ClearsFailures)
        {
            stored.Failures = 0;
            stored.Error = "";
        }

        claims.Release(stored, release.DelayMs, details);
    }

    private void OnFailed(Claim stored, Failure failure, bool isUnreadable)
    {
        if (isUnreadable && TryPassToAnotherHost(stored))
        {
            stored.NodeId = "";
            claims.Release(stored);
            return;
        }

        stored.FailedNodeId = stored.NodeId;
        stored.NodeId = "";
        stored.Failures = failure.Failures;
        SetError(stored, UntrustedText.Sanitize(failure.Error), stored.Job is null ? "" : UntrustedText.Sanitize(failure.ErrorType));
        if (stored.Job is not { } job)
        {
            // A key that keeps throwing exceptions never runs long enough to pass its probation.
            if (stored.Crashes is { } crashes && !CrashPolicy.IsRecent(crashes.LastCrashMs, claims.NowMs))
            {
                ClaimTransaction.ClearCrashes(stored);
            }

            claims.Release(stored, failure.DelayMs);
            return;
        }

        JobRun details = RecordUnfinishedAttempt(stored, failure.Run, failure.StackTrace);
        bool isOvertaken = job.Occurrence is { RetryUntilMs: > 0 } occurrence && occurrence.RetryUntilMs <= claims.NowMs + failure.DelayMs;
        if (stored.Stop == Stop.Cancel)
        {
            claims.End(stored, State.Canceled, details);
        }
        else if (failure.IsFinal || isOvertaken)
        {
            stored.IsFailedByLeader = isUnreadable || !failure.IsFinal;
            claims.End(stored, State.Failed, details);
        }
        else
        {
            claims.EndRun(stored, Outcome.Retried, details);
            if (job is { Group.Length: > 0, FailingSinceMs: 0 })
            {
                job.FailingSinceMs = claims.NowMs;
            }

            claims.Release(stored, failure.DelayMs);
        }
    }
}
