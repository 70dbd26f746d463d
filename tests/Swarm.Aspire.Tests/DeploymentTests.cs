// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Dotnet;
using Aspire.Hosting.Pipelines;
using Grpc.Core.Interceptors;
using Microsoft.Extensions.Configuration;
using Swarm.Api.Objects;
using Swarm.Aspire.Tests.Support;
using Swarm.Client;
using Swarm.Testing;

namespace Swarm.Aspire.Tests;

/// <summary>Deploys an application to a full cluster. The images are small, and the containers do nothing.</summary>
[Level(TestLevel.Long)]
public sealed class DeploymentTests : IAsyncLifetime
{
    private readonly ConcurrentDictionary<string, ContainerExecutor> _nodes = new(StringComparer.Ordinal);
    private readonly TestApplication _application = new();
    private TestCluster? _cluster;

    private TestCluster Cluster => _cluster!;

    public async ValueTask InitializeAsync() =>
        _cluster = await TestCluster.StartAsync(
            new TestClusterOptions { Executors = name => [_nodes.GetOrAdd(name, static _ => new ContainerExecutor())] }
        );

    public async ValueTask DisposeAsync()
    {
        _application.Dispose();
        if (_cluster is not null)
        {
            await _cluster.DisposeAsync();
        }
    }

    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task Deploy_AgainWithoutAChange_SendsNoImageAndReplacesNoTask()
    {
        await DeployAsync();
        Service web = FindService("shop_web");
        string image = web.Spec.Task.Container.Image;
        Assert.Matches("^localhost/shop/web:[0-9a-f]{12}$", image);
        Assert.All(_nodes.Values, static n => Assert.Equal(1, n.Loads));

        await DeployAsync();

        Assert.Equal(web.SpecVersion, FindService("shop_web").SpecVersion);
        Assert.All(_nodes.Values, static n => Assert.Equal(1, n.Loads));
        Assert.Empty(_application.Images.Pushed);
    }

    [Fact]
    public async Task Deploy_ProjectAddedWithTheObsoleteApi_Runs()
    {
        await _application.RunAsync("deploy", builder =>
        {
            builder.AddSwarmEnvironment("shop", options => options.Connector = () => Cluster.Client);
#pragma warning disable CS0618 // Existing AppHosts still call it.
            builder.AddProject("web", TestApplication.WebProject);
#pragma warning restore CS0618
        });

        Assert.Matches("^localhost/shop/web:[0-9a-f]{12}$", FindService("shop_web").Spec.Task.Container.Image);
        Assert.All(_nodes.Values, static n => Assert.Equal(1, n.Loads));
    }

    /// <summary>
    /// Aspire stores generated passwords per directory and machine. Deploying from somewhere else must not cost a cache its data.
    /// </summary>
    [Fact]
    public async Task Deploy_FromAnotherPlace_KeepsTheGeneratedPassword()
    {
        _application.HasPassword = false;
        await DeployAsync();
        string[] secrets = ListSecrets();
        Service cache = FindService("shop_cache");

        await DeployAsync();

        Assert.Equal(secrets, ListSecrets());
        Assert.Equal(cache.SpecVersion, FindService("shop_cache").SpecVersion);

        // Aspire has stored a password for this location.
        await _application.RunAsync("deploy", builder =>
        {
            AddResources(builder);
            builder.Configuration.AddJsonStream(new MemoryStream("""{"Parameters:cache-password":"other"}"""u8.ToArray()));
        });
        Assert.Equal(secrets, ListSecrets());

        // The user can still change it.
        _application.HasPassword = true;
        await DeployAsync();
        Assert.NotEqual(cache.SpecVersion, FindService("shop_cache").SpecVersion);
    }

    [Fact]
    public async Task Deploy_WithoutACluster_FailsBeforeTheImagesAreBuilt()
    {
        InvalidOperationException error = await Assert.ThrowsAsync<InvalidOperationException>(() =>
            _application.RunAsync("deploy", builder =>
            {
                AddResources(builder);
                SwarmEnvironmentOptions options = builder.Resources.OfType<SwarmEnvironmentResource>().Single().Options;
                options.Connector = null;
                options.ControlSocket = "/nowhere/swarmd.sock";
            })
        );

        MessageAssert.Mentions(error.Message, "another cluster", "SWARM_CLIENT");
        Assert.Equal(0, _application.Images.Built);
    }

