// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Jobs;

/// <summary>Rebalances keys and leader-only work from busy or drained hosts to less loaded ones. Deterministic. Not thread-safe.</summary>
/// <remarks>
/// A round starts once the set of hosts is stable. Its moves are planned up front, so it terminates even if keys keep failing and
/// restarting. It only asks holders to stop, so a bug here can delay work but never run it twice.
/// </remarks>
internal sealed class KeyRebalancer
{
    private const int MaxMovesInFlight = 200;

    // Each move doubles a node's cooldown, up to about 21 minutes, so that keys do not follow a flapping node.
    private const int MaxDoublings = 7;

    private static readonly TimeSpan SettleTime = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ForgetMovesAfter = TimeSpan.FromHours(1);

    // Keys that take longer than this to stop no longer block other moves.
    private static readonly TimeSpan MaxMoveTime = TimeSpan.FromSeconds(30);

    private readonly Dictionary<string, Cooldown> _cooldowns = new(StringComparer.Ordinal);
    private readonly Queue<ClaimEntry> _planned = new();
    private readonly HashSet<string> _inFlight = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _newNodes = new(StringComparer.Ordinal);
    private DateTimeOffset? _roundAt;
    private DateTimeOffset _lastMove;
    private bool _hostsChanged = true;
    private bool _keysChanged;

    public DateTimeOffset? NextTimer => _planned.Count > 0 ? _lastMove + MaxMoveTime : _roundAt;

    public void OnHostsChanged() => _hostsChanged = true;

    public void OnHostAdded(string nodeId) => _newNodes.Add(nodeId);

    public void OnNodeRemoved(string nodeId) => _cooldowns.Remove(nodeId);

    public void OnKeyChanged(ClaimEntry old, ClaimEntry? entry)
    {
        _keysChanged |= entry is null || (old.IsOnProbation && !entry.IsOnProbation);
        if (entry is not { IsStopping: true })
        {
            _inFlight.Remove(old.Id);
        }
    }

    /// <summary>Gets the claims whose holders must stop now. Call <see cref="OnRequested"/> after the write.</summary>
    public List<ClaimEntry> GetMoves(IEnumerable<WorkIndex> work, IReadOnlyCollection<HostIndex> hosts, DateTimeOffset now)
    {
        Schedule(now, hasHosts: hosts.Count > 0);
        if (now >= _lastMove + MaxMoveTime)
        {
            _inFlight.Clear();
        }

        if (_planned.Count == 0 && _roundAt <= now)
        {
            // A flapping host receives its keys in a later round, after its cooldown.
            _roundAt = _cooldowns.Values.Where(c => c.End > now).Min(static c => (DateTimeOffset?)c.End);
            Plan(work, hosts, now);
        }

        return _planned.Count == 0 ? [] : [.. _planned.Take(MaxMovesInFlight - _inFlight.Count)];
    }

    /// <summary>Removes the first planned move.</summary>
    /// <param name="isStopping">False if no stop was requested because the claim changed in the meantime.</param>
    public void OnRequested(bool isStopping, DateTimeOffset now)
    {
        ClaimEntry moved = _planned.Dequeue();
        _lastMove = now;
        if (isStopping)
        {
            _inFlight.Add(moved.Id);
        }
    }

    private void Schedule(DateTimeOffset now, bool hasHosts)
    {
        foreach (string nodeId in _newNodes)
        {
            StartCooldown(nodeId, now);
        }

        if (_hostsChanged)
        {
            _planned.Clear();
            _roundAt = hasHosts ? now + SettleTime : null;
        }
        else if (_keysChanged)
        {
            _roundAt ??= now + SettleTime;
        }

        _newNodes.Clear();
        _hostsChanged = false;
        _keysChanged = false;
    }

    private void Plan(IEnumerable<WorkIndex> allWork, IReadOnlyCollection<HostIndex> hosts, DateTimeOffset now)
    {
        var receivers = new SortedSet<string>(StringComparer.Ordinal);
        ILookup<(string Lease, string Work), ClaimEntry> movable = hosts
            .SelectMany(static host => host.Claims.Where(claim => !claim.IsOnProbation || host.Node.IsDrained))
            .Where(static claim => !claim.IsStopping && !claim.HasReturned)
            .ToLookup(static claim => (claim.LeaseId, claim.Work.Id));
        IEnumerable<WorkIndex> keyed = allWork.Where(static work => work.Rules.IsRebalanced);
        foreach (IGrouping<string, WorkIndex> pool in keyed.GroupBy(static work => work.Pool))
        {
            Dictionary<HostIndex, int> loads = hosts.ToDictionary(static host => host, host => host.GetLoad(pool.Key));
            foreach (WorkIndex work in pool)
            {
                List<HostIndex> candidates = ClaimPlacement.GetCandidates(work, hosts).FindAll(static host => host.Node.IsActive);
                Dictionary<HostIndex, Queue<ClaimEntry>> claims = hosts
                    .Where(static host => host.IsAccepting)
                    .ToDictionary(static host => host, host => new Queue<ClaimEntry>(movable[(host.Lease.Id, work.Id)]));

                // Mirror placement, which assigns each released claim to the least loaded candidate.
                while (candidates.MinBy(host => loads[host]) is { } target && FindSource(claims, loads, target, now) is { } source)
                {
                    _planned.Enqueue(claims[source].Dequeue());
                    loads[source]--;
                    loads[target]++;
                    receivers.Add(target.Lease.NodeId);
                }
            }
        }

        foreach (string nodeId in receivers)
        {
            _cooldowns[nodeId] = new Cooldown(Math.Min(CountRecentMoves(nodeId, now) + 1, MaxDoublings), now);
            StartCooldown(nodeId, now);
        }
    }

    private int CountRecentMoves(string nodeId, DateTimeOffset now) =>
        _cooldowns.TryGetValue(nodeId, out Cooldown last) && now - last.LastMove < ForgetMovesAfter ? last.Moves : 0;

    private void StartCooldown(string nodeId, DateTimeOffset now)
    {
        TimeSpan delay = ExponentialBackoff.GetDelay(SettleTime, TimeSpan.MaxValue, CountRecentMoves(nodeId, now) + 1);
        _cooldowns[nodeId] = _cooldowns.GetValueOrDefault(nodeId) with { End = now + delay };
    }

    private HostIndex? FindSource(
        Dictionary<HostIndex, Queue<ClaimEntry>> claims,
        Dictionary<HostIndex, int> loads,
        HostIndex target,
        DateTimeOffset now
    )
    {
        IEnumerable<HostIndex> sources = claims.Keys.Where(host => claims[host].Count > 0);
        if (sources.FirstOrDefault(static host => host.Node.IsDrained) is { } drained)
        {
            return drained;
        }

        bool isCoolingDown = _cooldowns.GetValueOrDefault(target.Lease.NodeId).End > now;
        if (!target.Node.AllowsMoves || target.Lease.Overload != Overload.None || isCoolingDown)
        {
            return null;
        }

        // If the loads differ by only one, a move would not improve the balance.
        HostIndex? fullest = sources.Where(static host => host.Node is { AllowsMoves: true, IsActive: true }).MaxBy(host => loads[host]);
        return fullest is not null && loads[fullest] - loads[target] >= 2 ? fullest : null;
    }

    private readonly record struct Cooldown(int Moves, DateTimeOffset LastMove, DateTimeOffset End = default);
}
