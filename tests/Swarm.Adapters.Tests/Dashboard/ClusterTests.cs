// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using Google.Protobuf;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Tests.Support;
using Swarm.Jobs;
using Swarm.Testing;

namespace Swarm.Dashboard.Tests;

/// <summary>Calls the dashboard API the way the page does, against a real cluster.</summary>
public sealed class ClusterTests : IAsyncLifetime
{
    private readonly DashboardCluster _cluster = new();

    private DashboardApp App => _cluster.App;

    public ValueTask InitializeAsync() => _cluster.InitializeAsync();

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task LiveStream_ShowsAServiceFromItsStartToItsEnd()
    {
        var page = new PageModel();
        int step = 0;
        string id = "";
        await foreach ((string type, JsonElement data) in App.ReadEventsAsync("api/live"))
        {
            if (type != "state")
            {
                continue;
            }

            page.Apply(data.Deserialize(DashboardJson.Default.ClusterState)!);
            ServiceRow? service = page.Get<ServiceRow>().FirstOrDefault(static s => s.Name == "live");
            if (step == 0)
            {
                Assert.Equal(3, page.Get<NodeRow>().Count());
                Assert.Equal("node-1", Assert.Single(page.Get<NodeRow>(), static n => n.Role == "manager").Name);
                id = (await _cluster.Client.Services.CreateAsync(TestWorkload.Service("live", 3))).Id;
                step = 1;
            }
            else if (step == 1 && service is { Phase: "converged" })
            {
                Assert.Equal((3UL, 3UL), (service.Running, service.Updated));
                Assert.Equal([1UL, 2UL, 3UL], page.Get<TaskRow>().Where(t => t.Service == id).Select(static t => t.Slot).Order());
                await _cluster.Client.Services.RemoveAsync(id, TestContext.Current.CancellationToken);
                step = 2;
            }
            else if (step == 2 && service is null && !page.Get<TaskRow>().Any(t => t.Service == id))
            {
                return;
            }
        }

        Assert.Fail("the stream ended");
    }

    [Fact]
    public async Task Service_ThatCannotRun_SaysWhyForEachNode()
    {
        Service service = await _cluster.Client.Services.CreateAsync(
            TestWorkload.Service("large", 1, static spec =>
                spec.Task.Placement = new Placement { Constraints = { "node.labels.disk == ssd" } }
            )
        );
        await _cluster.Cluster.WaitUntilAsync("the task waits", state =>
            state.All<ClusterTask>().Any(t => t.ServiceId == service.Id && t.Status.Err.Length > 0)
        );

        ServiceDetails details = (await App.GetAsync($"api/services/{service.Id}")).Json.Deserialize(DashboardJson.Default.ServiceDetails)!;
        SlotDetails slot = Assert.Single(details.Slots);

        Assert.Equal(
            ("large.1", "waiting", "is waiting because none of the 3 nodes can run " + "it"),
            (slot.Name, slot.Condition, slot.Summary)
        );
        Assert.Equal(["node-1", "node-2", "node-3"], slot.Obstacles.Select(static o => o.Name));
        Assert.All(slot.Obstacles, static o => Assert.Equal("does not meet node.labels.disk == ssd", o.Text));
        Assert.True(Assert.Single(details.History).IsCurrent);
        Assert.Equal(slot.Summary, (await App.GetAsync($"api/tasks/{slot.Task}")).GetText("summary"));
    }

    [Fact]
    public async Task Job_OfAHostProgram_ShowsItsLastRuns()
    {
        await using TestCluster own = await TestCluster.StartAsync(
            new TestClusterOptions
            {
                Managers = 1,
                Workers = 0,
                ConfigureNode = static node =>
                    node.UseInProcessExecutor(static executor =>
                        executor.Register("import", static (task, _) =>
                            task.Task.GetRun() == 0 ? Task.CompletedTask : throw new InvalidOperationException("no file")
                        )
                    ),
            }
        );
        await using DashboardApp app = await DashboardApp.StartAsync(own.Client);
        ServiceHandle job = await own.Client.Services.CreateAsync(
            ServiceBuilder.ReplicatedBatchJob("import").Work("import").NeverRestart()
        );
        await job.WaitAsync().WaitAsync(TestLimits.Hang);
        job = await own.Client.Services.EditAsync(job.Id, static spec => spec.Task.ForceUpdate++);
        await Assert.ThrowsAsync<SwarmException>(() => job.WaitAsync().WaitAsync(TestLimits.Hang));

        ApiResult details = await app.GetAsync($"api/services/{own.State.GetByName<Service>("import")!.Id}");

        Assert.Matches(
            "^run 1 started at .* failed after .*no file\nrun 0 started at .* completed after .*$",
            string.Join('\n', details.GetTexts("runs"))
        );
    }

