// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Rows;
using Swarm.Jobs;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Dashboard.Details;

/// <summary>Reads job kinds, keyed work, leader-only work and locks for one viewer. Thread-safe.</summary>
/// <param name="client">Calls the leader.</param>
/// <param name="privacy">What the viewer may see.</param>
internal sealed class WorkReader(WorkOperations client, JobPrivacy privacy)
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
    /// <param name="id">The id of the work.</param>
    /// <param name="key">The key, or empty.</param>
    /// <param name="after">The id of a claim after which the lists begin, or empty.</param>
    /// <param name="cancel">Cancels the calls.</param>
    public async Task<WorkDetails> ReadAsync(string id, string key, string after, CancellationToken cancel)
    {
        WorkRow work = CreateRow(await client.ResolveAsync(id, cancel));
        List<Claim> claims = key.Length == 0 ? await ReadFirstAsync(work, after, cancel) : await FindAsync(work, key, cancel);

        // A claim can change its state between two calls.
        return new WorkDetails(work, [.. claims.DistinctBy(static c => c.Key).Select(claim => ClaimRows.Create(claim, privacy))]);
    }

    private WorkRow CreateRow(WorkSummary work)
    {
        return new WorkRow(work.Id, Texts.Of(work.Kind), work.Name, work.Hosts, work.Waiting, work.Running, work.Failed, work.IsPaused)
        {
            Queue = Texts.OrNull(work.Queue),
            IsQueuePaused = work.IsQueuePaused,
            Problem = Texts.OrNull(work.Problem),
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
            // The leader searches until it reaches the limit. With more than the count, it would always read all claims.
            claims.AddRange(await client.ListClaimsAsync(work.Id, state, (int)Math.Min(count, MaxClaimsOfState), after, cancel));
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
