// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.Client;
using Swarm.DashboardPage.Tests.Browsing;
using Swarm.Testing;

namespace Swarm.DashboardPage.Tests;

/// <summary>Inspects and removes runs, sandboxes and warm pools in the browser.</summary>
public sealed class SandboxPageTests
{
    private const string HostileId = "<img src=x onerror=alert(1)>/../?a#%";
    private const string Confirm = "dialog button[type=submit]";

    [Fact]
    public async Task Operator_FindsASandbox_ReadsItsLogs_AndRemovesIt()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            new TestClusterOptions { Workers = 0, ConfigureNode = static node => node.UseFakeImage("lab:1", RunLabAsync) }
        );
        await cluster.Client.Sandboxes.SetPoolAsync(
            "warm",
            Sandbox.Image("lab:1").Label("course", "<b>101</b>").SuspendWhenIdle(TimeSpan.FromHours(1)),
            size: 1
        );
        Sandbox lab = await cluster.Client.Sandboxes.ClaimAsync("warm", HostileId);
        await lab.SnapshotAsync("<i>good</i>");
        await cluster.Client.RunAsync(RunBuilder.Image("missing:1"), new RunOptions { Id = new string('x', 256) });

        await using ClusterSite site = await ClusterSite.StartAsync(cluster.Client);
        await using Tab tab = await site.OpenAsync();

        await tab.ClickAsync("nav a", "Sandboxes");
        await tab.SeeAsync("[aria-label='Warm pools']", "1 of 1 ready");
        await tab.SeeAsync("td .bad", "failed to start");
        await tab.SeeAsync("td", "it is in use");
        await tab.SeeAsync("td", "course=<b>101</b>");
        Assert.True(await tab.RunAsync<bool>("() => document.documentElement.scrollWidth <= innerWidth"));
        Assert.Empty(await tab.FindBarriersAsync());

        // The node page names a task by its sandbox, and links to it.
        await tab.ClickAsync("td a", "node-1");
        await tab.ClickAsync(".subtabs a", "Data");
        await tab.SeeAsync("[aria-label='Only on this node']", $"1 workspace: {HostileId}");
        await tab.SeeAsync("[aria-label='Snapshots']", "<i>good</i>");
        await tab.ClickAsync("button", "Measure");
        await tab.SeeAsync("[aria-label='Disk usage']", $"workspace {HostileId}");
        Assert.Empty(await tab.FindBarriersAsync());
        await tab.ClickAsync(".subtabs a", "Tasks");
        await tab.ClickAsync("td a", $"sandbox {HostileId}");
        await tab.SeeAsync(".heading", "running workspace");
        await tab.ClickAsync("[aria-label='Sandbox sections'] a", "Logs");
        await tab.SeeAsync("h1", HostileId);
        await tab.SeeAsync("main", "lab is ready");

        await tab.ClickAsync("nav a", "Sandboxes");
        await tab.ClickAsync("[aria-label='Remove pool warm']");
        await tab.ClickAsync(Confirm, "Remove");
        await tab.SeeNoneAsync("[aria-label='Warm pools']");
        await tab.ClickAsync($"[aria-label='Remove {HostileId}']");
        await tab.SeeAsync("dialog h2", HostileId);
        await tab.ClickAsync(Confirm, "Remove");
        await tab.SeeNoneAsync("td", HostileId);
        Assert.Null(await cluster.Client.Sandboxes.FindAsync(HostileId));
        await tab.ShowAsync("changes");
        await tab.SeeAsync("td", "removed pool warm");
        await tab.SeeAsync("td", "removed sandbox");
        Assert.Empty(tab.Errors);
    }

    [Fact]
    public async Task SuspendedWorkspace_IsFoundByItsId_WithItsFilesAndExpiry_AndStaysSuspended()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            new TestClusterOptions { Workers = 1, ConfigureNode = static node => node.UseFakeImage("lab:1", RunLabAsync) }
        );
        SandboxBuilder kept = Sandbox.Image("lab:1").SuspendWhenIdle(TimeSpan.FromHours(1));
        Sandbox alice = await cluster.Client.Sandboxes.GetOrCreateAsync("Alice-notebook", kept.ExpireWhenIdle(TimeSpan.FromHours(84)));
        Sandbox bob = await cluster.Client.Sandboxes.GetOrCreateAsync("bob", kept);
        string firstTask = alice.TaskId;
        await alice.SuspendAsync();
        await alice.WaitUntilReadyAsync();
        await alice.SuspendAsync();
        await bob.SuspendAsync();
        await using ClusterSite site = await ClusterSite.StartAsync(cluster.Client);

        // Links to any of its tasks lead to the workspace.
        await using Tab tab = await site.OpenAsync($"tasks/{firstTask}");
        await SeeAliceAsync();
        await tab.ClickAsync("nav a", "Sandboxes");
        await tab.ClickAsync("td a", "bob");
        await tab.SeeAsync("[aria-label=Settings]", "Expiresnever");
        await tab.ShowAsync($"tasks/{alice.TaskId}");
        await SeeAliceAsync();

        await tab.ClickAsync("nav a", "Nodes");
        await tab.SeeAsync("h1", "Nodes");
        await tab.FillAsync("#find", "alice");
        await tab.ClickAsync("#found li", "workspace, suspended");
        await SeeAliceAsync();
        Assert.Empty(await tab.FindBarriersAsync());
        Assert.Empty(tab.Errors);
        await alice.RefreshAsync();
        Assert.Equal(SandboxState.Suspended, alice.State);
        MessageAssert.Mentions((await cluster.Client.Tasks.ExplainAsync(alice.TaskId)).Summary, "suspend");

        async Task SeeAliceAsync()
        {
            await tab.SeeAsync("h1", "Alice-notebook");
            await tab.SeeAsync(".heading", "suspended workspace");
            await tab.SeeAsync("[aria-label=Files] a", "node-1");
            await tab.SeeAsync("[aria-label=Files] a", "node-2");
            await tab.SeeAsync("[aria-label=Settings] time", "in 3 days");
            await tab.SeeNoneAsync("main", "no longer");
        }
    }

    private static Task<int> RunLabAsync(FakeProcess process)
    {
        process.Write("lab is ready\n");
        return process.RunUntilKilledAsync();
    }
}
