// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Manager;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Store;
using Swarm.Testing;

namespace Swarm.Jobs.Tests;

/// <summary>A leader's real store, commands and controller. The test plays the hosts, whose leases never expire.</summary>
internal sealed class QueueLeader : IDisposable
{
    private readonly SimulationLoop _loop;
    private readonly LocalProposer _log;
    private readonly StoreWriter _writer;

    public QueueLeader(ulong seed = 1)
    {
        _loop = new SimulationLoop(seed);
        SimulatedHost host = _loop.AddHost("leader");
        _log = new LocalProposer(host.Create("log"), delayAfterStepDown: TimeSpan.FromMilliseconds(10));
        _writer = new StoreWriter(new StoreWriterOptions(), _log, [static () => new ClaimController(new())], host.Create("writer"), seed);
        _writer.Start();
        RunFor(0.1);
    }

    public StoreView State => _writer.Committed;

    public List<Claim> Jobs => [.. State.ResourcesByKind(ClaimRecords.ClaimKind).Select(ClaimRecords.ReadClaim).OfType<Claim>()];

    /// <summary>Gets the running jobs, in the order in which they started.</summary>
    public List<Claim> Running =>
        [.. Jobs.Where(static job => job.State == Claim.Types.State.Running).OrderBy(static job => job.FencingToken)];

    public string RunningKeys => string.Join(' ', Running.Select(static job => job.Key));

    public static WorkOffer Offer(string kind, string queue = "shared", uint concurrency = 1, QueueLimits? limits = null) =>
        new()
        {
            Work = "job/" + kind,
            Queue = queue,
            Concurrency = concurrency,
            Limits = limits,
        };

    public WorkStatus GetStatus(string kind) => ClaimRecords.FindWork(State, "job/" + kind)!;

    public void RunFor(double seconds) => _loop.RunFor(TimeSpan.FromSeconds(seconds));

    /// <summary>Starts a new term, whose controller knows only what is stored.</summary>
    public void Elect()
    {
        ulong term = _writer.LeadingTerm;
        _log.StepDown(term, "test");
        RunFor(0.1);
        Assert.True(_writer.LeadingTerm > term);
    }

    public void AddHost(string name, params WorkOffer[] offers)
    {
        var lease = new HostLease { DurationMs = 6_000, ProcessId = name };
        lease.Offers.Add(offers);
        var request = new RenewLeaseRequest { LeaseId = name, Create = lease };
        LeaseWrites.Validate(request);
        Write(tx => tx.Create(new Api.Objects.Node { Id = name }));
        Write(tx => LeaseWrites.Create(tx, request, CreateCaller(name)));
    }

    public void LoseHost(string name) => Write(tx => LeaseWrites.End(tx, name, isLong: true));

    public ClaimResult Send(ClaimCommand command, string node = "client")
    {
        ClaimResults results = new();
        Write(tx => ClaimTransaction.Run(tx, Execute));
        return results.Results[0];

        void Execute(ClaimTransaction claims) => results = new ClaimCommandBatch(claims, CreateCaller(node), new()).ExecuteAll([command]);
    }

    public ClaimResult Enqueue(string kind, string key, JobSpec? job = null)
    {
        ClaimResult result = Send(new ClaimCommand { Work = "job/" + kind, Key = key }.WithEnqueue(new() { Job = job ?? new() }));
        Assert.Equal("", result.Error);
        return result;
    }

    public void Complete(string key)
    {
        Claim job = Running.Single(running => running.Key == key);
        var report = new ClaimCommand
        {
            Work = job.Work,
            Key = key,
            FencingToken = job.FencingToken,
            Succeeded = new(),
        };
        Assert.Equal("", Send(report, job.NodeId).Error);
    }

    /// <summary>Completes all jobs, which must run one at a time, and returns their keys in start order.</summary>
    public string Drain()
    {
        List<string> keys = [];
        while (Running.Count > 0)
        {
            keys.Add(Assert.Single(Running).Key);
            Complete(keys[^1]);
        }

        return string.Join(' ', keys);
    }

    public void Dispose()
    {
        _ = _writer.DisposeAsync().AsTask();
        _log.Dispose();
    }

    private static FeatureCaller CreateCaller(string node)
    {
        var call = new TestCallContext(CancellationToken.None);
        call.SetCaller(new Identity(node));
        return FeatureCaller.From(call);
    }

    private void Write(Action<IStoreTransaction> write)
    {
        Task done = _writer.SubmitAsync("test", write, CancellationToken.None);
        RunFor(0.01);
        Assert.True(done.IsCompletedSuccessfully, done.Exception?.ToString());
        Assert.Equal(0, _writer.Counters.Errors);
    }

    private sealed record Identity(string NodeId) : ICallerIdentity
    {
        public CallerRole Role => CallerRole.Manager;

        public string Organization => "";

        public string RemoteAddress => "";

        public bool IsLocal => false;

        public string ForwardedBy => "";

        public string CertificateDigest => "";
    }
}