    [Fact]
    public async Task Deploy_WithARegistry_PushesTheImage_AndSendsNoArchive()
    {
        await _application.RunAsync("deploy", builder =>
        {
            AddResources(builder);
            builder.AddContainerRegistry("registry", "127.0.0.1:1", "team");
            DotnetProjectResource web = builder.Resources.OfType<DotnetProjectResource>().Single();
            web.Annotations.Add(
                new PipelineConfigurationAnnotation(context =>
                {
                    // The test doesn't build a real image, so it needs no container runtime.
                    foreach (PipelineStep step in context.GetSteps(web, WellKnownPipelineTags.BuildCompute))
                    {
                        step.DependsOnSteps.Remove(WellKnownPipelineSteps.CheckContainerRuntime);
                    }
                })
            );
        });

        Assert.Equal(["web"], _application.Images.Pushed);
        Assert.StartsWith("127.0.0.1:1/team/web:", FindService("shop_web").Spec.Task.Container.Image, StringComparison.Ordinal);
        Assert.All(_nodes.Values, static n => Assert.Equal(0, n.Loads));
    }

    [Fact]
    public async Task Deploy_ChangedProgram_HasAnotherImage()
    {
        await DeployAsync();
        string image = FindService("shop_web").Spec.Task.Container.Image;

        _application.Images.Program = "2";
        await DeployAsync();

        Assert.NotEqual(image, FindService("shop_web").Spec.Task.Container.Image);
        Assert.All(_nodes.Values, static n => Assert.Equal(2, n.Loads));
    }

    [Fact]
    public async Task Deploy_SeveralServicesCannotRun_NamesAll()
    {
        InvalidOperationException error = await Assert.ThrowsAsync<InvalidOperationException>(() =>
            _application.RunAsync("deploy", builder =>
            {
                AddResources(builder);
                builder.Resources.OfType<SwarmEnvironmentResource>().Single().Options.Timeout = TimeSpan.FromSeconds(3);
                foreach (IResource resource in builder.Resources.Where(static r => r.Name is "cache" or "web"))
                {
                    builder
                        .CreateResourceBuilder((IComputeResource)resource)
                        .PublishAsSwarmService(static service =>
                            service["deploy"]!["placement"] = JsonNode.Parse("""{ "constraints": ["node.labels.zone==nowhere"] }""")
                        );
                }
            })
        );

        Assert.Contains("service shop_cache: 0/1 tasks are running", error.Message, StringComparison.Ordinal);
        Assert.Contains("service shop_web: 0/2 tasks are running", error.Message, StringComparison.Ordinal);
        Assert.Contains("Add the missing label to a node", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Deploy_OldImagesCannotBeRemoved_Succeeds()
    {
        var cleaning = new InterruptedImages(static r => !r.WithLayers && !r.Name.Contains(':', StringComparison.Ordinal))
        {
            Error = new(Grpc.Core.StatusCode.ResourceExhausted, "too many requests"),
        };

        await _application.RunAsync("deploy", builder =>
        {
            AddResources(builder);
            builder.Resources.OfType<SwarmEnvironmentResource>().Single().Options.Connector = () =>
                new SwarmClient(Cluster.Client.Invoker.Intercept(cleaning));
        });

        Assert.Equal(1, cleaning.Calls);
        Assert.Equal(2UL, FindService("shop_web").Spec.Replicated.Replicas);
    }

    [Fact]
    public async Task Deploy_TransferOfAnImageIsInterrupted_StartsAgain()
    {
        var transfer = new InterruptedImages(static r => r.WithLayers, max: 1);

        await _application.RunAsync("deploy", builder =>
        {
            AddResources(builder);
            builder.Resources.OfType<SwarmEnvironmentResource>().Single().Options.Connector = () =>
                new SwarmClient(Cluster.Client.Invoker.Intercept(transfer));
        });

        Assert.Equal(1, transfer.Calls);
        Assert.All(_nodes.Values, static n => Assert.Equal(1, n.Loads));
    }

    [Fact]
    public async Task Destroy_DeployedApplication_LeavesNothing()
    {
        await DeployAsync();

        await _application.RunAsync("destroy", AddResources);

        Assert.Empty(Cluster.State.All<Service>());
        Assert.Empty(Cluster.State.All<Secret>());
    }

    private string[] ListSecrets() => [.. Cluster.State.All<Secret>().Select(static s => s.Id).Order(StringComparer.Ordinal)];

    private Service FindService(string name) => Cluster.State.All<Service>().Single(s => s.Spec.Annotations.Name == name);

    private Task DeployAsync() => _application.RunAsync("deploy", AddResources);

    private void AddResources(IDistributedApplicationBuilder builder)
    {
        builder.AddSwarmEnvironment("shop", options => options.Connector = () => Cluster.Client);
        IResourceBuilder<RedisResource> cache = builder.AddRedis("cache").WithImageRegistry(null).WithImage("localhost/redis");
        TestApplication
            .AddWeb(builder)
            .WithReference(cache)
            .WithReplicas(2)
            .PublishAsSwarmService(static service =>
            {
                // The test does not wait to see whether new tasks fail.
                service["deploy"]!["update_config"]!["monitor"] = "1ms";
                service["deploy"]!["labels"] = null;
            });
    }
}
