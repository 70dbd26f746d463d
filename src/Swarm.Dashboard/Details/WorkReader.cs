// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Rows;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Dashboard.Details;

/// <summary>Reads queues, keyed work, leader-only work and locks. Thread-safe.</summary>
/// <param name="client">Calls the leader.</param>
internal sealed class WorkReader(WorkOperations client)
{
    private const int MaxClaimsOfState = 100;

    /// <summary>Reads the numbers of all work. The leader reads no claim for this.</summary>
    public async Task<IReadOnlyList<WorkRow>> ListAsync(CancellationToken cancel)
    {
        try
        {
            return [.. (await client.ListAsync(cancel)).Select(CreateRow)];
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.Unimplemented)
        {
            // SwarmKit's managers have no such work.
            return [];
        }
    }

    /// <summary>Reads one work with the claim of a key. If the key is empty, reads the first claims of each state.</summary>
    public async Task<WorkDetails> ReadAsync(string id, string key, CancellationToken cancel)
    {
        WorkRow work = CreateRow(await client.ResolveAsync(id, cancel));
        List<Claim> claims = key.Length == 0 ? await ReadFirstAsync(work, cancel) : await FindAsync(work, key, cancel);

        // A claim can change its state between two calls.
        return new WorkDetails(work, [.. claims.DistinctBy(static c => c.Key).Select(CreateRow)]);
    }

    private static WorkRow CreateRow(WorkSummary work)
    {
        // A lock that was not free is no failure.
        long failed = work.Kind == WorkKind.Lock ? 0 : work.Failed;
        WorkSchedule? schedule = work.Schedule is null ? null : CreateSchedule(work.Schedule);
        return new WorkRow(work.Id, Texts.Of(work.Kind), work.Name, work.Hosts, work.Waiting, work.Running, failed, work.IsPaused, schedule)
        {
            Problem = Texts.OrNull(work.Problem),
        };
    }

    private static WorkSchedule CreateSchedule(ScheduleStatus status) =>
        new(
            status.Rule,
            status.Next?.ToDateTimeOffset(),
            Texts.OrNull(status.Problem),
            [.. status.History.Reverse().Select(ScheduleRecords.Describe)]
        );

    private static ClaimRow CreateRow(Claim claim)
    {
        string key = ClaimIds.GetKind(claim.Work) switch
        {
            WorkKind.Lock => claim.Group,
            WorkKind.LeaderOnly => "",
            _ => claim.Key,
        };

        // The node of a lost host stays in the claim, but it is no longer the holder.
        string node = claim switch
        {
            { LeaseId.Length: > 0 } => claim.NodeId,
            { State: State.Failed } => claim.FailedNodeId,
            _ => "",
        };
        DateTimeOffset since = DateTimeOffset.FromUnixTimeMilliseconds(claim.SinceMs);
        return new ClaimRow(claim.Key, key, Texts.Of(claim.State), since)
        {
            Node = Texts.OrNull(node),
            NotBefore = claim is { State: State.Waiting, DelayMs: > 0 } ? since.AddMilliseconds(claim.DelayMs) : null,
            WaitsFor = Texts.OrNull(WaitReasons.Describe(claim.WaitReason)),
            IsStopping = claim is { State: State.Running, Stop: not Claim.Types.Stop.None },
            Failures = claim.Failures,
            Error = Texts.OrNull(claim.Error),
        };
    }

    private async Task<List<Claim>> ReadFirstAsync(WorkRow work, CancellationToken cancel)
    {
        (State State, long Count)[] states = [(State.Failed, work.Failed), (State.Running, work.Running), (State.Waiting, work.Waiting)];
        var claims = new List<Claim>();
        foreach ((State state, long count) in states.Where(static s => s.Count > 0))
        {
            // The leader searches until it reaches the limit. With more than the count, it would always read all claims.
            claims.AddRange(await client.ListClaimsAsync(work.Id, state, (int)Math.Min(count, MaxClaimsOfState), cancel));
        }

        return claims;
    }

    private async Task<List<Claim>> FindAsync(WorkRow work, string key, CancellationToken cancel)
    {
        try
        {
            return [await client.GetClaimAsync(work.Id, key, cancel)];
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.NotFound)
        {
            return [];
        }
    }
}
