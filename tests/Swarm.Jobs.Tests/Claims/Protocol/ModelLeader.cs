// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Store;
using Swarm.Testing;

namespace Swarm.Jobs.Tests;

/// <summary>The real store and claim services for one leadership term, on top of a model of Raft.</summary>
/// <remarks>
/// The model guarantees only what Raft does: committed entries survive, and only a leader with a quorum commits and confirms reads.
/// </remarks>
internal sealed class ModelLeader : IProposer
{
    private readonly ProtocolWorld _world;
    private readonly List<StoreProposal> _log = [];
    private readonly TimeSpan _roundTrip;
    private readonly ulong _term;
    private ILogListener? _listener;
    private int _committed;

    public ModelLeader(ProtocolWorld world, ModelLeader? previous)
    {
        _world = world;
        _term = (previous?._term ?? 0) + 1;
        _roundTrip = world.UpTo(0.1);
        StoreView start = previous?.Writer.Committed ?? StoreView.Empty;
        if (previous is not null)
        {
            // An in-flight entry can survive even though its caller gets an error.
            int survivors = previous._committed + world.Random.Next(previous._log.Count - previous._committed + 1);
            _log.AddRange(previous._log.Take(survivors).Where(entry => entry.Index > start.Index));
        }

        Host = world.Loop.AddHost($"leader{_term}");
        Calls = Host.Create("calls");
        ILogger logger = world.CreateLogger(Host);
        Writer = new StoreWriter(
            new(),
            this,
            [static () => new ClaimController(new())],
            Host.Create("writer"),
            world.Loop.Seed + _term,
            start
        )
        {
            Logger = logger,
        };
        FeatureContext jobs = JobFeatureContext.Create(Writer);
        var leases = new LeaseRenewals(jobs, Host.Create("leases"), (_, _) => ReadAsync(CancellationToken.None), logger);
        Service = new ClaimService(jobs, leases, Host.Create("claims"), ReadAsync, logger);
        History = new JobHistoryService(Service, jobs, Host.Create("job-history"), ReadAsync);
        Writer.Start();
        leases.Start();
        Service.Start();
    }

    public SimulatedHost Host { get; }

    public Mailbox Calls { get; }

    public StoreWriter Writer { get; }

    public ClaimService Service { get; }

    public JobHistoryService History { get; }

    public bool HasQuorum { get; private set; } = true;

    /// <summary>Ends the term. The leader keeps serving its callers until it notices.</summary>
    public void LoseQuorum(TimeSpan untilNoticed)
    {
        HasQuorum = false;
        _world.After(untilNoticed, () => _listener!.StoppedLeading(_term));
    }

    public void Start(ILogListener listener)
    {
        _listener = listener;
        _log.ForEach(Commit);
        listener.StartedLeading(_term, Writer.Committed.Index + (ulong)_log.Count);
    }

    public void Propose(StoreProposal proposal)
    {
        if (HasQuorum)
        {
            _log.Add(proposal);
            _world.After(_roundTrip, () => Commit(proposal));
        }
    }

    public void StepDown(ulong term, string reason) => throw new InvalidOperationException($"the writer has failed: {reason}");

    private void Commit(StoreProposal entry)
    {
        if (HasQuorum)
        {
            _committed++;
            _listener!.EntryCommitted(entry.Index, entry.Term, entry.Request);
        }
    }

    private Task<StoreView> ReadAsync(CancellationToken cancellationToken)
    {
        var confirmed = new TaskCompletionSource<StoreView>();
        if (HasQuorum)
        {
            _world.After(_roundTrip, () => confirmed.SetResult(Writer.Committed));
        }

        return confirmed.Task;
    }
}
