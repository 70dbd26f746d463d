// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.DashboardPage.Tests.Browsing;
using Swarm.Testing;

namespace Swarm.DashboardPage.Tests;

/// <summary>Compares previews with what the cluster then does.</summary>
public sealed class PreviewTests
{
    private static readonly ServiceWaitOptions Wait = new() { Timeout = TestLimits.Hang };

    [Fact]
    public async Task Scale_AfterAFailedUpdate_WarnsThatItIsRetried()
    {
        await using TestCluster cluster = await StartAsync(workers: 0);
        ServiceHandle web = await cluster.Client.Services.CreateAsync(ServiceBuilder.Replicated("web", 2).Image("web:1"));
        await web.WaitAsync(Wait);
        await web.UpdateAsync(static spec => ServiceBuilder.From(spec).Image("missing:2"));
        await using ClusterSite site = await ClusterSite.StartAsync(cluster.Client);
        await using Tab tab = await site.OpenAsync($"services/{web.Id}");
        await tab.SeeAsync(".heading", "update failed");
        UpdateStatus failed = cluster.State.Get<Service>(web.Id)!.UpdateStatus;

        await tab.ClickAsync(".actions button", "Scale");
        await tab.FillAsync("dialog input", "3");
        await tab.SeeAsync("dialog .notices", "retries the failed update");
        await tab.ClickAsync(ClusterSite.Confirm, "Scale to 3");

        await Eventually.TrueAsync("the update has started again", () =>
            Task.FromResult(cluster.State.Get<Service>(web.Id)!.UpdateStatus?.StartedAt.ToTime() > failed.StartedAt.ToTime())
        );
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task RollBack_AfterAnUpdateToAMissingImage_ReplacesNoTask(int replicas)
    {
        await using TestCluster cluster = await StartAsync(workers: 0);
        ServiceHandle web = await cluster.Client.Services.CreateAsync(ServiceBuilder.Replicated("web", replicas).Image("web:1"));
        await web.WaitAsync(Wait);
        string[] before = FindRunning(cluster, web);
        await web.UpdateAsync(static spec => ServiceBuilder.From(spec).Image("missing:2"));
        await using ClusterSite site = await ClusterSite.StartAsync(cluster.Client);
        await using Tab tab = await site.OpenAsync($"services/{web.Id}");
        await tab.SeeAsync(".heading", "update failed");
        await tab.SeeAsync(".facts", "still run");

        foreach (string task in before)
        {
            await tab.ShowAsync($"tasks/{task}");
            await tab.SeeAsync(".facts", "web:1");
            await tab.SeeNoneAsync(".facts", "missing:2");
        }

        await tab.ShowAsync($"services/{web.Id}");
        await tab.ClickAsync(".actions button", "Roll back");
        await tab.SeeAsync("dialog .effects", "No task is replaced");
        await tab.SeeNoneAsync("dialog .notices");
        await tab.ClickAsync(ClusterSite.Confirm, "Roll back");

        await Eventually.TrueAsync("the rollback has completed", () =>
            Task.FromResult(cluster.State.Get<Service>(web.Id)!.UpdateStatus?.State == UpdateStatus.Types.UpdateState.RollbackCompleted)
        );
        Assert.Equal(before, FindRunning(cluster, web));
        Assert.Empty(tab.Errors);
    }

    [Fact]
    public async Task Drain_NamesTheSandboxes_AndActivateNamesTheTasksThatStart()
    {
        await using TestCluster cluster = await StartAsync(workers: 0);
        SwarmClient client = cluster.Client;
        await client.Sandboxes.GetOrCreateAsync("scratch", Sandbox.Image("web:1"));
        await client.Sandboxes.GetOrCreateAsync("alice", Sandbox.Image("web:1").SuspendWhenIdle(TimeSpan.FromHours(1)));
        await using ClusterSite site = await ClusterSite.StartAsync(client);
        await using Tab tab = await site.OpenAsync($"nodes/{cluster.Leader.Id}");

        await tab.ClickAsync(".actions button", "Drain");
        await tab.SeeAsync("dialog .notices", "Stops sandbox 'scratch'.");
        await tab.SeeAsync("dialog .notices", "Suspends workspace 'alice'.");
        await tab.ClickAsync(ClusterSite.Confirm, "Drain");
        await tab.SeeAsync(".heading .state", "drained");

        ServiceHandle agent = await client.Services.CreateAsync(ServiceBuilder.Global("agent").Image("web:1"));
        ServiceHandle web = await client.Services.CreateAsync(ServiceBuilder.Replicated("web", 2).Image("web:1"));
        ServiceHandle never = await client.Services.CreateAsync(
            ServiceBuilder.Replicated("never", 1).Image("web:1").Constraint("node.labels.gpu==yes")
        );
        await tab.ShowAsync($"services/{web.Id}");
        await tab.SeeAsync(".heading .state", "pending");
        await tab.ShowAsync($"nodes/{cluster.Leader.Id}");
        await tab.ClickAsync(".actions button", "Activate");
        await tab.SeeAsync("dialog .effects", "Starts 1 task of agent and 2 tasks of web.");
        await tab.ClickAsync(ClusterSite.Confirm, "Activate");

        await Eventually.TrueAsync("the announced tasks are running", () =>
            Task.FromResult(FindRunning(cluster, agent).Length == 1 && FindRunning(cluster, web).Length == 2)
        );
        await tab.ShowAsync($"services/{never.Id}");
        await tab.SeeAsync(".heading .state", "pending");
        Assert.Empty(FindRunning(cluster, never));
        Assert.Empty(tab.Errors);
    }

    [Fact]
    public async Task Operator_SeesNoCSharpNamesOrZeroUnits_AndBackClosesTheDialog()
    {
        await using TestCluster cluster = await StartAsync(workers: 0);
        await (await cluster.Client.Services.CreateAsync(ServiceBuilder.Replicated("web", 1).Image("web:1"))).WaitAsync(Wait);
        ServiceHandle never = await cluster.Client.Services.CreateAsync(
            ServiceBuilder.Replicated("never", 1).Image("web:1").Constraint("node.labels.gpu==yes")
        );
        await using ClusterSite site = await ClusterSite.StartAsync(cluster.Client);
        await using Tab tab = await site.OpenAsync($"services/{never.Id}");
        await tab.SeeAsync("main", "--label-add");
        await tab.SeeNoneAsync("main", "in C#");

        await tab.ShowAsync($"nodes/{cluster.Leader.Id}");
        await tab.ClickAsync(".actions button", "Drain");
        await tab.SeeAsync("dialog .notices", "the 1h deadline");
        await tab.RunAsync<object>("() => history.back()");

        await tab.SeeAsync("h1", "never");
        await tab.SeeNoneAsync("dialog");
    }

    private static Task<TestCluster> StartAsync(int workers) =>
        TestCluster.StartAsync(
            new TestClusterOptions
            {
                Workers = workers,
                ConfigureNode = static node => node.UseFakeImage("web:1", static process => process.RunUntilKilledAsync()),
            }
        );

    private static string[] FindRunning(TestCluster cluster, ServiceHandle service) =>
        [
            .. cluster
                .State.All<ClusterTask>()
                .Where(task => task.ServiceId == service.Id && task.ObservedState() == TaskState.Running)
                .Select(static task => task.Id)
                .Order(StringComparer.Ordinal),
        ];
}
