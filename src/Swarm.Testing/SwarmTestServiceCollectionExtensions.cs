// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Http;
using Microsoft.Extensions.Options;
using Swarm.Agent;
using Swarm.Agent.Internal;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Hosting;
using Swarm.Hosting.Internal;
using Swarm.Jobs;
using Swarm.Manager;
using Swarm.Raft.Storage;
using Swarm.Rpc.Internal;
using Swarm.Testing;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>
/// Extension methods for testing applications that use <c>AddSwarmNode</c>, for example with <c>WebApplicationFactory</c>.
/// </summary>
public static class SwarmTestServiceCollectionExtensions
{
    /// <summary>
    /// Redirects the application's jobs to <see cref="FakeJobs"/>, which tests can resolve from the service provider. No node is started,
    /// so no state directory or port is needed. Can be called before or after <c>AddSwarmNode</c>.
    /// </summary>
    /// <param name="services">The service collection.</param>
    public static IServiceCollection AddFakeJobs(this IServiceCollection services)
    {
        ArgumentNullException.ThrowIfNull(services);
        services.DisableSwarmNode(FakeJobs.NeedsCluster);
        services.TryAddEnumerable(
            ServiceDescriptor.Singleton<IJobOutboxObserver, FakeJobs.ListSink>(static s => s.GetRequiredService<FakeJobs>().Sink)
        );
        return services.AddSingleton(static s => new FakeJobs(s)).AddSingleton<JobSink>(static s => s.GetRequiredService<FakeJobs>().Sink);
    }

    /// <summary>
    /// Runs the node as an in-memory, single-node cluster with no peers, ports or files. Host startup completes once the node is ready.
    /// Call this after <c>AddSwarmNode</c>, for example in <c>ConfigureTestServices</c>.
    /// </summary>
    /// <param name="services">The service collection.</param>
    /// <param name="clock">The <see cref="TimeProvider"/> to register for the application, or null to keep the existing one.</param>
    /// <exception cref="InvalidOperationException"><c>AddSwarmNode</c> has not been called.</exception>
    /// <remarks>
    /// Delays, retries, restarts, retention and schedules follow the application's clock. Raft, leases, certificates and timeouts use the
    /// real clock, so a fake clock can safely stand still or jump ahead by a year.
    /// <para>
    /// Data Protection keys and <c>InProcessTaskContext.Time</c> also use the real clock.
    /// </para>
    /// </remarks>
    public static IServiceCollection UseSwarmTestNode(this IServiceCollection services, TimeProvider? clock = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        if (services.All(static s => s.ServiceType != typeof(SwarmNode)))
        {
            throw new InvalidOperationException(
                "The application has no node. Call UseSwarmTestNode after AddSwarmNode, in ConfigureTestServices."
            );
        }

        if (clock is not null)
        {
            services.AddSingleton(clock);
        }

        // Tests share a process, and the load of one must not degrade the health of another.
        var mailboxes = new ThreadPoolMailboxFactory { IgnoresProcessUsage = true };
        InMemoryHost host = new InMemoryNetwork(new InMemoryNetworkOptions { Issuer = TestCluster.Issuer }).AddHost(
            "127.0.0.1",
            mailboxes.Create("network")
        );
        services.AddSingleton<IMailboxFactory>(mailboxes);
        services.AddSingleton<INodeTransport>(new InMemoryNodeTransport(host, mailboxes.Create("services")));
        services.AddSingleton<INodeIdentityStore>(new InMemoryNodeIdentityStore());
        services.AddSingleton<TaskStateStore>(static _ => TaskStateStore.InMemory());
        services.AddSingleton(new ManagerStateDirectory("/state", new SimulatedDisk(seed: 1)));

        // Register the filter first so that its handler comes last in the pipeline.
        services.Insert(0, ServiceDescriptor.Singleton<IHttpMessageHandlerBuilderFilter, TestServerKeyFilter>());
        services.RemoveAll<IManagerDiscovery>();
        if (services.Any(static s => s.ServiceType == typeof(INodeNetworks)))
        {
            services.Replace(ServiceDescriptor.Singleton<INodeNetworks>(new FakeNodeNetworks()));
        }

        services.PostConfigure<SwarmNodeOptions>(ConfigureSingleNode);
        services.PostConfigure<SwarmAgentOptions>(static agent => agent.IsTestNode = true);

        // Set the clock when the node is created, because the node may start before the host.
        ServiceDescriptor node = services.Last(static s => s.ServiceType == typeof(SwarmNode));
        services[services.IndexOf(node)] = ServiceDescriptor.Singleton(s => (SwarmNode)node.ImplementationFactory!(UseClock(s)));
        return services.AddHostedService(static s => new TestStart(s));
    }

    private static IServiceProvider UseClock(IServiceProvider services)
    {
        TimeProvider clock = services.GetRequiredService<TimeProvider>();
        SwarmManagerOptions manager = services.GetService<SwarmManagerOptions>()
            ?? services.GetRequiredService<IOptions<SwarmManagerOptions>>().Value;
        manager.WrapStoreMailbox(mailbox => new ControllerMailbox(mailbox, clock));
        return services;
    }

    private static void ConfigureSingleNode(SwarmNodeOptions node)
    {
        node.Peers = [];
        node.Secret = null;
        node.Cluster = new();
        node.Storage.IsEphemeral = null;
        node.Tasks.KeepIrreplaceable = false;
        node.Addresses = new() { Listen = "127.0.0.1:4242" };
        node.Placement.Availability = NodeSpec.Types.Availability.Active;
    }

    private sealed class TestStart(IServiceProvider services) : IHostedLifecycleService
    {
        public Task StartingAsync(CancellationToken cancellationToken)
        {
            if (services.GetService<IServer>() is TestServer server)
            {
                server.Features.Set<IServerAddressesFeature>(new ServerAddressesFeature { Addresses = { server.BaseAddress.AbsoluteUri } });
            }

            return Task.CompletedTask;
        }

        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StartedAsync(CancellationToken cancellationToken) => HostReadiness.WaitAsync(services, cancellationToken);

        public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
