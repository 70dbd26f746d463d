// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Store;

namespace Swarm.Jobs;

/// <summary>Handles lease renewals as the I/O adapter for <see cref="LeaseExpiryMachine"/>. Thread-safe.</summary>
internal sealed partial class LeaseRenewals : IAsyncDisposable
{
    private const string WriteName = "leases";
    private const int MaxProblems = 3;

    private static readonly TimeSpan MaxProblemAge = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxConfirmDelay = TimeSpan.FromMilliseconds(100); // One Raft tick, by default.

    private readonly LeaseExpiryMachine _machine = new();
    private readonly LeaderMachineRunner _runner;
    private readonly FeatureContext _context;
    private readonly ILogger _logger;
    private readonly Func<ulong, TimeSpan, Task> _confirm;

    // The latest uncommitted change to each lease.
    private readonly Dictionary<string, HostLease> _changing = new(StringComparer.Ordinal);
    private (WorkProblem[] All, ulong Index, long Time) _problems = ([], 0, 0);
    private volatile string _ownLeaseId = "";

    /// <summary>Creates the adapter.</summary>
    /// <param name="context">Provides the store.</param>
    /// <param name="mailbox">Runs the work and provides the clock.</param>
    /// <param name="confirm">
    /// Completes once a quorum confirms leadership for the given term. It may defer the check by up to the given delay.
    /// </param>
    /// <param name="logger">Receives errors.</param>
    public LeaseRenewals(FeatureContext context, Mailbox mailbox, Func<ulong, TimeSpan, Task> confirm, ILogger logger)
    {
        _context = context;
        _confirm = confirm;
        _logger = logger;
        _runner = new LeaderMachineRunner(context, mailbox, _machine) { AfterStep = EndExpired };
    }

    public void Start() => _runner.Start();

    public ValueTask DisposeAsync() => _runner.DisposeAsync();

    public Task<RenewLeaseResponse> RenewAsync(RenewLeaseRequest request, FeatureCaller caller, CancellationToken cancellationToken)
    {
        LeaseWrites.Validate(request);
        return _runner.Mailbox.RunAsync(() => RenewInMailboxAsync(request, caller, cancellationToken));
    }

    /// <summary>
    /// Gets whether a lease belongs to this process in a single-node cluster. No other host could take its claims, so it counts as just
    /// renewed.
    /// </summary>
    public bool IsSingleNodeLease(string leaseId)
    {
        StoreView state = _context.Committed;
        return leaseId == _ownLeaseId
            && state.Count<Node>() == 1
            && _context.GetClusterStoppedError() is null
            && ClaimRecords.FindLease(state, leaseId) is { IsExpired: false };
    }

    /// <summary>Waits for a quorum to confirm that this manager is still the leader for a term, without waiting for disk I/O.</summary>
    /// <exception cref="SwarmException">This manager is not the leader for that term.</exception>
    public async Task ConfirmLeadershipAsync(ulong term, TimeSpan maxDelay = default)
    {
        RequireTerm(term);
        await _confirm(term, maxDelay);
        RequireTerm(term);
    }

    private static void Update(HostLease lease, RenewLeaseRequest request)
    {
        lease.IsStopping |= request.IsStopping;
        lease.Overload = request.Overload;
        lease.IsStarting &= request.IsStarting;
        lease.IsReplaced = false;
        lease.ProcessOutcome =
            lease.ProcessOutcome == HostLease.Types.ProcessOutcome.Crashed ? HostLease.Types.ProcessOutcome.Unknown : lease.ProcessOutcome;

        // Copy the endpoint to drop unknown fields, so that a host cannot store unvalidated data.
        lease.Web = request.Web is { } sent ? new WebEndpoint { Port = sent.Port, IsHttps = sent.IsHttps } : lease.Web;
        lease.IsExpired = request.Release;
        lease.IsLongExpired = request.Release;
        lease.IsReleased = request.Release;
    }

    [LoggerMessage(EventId = 258, Level = LogLevel.Warning, Message = "Could not store a change to a host lease. It will be retried")]
    private static partial void LeaseWriteFailed(ILogger logger, Exception error);

