// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Store;

namespace Swarm.Jobs;

/// <summary>
/// Applies each numbered command of a host at most once, however often it is resent (client sessions, Raft thesis section 6.3). A session
/// is only written along with a new lease or with the changes it records, so it never costs a log entry. Pure.
/// </summary>
internal static class HostSessions
{
    /// <summary>A call stops executing commands once its distinct results reach this size. The host sends the rest again.</summary>
    public const int MaxResultBytes = 16 * 1024;

    // Some errors quote the caller's input.
    private const int MaxErrorLength = 4_000;

    /// <summary>Continues or opens the session of the process that is creating a lease, and removes expired sessions.</summary>
    /// <returns>The session id.</returns>
    public static long Open(IStoreTransaction tx, HostLease created)
    {
        HashSet<long> inUse = [.. ClaimRecords.GetAllLeases(tx).Where(static l => !l.IsExpired).Select(static l => l.SessionId)];
        HostSession? own = null;
        foreach (HostSession session in ClaimRecords.GetAllSessions(tx).ToList())
        {
            bool isSameNode = session.NodeId == created.NodeId;
            if (isSameNode && session.ProcessId == created.ProcessId)
            {
                own = session;
            }
            else if (!inUse.Contains(session.Id) && (isSameNode || tx.Get<Node>(session.NodeId) is null))
            {
                ClaimRecords.RemoveSession(tx, session.Id);
            }
        }

        if (own is null)
        {
            own = new HostSession
            {
                Id = created.Position,
                NodeId = created.NodeId,
                ProcessId = created.ProcessId,
            };
            ClaimRecords.Write(tx, own);
        }

        return own.Id;
    }

    /// <summary>Executes the commands of a call. Those that the session has already applied get their original results instead.</summary>
    /// <exception cref="SwarmException">The call is malformed, or its session has expired.</exception>
    public static ClaimResults Execute(ClaimTransaction claims, ClaimCommandBatch batch, ClaimCommands call, string nodeId)
    {
        ClaimErrors.Require(call.Sequence.CommandNumbers.Count == call.Commands.Count, "each command must have one sequence number");
        if (ClaimRecords.FindSession(claims.Store, call.Sequence.SessionId) is not { } session || session.NodeId != nodeId)
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, "this host's session has expired")
            {
                Reason = FeatureContext.SessionExpiredReason,
            };
        }

        // The host resends its oldest commands first, so results for commands missing from this call can be discarded.
        ulong applied = session.LastNumber;
        Dictionary<ulong, ClaimResult> earlier = TakeResults(session);
        var outcomes = new Dictionary<ClaimResult, HostSession.Types.Outcome>();
        var results = new ClaimResults();
        int bytes = 0;
        for (int i = 0; i < call.Commands.Count && batch.HasRoom(i) && bytes < MaxResultBytes; i++)
        {
            ulong number = call.Sequence.CommandNumbers[i];
            bool isResend = number > 0 && number <= applied;
            ClaimResult result = isResend ? earlier.GetValueOrDefault(number, ClaimCommandBatch.Success) : batch.Execute(call.Commands[i]);
            results.Results.Add(result);
            session.LastNumber = Math.Max(session.LastNumber, number);
            if (number > 0 && result.CalculateSize() > 0)
            {
                Remember(number, Summarize(result));
            }
        }

        // Commands that changed nothing can safely run again, so rejections and duplicate ids stay out of the log.
        batch.Complete();
        if (claims.HasWrites && session.LastNumber > applied)
        {
            ClaimRecords.Write(claims.Store, session);
        }

        return results;

        void Remember(ulong number, ClaimResult result)
        {
            if (!outcomes.TryGetValue(result, out HostSession.Types.Outcome? outcome))
            {
                outcome = new HostSession.Types.Outcome { Result = result };
                outcomes.Add(result, outcome);
                session.Outcomes.Add(outcome);
                bytes += result.CalculateSize();
            }

            outcome.Numbers.Add(number);
        }
    }

    /// <summary>Reduces a result to what is stored for a resend. Claims can be large and confidential.</summary>
    public static ClaimResult Summarize(ClaimResult result) =>
        result
            .WithClaim(result.Claim is { } claim ? Summarize(claim) : null)
            .WithError(result.Error[..Math.Min(result.Error.Length, MaxErrorLength)]);

    private static Claim Summarize(Claim claim)
    {
        var summary = new Claim
        {
            Work = claim.Work,
            State = claim.State,
            Explanation = new(),
        };
        return claim.KindCase switch
        {
            Claim.KindOneofCase.Job => summary.WithJob(new()),
            Claim.KindOneofCase.Keyed => summary.WithKeyed(new()),
            _ => summary.WithLock(new()),
        };
    }

    private static Dictionary<ulong, ClaimResult> TakeResults(HostSession session)
    {
        var results = new Dictionary<ulong, ClaimResult>();
        foreach (HostSession.Types.Outcome outcome in session.Outcomes)
        {
            foreach (ulong number in outcome.Numbers)
            {
                results[number] = outcome.Result;
            }
        }

        session.Outcomes.Clear();
        return results;
    }
}
