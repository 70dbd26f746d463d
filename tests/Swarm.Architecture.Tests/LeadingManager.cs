// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Core;
using Swarm.Jobs;
using Swarm.Manager;
using Swarm.Manager.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Testing;

namespace Swarm.Architecture.Tests;

/// <summary>A manager set up as in swarmd, leading a single-member cluster. It does not listen on any address.</summary>
internal sealed class LeadingManager : IAsyncDisposable
{
    private readonly string _directory;

    private readonly ManagerConsensus _consensus;

    private LeadingManager()
    {
        var ids = new SeededIdGenerator(new SeededRandom(1));
        CertificateIssuer issuer = TestIssuer.Instance;
        var mailboxes = new ThreadPoolMailboxFactory();
        var bootstrap = ClusterBootstrap.Create(issuer, ids, TimeProvider.System);
        _directory = Directory.CreateTempSubdirectory("swarm-wire").FullName;
        var state = new ManagerStateDirectory(_directory);
        var connector = new GrpcConnector(RpcTrust.Mutual(new NodeCredentialsSource(bootstrap.Node)));
        _consensus = ManagerConsensus.CreateCluster(state, bootstrap, "127.0.0.1:4242", connector, mailboxes, seed: 1);
        var options = new SwarmManagerOptions { AdvertiseAddress = "127.0.0.1:4242", ForceNewCluster = static () => { } };
        options.AddFeature(new JobsFeature());
        Manager = new SwarmManager(options, _consensus, bootstrap.Node.NodeId, bootstrap, mailboxes, ids, issuer, seed: 1);
    }

    public SwarmManager Manager { get; }

    public static async Task<LeadingManager> StartAsync(CancellationToken cancellationToken)
    {
        var started = new LeadingManager();
        await started.Manager.StartAsync(cancellationToken);
        return started;
    }

    /// <summary>Creates the context for a call from the manager's own node. Its short deadline terminates streaming calls.</summary>
    public static ServerCallContext Call()
    {
        var call = new ShortCall();
        call.SetCaller(new CallerIdentity(CallerRole.Manager, "node", "cluster", IsLocal: true));
        return call;
    }

    public async ValueTask DisposeAsync()
    {
        await Manager.DisposeAsync();
        await _consensus.DisposeAsync();

        Directory.Delete(_directory, recursive: true);
    }

    private sealed class ShortCall : ServerCallContext
    {
        protected override string MethodCore => "";

        protected override string HostCore => "";

        protected override string PeerCore => "";

        protected override DateTime DeadlineCore => DateTime.MaxValue;

        protected override Metadata RequestHeadersCore { get; } = [];

        protected override CancellationToken CancellationTokenCore { get; } =
            new CancellationTokenSource(TimeSpan.FromMilliseconds(300), TimeProvider.System).Token;

        protected override Metadata ResponseTrailersCore { get; } = [];

        protected override Status StatusCore { get; set; }

        protected override WriteOptions? WriteOptionsCore { get; set; }

        protected override AuthContext AuthContextCore { get; } = new("", []);

        protected override IDictionary<object, object> UserStateCore { get; } = new Dictionary<object, object>();

        protected override Task WriteResponseHeadersAsyncCore(Metadata responseHeaders) => Task.CompletedTask;

        protected override ContextPropagationToken CreatePropagationTokenCore(ContextPropagationOptions? options) =>
            throw new NotSupportedException();
    }
}