    private async Task<RenewLeaseResponse> RenewInMailboxAsync(
        RenewLeaseRequest request,
        FeatureCaller caller,
        CancellationToken cancellationToken
    )
    {
        ulong term = _runner.Term;
        RequireTerm(term);
        if (!request.Release && _context.GetClusterStoppedError() is { } stopped)
        {
            throw stopped;
        }

        if (request.Create is not null && ClaimRecords.FindLease(_context.Committed, request.LeaseId) is null)
        {
            await _context.SubmitAsync(WriteName, tx => LeaseWrites.Create(tx, request, caller), cancellationToken);
        }

        HostLease? lease = null;
        _runner.StepOrThrow(now => lease = _machine.Renew(request.LeaseId, caller.NodeId, caller.IsLocal, now));
        _ownLeaseId = _machine.OwnLeaseId;
        if (lease is not null && request.Release)
        {
            await _context.SubmitAsync(
                WriteName,
                tx => LeaseWrites.Change(tx, lease.Id, stored => Update(stored, request)),
                cancellationToken
            );
        }
        else if (lease is not null)
        {
            StoreChanges(lease, request);
        }

        // Do not confirm the renewal if another leader has been elected in the meantime.
        await ConfirmLeadershipAsync(term, lease is not null && request.CanWait ? MaxConfirmDelay : TimeSpan.Zero);
        return new RenewLeaseResponse
        {
            IsValid = lease is not null && !request.Release,
            Rejection = lease?.Rejection ?? "",
            Term = term,
            Padding = request.Padding,
            SessionId = lease?.SessionId ?? 0,
            Problems = { GetProblems() },
            IsRestored = request.IsStarting && _context.IsRestored,
        };
    }

    private WorkProblem[] GetProblems()
    {
        StoreView state = _context.Committed;
        TimeProvider time = _runner.Mailbox.Time;
        if (state.Index != _problems.Index && (_problems.Index == 0 || time.GetElapsedTime(_problems.Time) >= MaxProblemAge))
        {
            _problems = (
                [
                    .. WorkProblems
                        .Find(state, _context.Managers.Members)
                        .OrderBy(static p => p.Kind == WorkProblem.Types.Kind.Quarantined)
                        .Take(MaxProblems),
                ],
                state.Index,
                time.GetTimestamp()
            );
        }

        return _problems.All;
    }

    // The response does not wait for this write. If it fails, the next renewal retries it.
    private void StoreChanges(HostLease lease, RenewLeaseRequest request)
    {
        // Renewals can outpace the disk, so allow only one pending change, unless the host has just begun stopping.
        bool isWaiting = _changing.TryGetValue(lease.Id, out HostLease? pending) && (pending.IsStopping || !request.IsStopping);
        HostLease wanted = lease.ShallowCopy();
        Update(wanted, request);
        if (!isWaiting && !wanted.Equals(lease))
        {
            _changing[lease.Id] = wanted;
            _runner.Mailbox.Observe(
                WriteAsync(tx => LeaseWrites.Change(tx, lease.Id, stored => Update(stored, request)), () => _changing.Remove(lease.Id))
            );
        }
    }

    private async Task WriteAsync(Action<IStoreTransaction> write, Action? completed = null)
    {
        try
        {
            await _context.SubmitAsync(WriteName, write, _runner.Stopping);
        }
        catch (Exception e)
        {
            bool hasLostLeadership = e is SwarmException error && error.Code is SwarmErrorCode.NotLeader or SwarmErrorCode.OutcomeUnknown;
            if (e is not OperationCanceledException && !hasLostLeadership)
            {
                LeaseWriteFailed(_logger, e);
            }
        }

        completed?.Invoke();
    }

    private void EndExpired()
    {
        while (_machine.Expired.TryDequeue(out LeaseExpiryMachine.Expiry? expired))
        {
            End(expired);
        }
    }

    private void End(LeaseExpiryMachine.Expiry expired)
    {
        ulong term = _runner.Term;
        _runner.Mailbox.Observe(WriteAsync(Write));

        void Write(IStoreTransaction tx)
        {
            // If this manager lost and regained leadership, another leader may have renewed the lease in between.
            RequireTerm(term);
            LeaseWrites.End(tx, expired.Id, expired.IsLong);
        }
    }

    private void RequireTerm(ulong term)
    {
        if (term == 0 || term != _context.LeadingTerm)
        {
            throw ClaimErrors.NotLeader();
        }
    }
}