    [Fact]
    public async Task Action_IsExecutedAsInItsPreview()
    {
        string id = await _cluster.RunAsync("scaled", 1);
        ApiResult preview = await App.PostAsync("api/actions/preview", $$"""{"kind":"scale","id":"{{id}}","replicas":3}""");
        Assert.Equal((200, "Scale scaled from 1 to 3 tasks?"), (preview.Status, preview.GetText("title")));

        string request = $$"""{"kind":"scale","id":"{{id}}","replicas":3,"version":"{{preview.GetText("version")}}"}""";
        ApiResult result = await App.PostAsync("api/actions", request);
        ApiResult repeated = await App.PostAsync("api/actions", request);

        Assert.Equal("""{"message":"Scaling scaled to 3 tasks."}""", result.Body);
        Assert.Equal(409, repeated.Status);
        MessageAssert.Mentions(repeated.Error, "scaled", "already", "3 tasks");
        Assert.Equal(3UL, (await _cluster.Client.Services.GetAsync(id)).Spec.Replicated.Replicas);
    }

    [Fact]
    public async Task Action_AfterAnotherChange_NeedsANewPreview()
    {
        string id = await _cluster.RunAsync("changed", 1);
        ApiResult preview = await App.PostAsync("api/actions/preview", $$"""{"kind":"restart","id":"{{id}}"}""");
        await _cluster.Client.Services.EditAsync(id, static spec => spec.Annotations.Labels["by"] = "somebody else");

        ApiResult result = await App.PostAsync(
            "api/actions",
            $$"""{"kind":"restart","id":"{{id}}","version":"{{preview.GetText("version")}}"}"""
        );

        Assert.Equal(409, result.Status);
        Assert.Contains("has changed since the preview", result.Error, StringComparison.Ordinal);
        Assert.Equal(0UL, (await _cluster.Client.Services.GetAsync(id)).Spec.Task.ForceUpdate);
    }

    [Fact]
    public async Task Rollback_ReturnsToARevisionOfTheHistory()
    {
        string id = await _cluster.RunAsync("revised", 1);
        await _cluster.Client.Services.EditAsync(id, static spec => spec.Annotations.Labels["step"] = "2");
        await _cluster.Client.Services.EditAsync(id, static spec => spec.Annotations.Labels["step"] = "3");
        ServiceDetails details = (await App.GetAsync($"api/services/{id}")).Json.Deserialize(DashboardJson.Default.ServiceDetails)!;
        Revision second = details.History[1];
        Assert.Equal(new SettingChange("annotations.labels[step]", null, "2"), Assert.Single(second.Changes));

        string request = $$"""{"kind":"rollBack","id":"{{id}}","revision":{{second.Number}}""";
        ApiResult preview = await App.PostAsync("api/actions/preview", request + "}");
        ApiResult result = await App.PostAsync("api/actions", $$"""{{request}},"version":"{{preview.GetText("version")}}"}""");

        MessageAssert.Mentions(Assert.Single(preview.GetTexts("effects")), "No task is replaced");
        Assert.Equal(200, result.Status);
        Assert.Equal("2", (await _cluster.Client.Services.GetAsync(id)).Spec.Annotations.Labels["step"]);
    }

    [Fact]
    public async Task Changes_OfTheDashboard_NameItsUser_AndHideValuesFromReaders()
    {
        string id = await _cluster.RunAsync("signed", 1);
        ApiResult preview = await App.PostAsync("api/actions/preview", $$"""{"kind":"scale","id":"{{id}}","replicas":2}""");
        await App.PostAsync("api/actions", $$"""{"kind":"scale","id":"{{id}}","replicas":2,"version":"{{preview.GetText("version")}}"}""");
        string other = (await _cluster.Client.Services.CreateAsync(ServiceBuilder.Replicated("variables", 0).Image("web:1"))).Id;
        await _cluster.Client.Services.EditAsync(other, static spec => spec.Task.Container.Env.Add("KEY=hidden"));

        ServiceDetails details = (await App.GetAsync($"api/services/{id}")).Json.Deserialize(DashboardJson.Default.ServiceDetails)!;
        ApiResult forReaders = await App.GetAsync("api/changes?count=3", "bob");

        Assert.Equal(["ana (dashboard on node-1)", "manager node-1"], details.History.Select(static r => r.Author));
        Assert.Equal(
            [
                "manager node-1 changed variables: environment variable KEY",
                "manager node-1 created variables: ",
                "ana (dashboard on node-1) changed signed: replicas 2",
            ],
            forReaders
                .Json.Deserialize(DashboardJson.Default.IReadOnlyListChangeRow)!
                .Select(static c =>
                    $"{c.Author} {c.Action} {c.Name}: {string.Concat(c.Changes.Select(static s => $"{s.Label} {s.After}"))}"
                )
        );
        Assert.Contains("KEY=hidden", (await App.GetAsync("api/changes")).Body, StringComparison.Ordinal);
        Assert.Equal(400, (await App.GetAsync("api/changes?count=501")).Status);
    }

