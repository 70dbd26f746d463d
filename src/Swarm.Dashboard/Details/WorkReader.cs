// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Rows;
using Swarm.Jobs;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Dashboard.Details;

/// <summary>Reads job kinds, keyed work, leader-only work and locks on behalf of one user. Thread-safe.</summary>
/// <param name="client">The client used to query the leader.</param>
/// <param name="privacy">Controls what the user may see.</param>
internal sealed class WorkReader(IWorkManager client, JobPrivacy privacy)
{
    private const int MaxClaimsPerState = 100;

    /// <summary>Lists the counts for all work. The leader answers without scanning claims.</summary>
    public async Task<IReadOnlyList<WorkRow>> ListAsync(CancellationToken cancel)
    {
        try
        {
            return [.. (await client.ListAsync(cancel)).Select(CreateRow)];
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.Unimplemented)
        {
            // SwarmKit managers don't implement this API.
            return [];
        }
    }

    /// <summary>Reads a work summary along with the claim for a key or, if the key is empty, the first claims in each state.</summary>
    /// <param name="id">The work ID.</param>
    /// <param name="key">The key to look up, or an empty string.</param>
    /// <param name="after">The claim ID to resume listing after, or an empty string.</param>
    /// <param name="cancel">Cancels the calls.</param>
    public async Task<WorkDetails> ReadAsync(string id, string key, string after, CancellationToken cancel)
    {
        WorkRow work = CreateRow(await client.ResolveAsync(id, cancel));
        List<Claim> claims = key.Length == 0 ? await ReadFirstAsync(work, after, cancel) : await FindAsync(work, key, cancel);

        // A claim that changes state between calls can appear twice.
        return new WorkDetails(work, [.. claims.DistinctBy(static c => c.Key).Select(claim => ClaimRows.Create(claim, privacy))]);
    }

    private WorkRow CreateRow(WorkSummary work)
    {
        return new WorkRow(work.Id, RowText.Of(work.Kind), work.Name, work.Hosts, work.Waiting, work.Running, work.Failed, work.IsPaused)
        {
            Queue = RowText.OrNull(work.Queue),
            IsQueuePaused = work.IsQueuePaused,
            Problem = RowText.Message(work.Problem),
            Schedules = work.Schedules,
            ScheduleProblem = privacy.ScheduleProblem(work.ScheduleProblem),
        };
    }

    private async Task<List<Claim>> ReadFirstAsync(WorkRow work, string after, CancellationToken cancel)
    {
        (State State, long Count)[] states = [(State.Failed, work.Failed), (State.Running, work.Running), (State.Waiting, work.Waiting)];
        var claims = new List<Claim>();
        foreach ((State state, long count) in states.Where(static s => s.Count > 0))
        {
            // The leader scans until it reaches the limit, so a limit above the known count would force a full scan.
            claims.AddRange(await client.ListClaimsAsync(work.Id, state, (int)Math.Min(count, MaxClaimsPerState), after, cancel));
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
