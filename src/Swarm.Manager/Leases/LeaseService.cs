// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>The gRPC service that gives leases to nodes. Only the leader executes it. Thread-safe.</summary>
/// <remarks>
/// <para>The cluster state contains only the last holder of each lease and the number of its term. The leader keeps the ends of the leases
/// in memory. So a renewal writes nothing.</para>
/// <para>A lease never has two holders at the same time:</para>
/// <list type="number">
/// <item>A holder stops its work at most one duration after it sent its last successful request, with a margin. The holder selects the duration,
/// and it is stored with the holder. Earlier versions ignore it, and wait for the maximum, <see cref="LeaseRules.Duration"/>.</item>
/// <item>In one leadership term, the leader gives a lease to another holder only when this time has passed since it <em>received</em> the
/// last request. That is later than the moment at which the holder sent the request.</item>
/// <item>A new leader knows all stored holders. It waits for the same time after the start of its term. The old leader responded to a
/// request only after a majority of the managers had confirmed its leadership, and after the request had arrived. So the new leader was
/// elected later than that, and its wait ends later than the work of the holder.</item>
/// <item>A holder releases one term of a lease. So if this request arrives late, it cannot end a later term of the same holder.</item>
/// </list>
/// <para>This depends on clocks that run at nearly the same speed, not on their times. A cluster that stores its state only in memory loses
/// the holders when its manager stops. The growing number of the term protects data in these cases, too.</para>
/// </remarks>
internal sealed class LeaseService : Api.Ext.Leases.LeasesBase
{
    private readonly StoreWriter _writer;
    private readonly Mailbox _mailbox;
    private readonly Func<CancellationToken, Task<StoreView>> _read;
    private readonly MonotonicClock _clock;
    private LeaseTable? _table;
    private ulong _leadingTerm;

    /// <summary>Creates the service.</summary>
    /// <param name="writer">The writer of the store.</param>
    /// <param name="mailbox">Runs the work. Also provides the clock.</param>
    /// <param name="read">
    /// Completes after a majority of the managers has confirmed the leader. With several managers, use
    /// <see cref="RaftProposer.ReadAsync"/>. Default: completes immediately.
    /// </param>
    public LeaseService(StoreWriter writer, Mailbox mailbox, Func<CancellationToken, Task<StoreView>>? read = null)
    {
        ArgumentNullException.ThrowIfNull(writer);
        ArgumentNullException.ThrowIfNull(mailbox);
        _writer = writer;
        _mailbox = mailbox;
        _read = read ?? (_ => Task.FromResult(writer.Committed));
        _clock = new MonotonicClock(mailbox.Time);

        // The wait for the stored leases starts with the table, so do not wait for the first request.
        writer.LeadershipChanged += (_, _) => mailbox.Post(() => GetTable());
    }

    public override Task<RenewResponse> Renew(RenewRequest request, ServerCallContext context)
    {
        Validate(request);
        var caller = new LeaseHolder(context.GetCaller().NodeId, request.HolderId);
        return _mailbox.RunAsync(() => RenewAsync(request, caller, context.CancellationToken));
    }

