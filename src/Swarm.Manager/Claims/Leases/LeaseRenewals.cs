// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>The I/O adapter of <see cref="LeaseExpiryMachine"/>. It responds to the renewals of hosts. Thread-safe.</summary>
internal sealed class LeaseRenewals : IStartable
{
    private const string WriteName = "leases";

    private readonly LeaseExpiryMachine _machine = new();
    private readonly LeaderMachineRunner _runner;
    private readonly StoreWriter _writer;
    private readonly Func<CancellationToken, Task<StoreView>> _read;

    /// <summary>Creates the adapter.</summary>
    /// <param name="writer">The writer of the store.</param>
    /// <param name="mailbox">Runs the work. Also provides the clock.</param>
    /// <param name="read">Completes after a quorum has confirmed the leader.</param>
    /// <param name="logger">Receives errors.</param>
    public LeaseRenewals(StoreWriter writer, Mailbox mailbox, Func<CancellationToken, Task<StoreView>> read, ILogger logger)
    {
        _writer = writer;
        _read = read;
        _runner = new LeaderMachineRunner(writer, mailbox, _machine, logger, output => End((LeaseExpiryMachine.EndLease)output));
    }

    public void Start() => _runner.Start();

    public ValueTask DisposeAsync() => _runner.DisposeAsync();

    public Task<RenewLeaseResponse> RenewAsync(RenewLeaseRequest request, ICallerIdentity caller, CancellationToken cancellationToken)
    {
        LeaseWrites.Validate(request);
        return _runner.Mailbox.RunAsync(() => RenewInMailboxAsync(request, caller, cancellationToken));
    }

    private async Task<RenewLeaseResponse> RenewInMailboxAsync(
        RenewLeaseRequest request,
        ICallerIdentity caller,
        CancellationToken cancellationToken
    )
    {
        ulong term = _runner.Term;
        RequireTerm(term);
        if (request.Create is not null && ClaimRecords.FindLease(_writer.Committed, request.LeaseId) is null)
        {
            await _writer.SubmitAsync(WriteName, tx => LeaseWrites.Create(tx, request, caller), cancellationToken);
        }

        HostLease? lease = _runner.Step(now => _machine.Renew(request.LeaseId, caller.NodeId, now));
        // The copy has no unknown fields, so a host cannot store more than this.
        WebEndpoint? web = request.Web is { } sent ? new WebEndpoint { Port = sent.Port, IsHttps = sent.IsHttps } : lease?.Web;
        bool beginsToStop = request.IsStopping && lease is { IsStopping: false };
        if (lease is not null && (beginsToStop || request.Release || lease.IsReplaced || !Equals(lease.Web, web)))
        {
            await _writer.SubmitAsync(WriteName, tx => LeaseWrites.Change(tx, lease.Id, Update), cancellationToken);
        }

        // If another manager was elected after the request was received, this manager must not promise anything.
        await _read(cancellationToken);
        RequireTerm(term);
        return new RenewLeaseResponse
        {
            IsValid = lease is not null && !request.Release,
            Rejection = lease?.Rejection ?? "",
            Term = term,
        };

        void Update(HostLease stored)
        {
            stored.IsStopping |= request.IsStopping;
            stored.IsReplaced = false;
            stored.Web = web;
            stored.HasEnded = request.Release;
            stored.IsReleased = request.Release;
        }
    }

    private void End(LeaseExpiryMachine.EndLease expired)
    {
        ulong term = _runner.Term;
        _runner.Post(WriteName, Write, static (_, _) => { });

        void Write(IStoreTransaction tx)
        {
            // Between two terms of this manager, another leader may have renewed the lease.
            RequireTerm(term);
            LeaseWrites.Change(tx, expired.Id, static lease => lease.HasEnded = true);
        }
    }

    private void RequireTerm(ulong term)
    {
        if (term == 0 || term != _writer.LeadingTerm)
        {
            throw LeaderErrors.NotLeader();
        }
    }
}