    [Fact]
    public async Task Objects_NameTheirServices_ButNotTheirData()
    {
        ByteString data = ByteString.CopyFromUtf8("hidden");
        await _cluster.Client.Networks.CreateAsync(NetworkBuilder.Overlay("back").Encrypted());
        await _cluster.Client.Secrets.CreateAsync(
            new SecretSpec
            {
                Annotations = new Annotations { Name = "key" },
                Data = data,
            }
        );
        await _cluster.Client.Configs.CreateAsync(
            new ConfigSpec
            {
                Annotations = new Annotations { Name = "site" },
                Data = data,
            }
        );
        string id = (
            await _cluster.Client.Services.CreateAsync(
                ServiceBuilder
                    .Replicated("user", 0)
                    .Network("back")
                    .Container(static c => c.Image("web:1").Secret("key").Config("site").Volume("data", "/data"))
            )
        ).Id;
        await _cluster.Client.Secrets.CreateVersionAsync("key", data);

        ApiResult result = await App.GetAsync("api/objects");
        ClusterObjects all = result.Json.Deserialize(DashboardJson.Default.ClusterObjects)!;

        Assert.Equal(
            ["back encrypted", "key previous version", "site ", "data "],
            all.Networks.Concat(all.Secrets)
                .Concat(all.Configs)
                .Concat(all.Volumes)
                .Where(o => o.Services.Contains(id))
                .Select(static o => $"{o.Name} {string.Concat(o.Remarks)}")
        );
        Assert.Empty(Assert.Single(all.Secrets, static s => s.Name == "key.v2").Services);
        Assert.DoesNotMatch($"hidden|{data.ToBase64()}", result.Body);
    }

    [Fact]
    public async Task Service_WithPorts_SaysWhereItSeesTheAddressesOfClients()
    {
        string id = (
            await _cluster.Client.Services.CreateAsync(
                ServiceBuilder
                    .Replicated("published", 0)
                    .Image("web:1")
                    .Publish(8080, 80, new PublishOptions { PreserveClientAddress = false })
                    .PublishOnHost(8443, 443)
            )
        ).Id;
        await _cluster.Cluster.WaitUntilAsync("the ports are allocated", state => state.Get<Service>(id)?.Endpoint?.Ports.Count == 2);

        MessageAssert.EachMentions(
            (await App.GetAsync($"api/services/{id}")).GetTexts("clientAddresses").Order(StringComparer.Ordinal),
            ["8080: translated", "keep-address=false"],
            ["8443: preserved"]
        );
    }

    [Fact]
    public async Task Logs_ContainTheLinesOfAllTasks()
    {
        string id = await _cluster.RunAsync("logged", 3);
        var lines = new List<LogLine>();
        await foreach ((string type, JsonElement data) in App.ReadEventsAsync($"api/logs?service={id}"))
        {
            if (type != "alive")
            {
                Assert.Equal("lines", type);
                lines.AddRange(data.Deserialize(DashboardJson.Default.IReadOnlyListLogLine)!);
            }

            if (lines.Count == 3)
            {
                break;
            }
        }

        Assert.Equal(["logged.1", "logged.2", "logged.3"], lines.Select(static l => l.Name).Order(StringComparer.Ordinal));
        Assert.All(lines, static l => Assert.Equal($"started on {l.Node}", l.Text));
    }

    [Fact]
    public async Task Overview_ShowsTheCertificatesByTheirEnd_AndTheNextRunOfAJob()
    {
        await _cluster.Client.Clients.CreateAsync("alice");
        ServiceSpec spec = ServiceBuilder.ReplicatedBatchJob("report").Work("report").Schedule("0 0 29 2 *");
        string job = (await _cluster.Client.Services.CreateAsync(spec)).Id;

        Overview overview = (await App.GetAsync("api/overview")).Json.Deserialize(DashboardJson.Default.Overview)!;

        Assert.Equal(["client", "node", "root"], overview.Certificates.Select(static c => c.Kind).Order());
        Assert.Equal(overview.Certificates.OrderBy(static c => c.ExpiresAt), overview.Certificates);
        Assert.All(overview.Certificates, c => Assert.True(c.ExpiresAt > overview.Now));
        NextRun next = Assert.Single(overview.BatchJobs);
        Assert.Equal((job, 2, 29), (next.Service, next.At?.Month, next.At?.Day));
    }

    [Fact]
    public async Task Logs_OfARemovedService_End()
    {
        string id = await _cluster.RunAsync("ended", 1);
        bool isRemoved = false;
        await foreach ((string type, JsonElement data) in App.ReadEventsAsync($"api/logs?service={id}"))
        {
            if (type == "end")
            {
                Assert.Equal((true, "{}"), (isRemoved, data.GetRawText()));
                return;
            }

            // The first event arrives before the managers know about the reader.
            if (type == "lines" && !isRemoved)
            {
                await _cluster.Client.Services.RemoveAsync(id, TestContext.Current.CancellationToken);
                isRemoved = true;
            }
        }

        Assert.Fail("the stream ended without the event 'end'");
    }
}
