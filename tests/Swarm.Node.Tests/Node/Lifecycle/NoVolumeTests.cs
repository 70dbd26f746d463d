// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Client;
using Swarm.Core;
using Swarm.Runtime;

namespace Swarm.Hosting.Tests.Lifecycle;

/// <summary>Tests a single host whose state directory is deleted with its container, in simulated time.</summary>
public sealed class NoVolumeTests : IDisposable
{
    private const string Warning = "/state is not on a volume, so all jobs";

    private static readonly StateStorage Published = new(IsTemporary: true, IsDeployed: true);

    private readonly ClaimWorld _world = new();
    private readonly SimulatedMachine _host = new("host-1", 1);

    public NoVolumeTests() => _world.Machines.Add(_host);

    public void Dispose() => _world.Dispose();

    [Theory]
    [InlineData("jobs")]
    [InlineData("keys")]
    [InlineData("Data Protection")]
    public void PublishedApplication_WithDurableState_DoesNotStart_AndNamesTheFix(string state)
    {
        SwarmException error = Assert.ThrowsAny<SwarmException>(() => Start(Published, node => _ = state switch
                {
                    "jobs" => node.AddJob<Mail, MailHandler>(),
                    "keys" => node.AddKeyedWork<Tenant>("tenant"),
                    _ => node.AddSharedDataProtection(),
                }));

        Assert.Equal(SwarmErrorCode.FailedPrecondition, error.Code);
        MessageAssert.Mentions(error.Message, state, "Mount a volume", "Swarm__Storage__IsEphemeral");
    }

    [Fact]
    public void PublishedApplication_FindsStateInItsImage_DoesNotStart()
    {
        Start(StateStorage.Durable, AddJobs);
        _world.Stop(_host);

        Assert.ThrowsAny<SwarmException>(() => Start(Published, AddJobs));
    }

    [Theory]
    [InlineData(false, true, null, 0)]
    [InlineData(true, false, null, 1)]
    [InlineData(true, true, false, 0)]
    [InlineData(true, true, true, 0)]
    public void Jobs_WithAVolume_InDevelopment_OrWithAnExplicitSetting_Run(
        bool isTemporary,
        bool isDeployed,
        bool? isEphemeral,
        int warnings
    )
    {
        Start(new StateStorage(isTemporary, isDeployed), AddJobs, options => options.Storage.IsEphemeral = isEphemeral);

        _world.Enqueue("mail");

        _world.Until(() => _world.Starts("mail") == 1);
        _world.Call(0, static c => c.Node.Client.Services.CreateAsync(ServiceBuilder.Replicated("web").Image("app")));
        Assert.Equal(HealthStatus.Healthy, _host.Health.Status);
        Assert.Equal(warnings, _world.Logged(Warning));
    }

    [Fact]
    public void PublishedApplication_WithoutDurableState_HasRunsAndLocks_ButNoWorkspacesOrServices()
    {
        Start(Published, static node => node.AddLocks().UseFakeImage("app", static _ => Task.FromResult(7)));

        Assert.True(_world.Call(0, static c => c.Locks.AcquireAsync("import")).FencingToken > 0);
        Assert.Equal(7, _world.Call(0, static c => c.Node.Client.RunAsync(RunBuilder.Image("app"))).ExitCode);
        AssertRefused(static swarm =>
            swarm.Sandboxes.GetOrCreateAsync("chat", Sandbox.Image("app").SuspendWhenIdle(TimeSpan.FromMinutes(5)))
        );
        AssertRefused(static swarm => swarm.Services.CreateAsync(ServiceBuilder.Replicated("web").Image("app")));
        AssertRefused(static swarm => swarm.Configs.ShareAsync("flags", "{}"));
    }

    [Fact]
    public void PublishedApplication_DeclaresItsServices_RunsThem()
    {
        Start(Published, static node => node.AddReplicated<Idle>("idle"));

        _world.Until(() => _world.State.All<Api.Objects.ClusterTask>().Any(static task => task.Status.State == Api.TaskState.Running));
    }

    [Theory]
    [InlineData(true, true, null, true, true)]
    [InlineData(false, true, null, true, false)]
    [InlineData(true, false, null, true, false)]
    [InlineData(true, true, true, true, false)]
    [InlineData(true, true, null, false, false)]
    public void Peers_CreateACluster_UnderTheSameRule_ButMayAlwaysJoinOne(
        bool isTemporary,
        bool isDeployed,
        bool? isEphemeral,
        bool hasJobs,
        bool isRefused
    )
    {
        var second = new SimulatedMachine("host-2", 2);
        _world.Machines.Add(second);
        StartPeer(_host, new StateStorage(isTemporary, isDeployed), isEphemeral);
        StartPeer(second, Published, null);

        if (isRefused)
        {
            string error = Assert.ThrowsAny<SwarmException>(() => _world.Await(_host.Started)).Message;
            MessageAssert.Mentions(error, "jobs", "Mount a volume", "Swarm__Storage__IsEphemeral");
            _world.Stop(_host);
            StartPeer(_host, Published, isEphemeral: true);
        }

        _world.Await(Task.WhenAll(_host.Started, second.Started));
        _world.Call(0, static c => c.Node.Client.Services.CreateAsync(ServiceBuilder.Replicated("web").Image("app")));

        void StartPeer(SimulatedMachine machine, StateStorage storage, bool? isEphemeral)
        {
            _world.Application = node => (hasJobs ? node.AddJob<Mail, MailHandler>() : node.AddLocks()).Services.AddSingleton(storage);
            _world.Start(machine, options =>
            {
                options.Peers = [_host.Endpoint, second.Endpoint];
                options.Secret = PeersTests.Secret;
                options.Storage.IsEphemeral = isEphemeral;
            });
        }
    }

    private static void AddJobs(ISwarmBuilder node) => node.AddJob<Mail, MailHandler>();

    private void AssertRefused(Func<SwarmClient, Task> create) =>
        MessageAssert.Mentions(_world.Fails(0, c => create(c.Node.Client)).Message, "/state is not on a volume");

    private void Start(StateStorage storage, Action<ISwarmBuilder> application, Action<SwarmNodeOptions>? configure = null)
    {
        _world.Application = node =>
        {
            node.Services.AddSingleton(storage);
            application(node);
        };
        _world.Start(_host, configure);
        _world.Await(_host.Started);
        _world.RunFor(2);
    }

    private sealed class Idle : Microsoft.Extensions.Hosting.IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
