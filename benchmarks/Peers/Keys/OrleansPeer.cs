// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Placement;

namespace Peers;

/// <summary>Orleans with one grain per key. The first silo keeps the membership table in memory.</summary>
internal sealed class OrleansPeer(int port, int firstPort) : KeyHost
{
    /// <summary>Runs the Orleans equivalent of SmallHost: one silo, with a grain for each background service.</summary>
    public static async Task RunSmallHostAsync(int port, string[] args)
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
        builder.Logging.AddFilter("Microsoft.AspNetCore", LogLevel.Warning);
        builder.UseOrleans(silo => silo.UseLocalhostClustering(port, gatewayPort: 0));
        WebApplication app = builder.Build();
        app.MapGet("/", () => "Hello");
        await app.StartAsync();
        Console.WriteLine("runs: web");
        foreach (string work in new[] { "mailer", "billing" })
        {
            await app.Services.GetRequiredService<IGrainFactory>().GetGrain<ITenantGrain>(work).StartAsync();
            Console.WriteLine($"runs: {work}");
        }

        await app.WaitForShutdownAsync();
    }

    protected override void Configure(HostApplicationBuilder builder)
    {
        // These categories would waste CPU time logging a stack trace for every call that fails after the kill.
        builder.Logging.AddFilter("Polly", LogLevel.Critical).AddFilter("Orleans.Messaging", LogLevel.Critical);
        builder.UseOrleans(silo => silo.UseLocalhostClustering(port, gatewayPort: 0, new IPEndPoint(IPAddress.Loopback, firstPort)));
    }

    protected override Task<int> CountMembersAsync()
    {
        ClusterMembershipSnapshot cluster = Services.GetRequiredService<IClusterMembershipService>().CurrentSnapshot;
        return Task.FromResult(cluster.Members.Values.Count(static member => member.Status == SiloStatus.Active));
    }

    protected override Task CallAsync(string key) =>
        Services.GetRequiredService<IGrainFactory>().GetGrain<ITenantGrain>(key).StartAsync().WaitAsync(CallTimeout);
}

internal interface ITenantGrain : IGrainWithStringKey
{
    Task StartAsync();
}

// Default placement prefers the caller's silo, but each host must get a third of the keys.
[RandomPlacement]
internal sealed class TenantGrain : Grain, ITenantGrain
{
    public Task StartAsync() => Task.CompletedTask;

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        KeyHost.RecordStart();
        return Task.CompletedTask;
    }

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        KeyHost.RecordStop();
        return Task.CompletedTask;
    }
}
