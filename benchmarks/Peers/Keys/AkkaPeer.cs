// SPDX-License-Identifier: Apache-2.0
using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using Akka.Remote.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Peers;

/// <summary>Akka.NET cluster sharding with one entity per key. The hosts replicate shard locations in memory.</summary>
internal sealed class AkkaPeer(int port, int firstPort) : KeyHost
{
    // The Akka.NET documentation recommends ten shards per node.
    private const int Shards = 10 * HostGroup.Size;

    private IActorRef Region => Services.GetRequiredService<ActorRegistry>().Get<Tenant>();

    protected override void Configure(HostApplicationBuilder builder) =>
        builder.Services.AddAkka("peers", akka =>
            akka.ConfigureLoggers(static loggers => loggers.LogLevel = Akka.Event.LogLevel.ErrorLevel)
                .WithRemoting("127.0.0.1", port)
                .WithClustering(new ClusterOptions { SeedNodes = [$"akka.tcp://peers@127.0.0.1:{firstPort}"] })
                .WithShardRegion<Tenant>(
                    "tenant",
                    static _ => Props.Create<Tenant>(),
                    HashCodeMessageExtractor.Create(Shards, static message => message as string),
                    new ShardOptions { StateStoreMode = StateStoreMode.DData, ShouldPassivateIdleEntities = false }
                )
        );

    protected override async Task<int> CountMembersAsync() => (await Region.Ask<CurrentRegions>(GetCurrentRegions.Instance)).Regions.Count;

    protected override Task CallAsync(string key) => Region.Ask<string>(key, CallTimeout);

    private sealed class Tenant : UntypedActor
    {
        protected override void PreStart() => RecordStart();

        protected override void PostStop() => RecordStop();

        protected override void OnReceive(object message) => Sender.Tell(message);
    }
}