    private static void Validate(RenewRequest request)
    {
        Require(request.HolderId.Length is > 0 and <= LeaseRules.MaxNameLength, "the id of the holder");
        foreach (string name in request.Names.Concat(request.Released.Select(static lease => lease.Name)))
        {
            Require(name.Length is > 0 and <= LeaseRules.MaxNameLength, "the name of a lease");
        }

        if (LeaseRules.GetDuration(request.DurationMs) > LeaseRules.Duration)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, $"a lease can last at most {LeaseRules.Duration.TotalSeconds:0} s");
        }

        if (request.Names.Count > LeaseRules.MaxNames || request.Released.Count > LeaseRules.MaxNames)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, $"one request can contain at most {LeaseRules.MaxNames} leases");
        }
    }

    private static void Require(bool isValid, string what)
    {
        if (!isValid)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, $"{what} must have 1 to {LeaseRules.MaxNameLength} characters");
        }
    }

    private static SwarmException NotLeader() =>
        new(SwarmErrorCode.NotLeader, LeaderForwarding.NoLeader) { Reason = LeaderForwarding.NoLeaderReason };

    private async Task<RenewResponse> RenewAsync(RenewRequest request, LeaseHolder caller, CancellationToken cancellationToken)
    {
        LeaseTable table = GetTable() ?? throw NotLeader();
        DateTimeOffset received = _clock.Now;
        ulong leadingTerm = _leadingTerm;
        string[] released =
        [
            .. request.Released.Where(lease => table.Release(lease.Name, caller, lease.Term, received)).Select(static lease => lease.Name),
        ];
        var response = new RenewResponse();
        var free = new List<string>();
        foreach (string name in request.Names)
        {
            if (table.Renew(name, caller, received) is { } term)
            {
                response.Leases.Add(new HeldLease { Name = name, Term = term });
            }
            else if (table.Spreading.MayTake(name, caller, received) && table.TryReserve(name, received))
            {
                free.Add(name);
            }
        }

        // So the caller can request a lease again at the moment at which it ends.
        TimeSpan? left = request.Names.Min(name => table.GetTimeLeft(name, caller, received));
        response.FreeAfterMs = (uint)Math.Ceiling(left?.TotalMilliseconds ?? 0);
        if (free.Count > 0 || released.Length > 0)
        {
            try
            {
                response.MergeFrom(await StoreAsync(table, released, free, caller, request.DurationMs, received));
            }
            catch (SwarmException) when (response.Leases.Count > 0)
            {
                // The caller must still get its renewals. It requests the other leases again.
            }
        }

        bool allowsMoves =
            _writer.Committed.Get<Api.Objects.Node>(caller.NodeId) is not { } node || RebalanceLabels.AllowsAutomaticMoves(node);
        response.Move = table.Spreading.Report(
            caller,
            [.. response.Leases.Select(static lease => lease.Name)],
            allowsMoves ? request.Names.Intersect(request.Movable) : [],
            received
        );
        if (response.Leases.Count > 0)
        {
            // If another manager was elected after the request was received, this manager must not promise anything.
            await _read(cancellationToken);
            if (_writer.LeadingTerm != leadingTerm)
            {
                throw NotLeader();
            }
        }

        return response;
    }

    // The first call in a leadership term creates the table. That is later than the start of the term, so the table is correct.
    private LeaseTable? GetTable()
    {
        ulong leadingTerm = _writer.LeadingTerm;
        if (leadingTerm == 0)
        {
            return null;
        }

        if (_table is null || _leadingTerm != leadingTerm)
        {
            _table = new LeaseTable(LeaseObjects.Read(_writer.Committed), _clock.Now);
            _leadingTerm = leadingTerm;
        }

        return _table;
    }

    private async Task<RenewResponse> StoreAsync(
        LeaseTable table,
        IReadOnlyList<string> released,
        IReadOnlyList<string> free,
        LeaseHolder caller,
        uint durationMs,
        DateTimeOffset received
    )
    {
        try
        {
            // The write is not cancelled with the call. So the table always knows the stored holder.
            (string Name, long? Term)[] results = await _writer.SubmitAsync<(string Name, long? Term)[]>("leases", tx =>
            {
                foreach (string name in released)
                {
                    LeaseObjects.Release(tx, name, caller);
                }

                (string Name, long? Term)[] stored = [.. free.Select(name => (name, LeaseObjects.Grant(tx, name, caller, durationMs)))];
                return _ => stored;
            });
            var response = new RenewResponse();
            foreach ((string name, long? term) in results)
            {
                if (term is { } number)
                {
                    table.Grant(name, caller, number, received, durationMs);
                    response.Leases.Add(new HeldLease { Name = name, Term = number });
                }
                else
                {
                    table.CancelReservation(name);
                    response.Rejection = LeaseObjects.TooMany;
                }
            }

            return response;
        }
        catch
        {
            foreach (string name in free)
            {
                table.CancelReservation(name);
            }

            throw;
        }
    }
}
