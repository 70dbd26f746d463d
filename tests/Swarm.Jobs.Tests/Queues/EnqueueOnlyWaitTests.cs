// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Jobs.Tests;

public sealed class EnqueueOnlyWaitTests : IDisposable
{
    private readonly TemporaryDirectory _temporary = new();

    public void Dispose() => _temporary.Dispose();

    [Fact]
    public async Task EnqueueAndWait_IsDenied_BeforeTheJobIsStored()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddSwarmNode(node => node.StateDirectory = _temporary.At("node")).AddJobSender<Parcel>();
        using IHost host = builder.Build();
        await host.StartAsync();
        ClientFile file = await host.Services.GetRequiredService<SwarmClient>().Clients.CreateRestrictedAsync("importer");
        await using ServiceProvider program = new ServiceCollection()
            .AddSwarmJobClient(file)
            .AddJobSender<Parcel>()
            .Services.BuildServiceProvider();
        IJobClient jobs = program.GetRequiredService<IJobClient>();
        var options = new EnqueueOptions { UniqueKey = "a" };

        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() => jobs.EnqueueAndWaitAsync(new Parcel(), options));

        Assert.Equal(SwarmErrorCode.PermissionDenied, error.Code);
        Assert.Equal(EnqueueOutcome.Added, (await jobs.EnqueueAsync(new Parcel(), options)).Outcome);
        await host.StopAsync();
    }

    private sealed record Parcel;
}
