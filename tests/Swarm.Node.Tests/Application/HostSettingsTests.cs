// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Swarm.Core;
using Swarm.Jobs;

namespace Swarm.Hosting.Tests;

/// <summary>Tests what a node takes from its host: the <c>Swarm</c> section, and the name of the application and its environment.</summary>
public sealed class HostSettingsTests : IDisposable
{
    private readonly TemporaryDirectory _temporary = new();

    public void Dispose() => _temporary.Dispose();

    [Fact]
    public void Callback_RunsAfterTheSwarmSection()
    {
        HostApplicationBuilder builder = CreateBuilder();
        builder.Configuration["Swarm:Hostname"] = "configured";
        builder.Configuration["Swarm:Cluster:Name"] = "configured";
        builder.Configuration["Swarm:Leases:Duration"] = "9s";
        builder.Configuration["Swarm:Work:mail:Server"] = "mail.example";
        builder.Services.AddSwarmNode(static node => node.Cluster.Name = "coded");
        using IHost host = builder.Build();

        Assert.Equal(("configured", "coded"), (Get<SwarmNodeOptions>(host).Hostname, Get<SwarmNodeOptions>(host).Cluster.Name));
        Assert.Equal(TimeSpan.FromSeconds(9), Get<LeaseOptions>(host).Duration);
    }

    [Theory]
    [InlineData("Swarm:Peer")]
    [InlineData("Swarm_Peers")]
    public void MistypedKey_IsNotIgnored(string key)
    {
        HostApplicationBuilder builder = CreateBuilder();
        builder.Configuration[key] = "a,b,c";
        builder.Services.AddSwarmNode();
        using IHost host = builder.Build();

        MessageAssert.Mentions(Assert.Throws<SwarmException>(() => Get<SwarmNodeOptions>(host)).Message, key);
    }

    [Fact]
    public void OtherSection_ReplacesTheSwarmSection()
    {
        HostApplicationBuilder builder = CreateBuilder();
        builder.Configuration["Swarm:Bees"] = "many";
        builder.Configuration["Cluster:Hostname"] = "configured";
        builder.Services.AddSwarmNode(builder.Configuration.GetSection("Cluster"));
        using IHost host = builder.Build();

        Assert.Equal("configured", Get<SwarmNodeOptions>(host).Hostname);
    }

    [Theory]
    [InlineData("Shop", "Staging")]
    [InlineData("Blog", "Production")]
    public async Task StateDirectory_BelongsToAnother_IsRefused_UntilItIsHandedOver(string application, string environment)
    {
        string cluster = await RunAsync("Shop", "Production");

        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() => RunAsync(application, environment));

        MessageAssert.Mentions(error.Message, "Swarm__Storage__PreviousOwner", "'Shop (Production)'");
        Assert.Equal(cluster, await RunAsync("Shop", "production"));
        await Assert.ThrowsAsync<SwarmException>(() => RunAsync(application, environment, previousOwner: "Wiki (Production)"));
        Assert.Equal(cluster, await RunAsync(application, environment, previousOwner: "Shop (Production)"));
        Assert.Equal(cluster, await RunAsync(application, environment, previousOwner: "Shop (Production)"));
        Assert.Equal(cluster, await RunAsync(application, environment));
        Assert.Equal(["*"], await File.ReadAllLinesAsync(_temporary.At("state/.gitignore")));
    }

    private static HostApplicationBuilder CreateBuilder(string application = "Shop", string environment = "Production") =>
        Host.CreateEmptyApplicationBuilder(new() { ApplicationName = application, EnvironmentName = environment });

    private static T Get<T>(IHost host)
        where T : class => host.Services.GetRequiredService<IOptions<T>>().Value;

    private async Task<string> RunAsync(string application, string environment, string? previousOwner = null)
    {
        HostApplicationBuilder builder = CreateBuilder(application, environment);
        builder.Configuration.AddInMemoryCollection(previousOwner is null ? [] : [new("Swarm:Storage:PreviousOwner", previousOwner)]);
        builder.Services.AddFixedIds().AddSwarmNode(node => node.StateDirectory = _temporary.At("state")).AddBroadcast();
        using IHost host = builder.Build();
        await host.StartAsync();
        string cluster = host.Services.GetRequiredService<SwarmNode>().ClusterId;
        await host.StopAsync();
        return cluster;
    }
}
