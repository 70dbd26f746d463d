// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Nodes;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Standalone.Engines;
using Swarm.EngineApi.Tests.Standalone.Support;

namespace Swarm.EngineApi.Tests.Standalone;

/// <summary>Uses the images, networks, volumes and events of several engines that are presented as one.</summary>
public sealed class StandaloneObjectTests
{
    [Fact]
    public async Task Image_OfOneEngine_IsCopiedToTheEngineOfTheContainer()
    {
        await using StandaloneApp app = await StandaloneApp.StartAsync(engines: 2);
        app.Engines[0].Images["own"] = "sha256:2";

        await app.CreateAsync("node-2/web", """{"Image":"own"}""");
        (int status, string error) = await app.PostAsync("/containers/create", """{"Image":"nothing"}""");

        Assert.Single(app.Engines[1].Containers);
        Assert.True(app.Engines[1].Images.ContainsKey("own"));
        Assert.Equal((404, "No such image: nothing"), (status, JsonNode.Parse(error).GetText("message")));
    }

    [Fact]
    public async Task Pull_AllEnginesGetTheImage_AndAFailureIsShown()
    {
        await using StandaloneApp app = await StandaloneApp.StartAsync(engines: 2);

        (int status, string output) = await app.PostAsync("/images/create?fromImage=nginx&tag=latest");
        (int partly, string oneFailure) = await app.PostAsync("/images/create?fromImage=not-on-node-2");

        Assert.Equal(200, status);
        Assert.All(app.Engines, static e => Assert.True(e.Images.ContainsKey("nginx")));
        Assert.Contains("""{"status":"Status: Downloaded newer image","id":"node-1"}""", output, StringComparison.Ordinal);
        Assert.Equal(200, partly);
        Assert.Contains(
            """{"status":"Failed: pull access denied for not-on-node-2","id":"node-2"}""",
            oneFailure,
            StringComparison.Ordinal
        );
        Assert.DoesNotContain("errorDetail", oneFailure, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Pull_NoEngineGetsTheImage_ReturnsTheErrorOfTheEngine()
    {
        await using StandaloneApp app = await StandaloneApp.StartAsync(engines: 1);

        (int status, string error) = await app.PostAsync("/images/create?fromImage=not-on-node-1");

        Assert.Equal((404, "pull access denied for not-on-node-1"), (status, JsonNode.Parse(error).GetText("message")));
    }

    [Fact]
    public async Task Images_AreListedOnce_AndRemovedEverywhere()
    {
        await using StandaloneApp app = await StandaloneApp.StartAsync(engines: 2);

        Assert.Single((await app.GetJsonAsync("/images/json")).AsArray());
        (int status, string removed) = await app.SendAsync(HttpMethod.Delete, "/images/busybox");

        Assert.Equal((200, """[{"Untagged":"busybox"}]""" + "\n"), (status, removed));
        Assert.All(app.Engines, static e => Assert.Empty(e.Images));
        Assert.Equal(404, (await app.SendAsync(HttpMethod.Delete, "/images/busybox")).Status);
    }

    [Fact]
    public async Task Network_ExistsOnOneEngine_AndItsContainersRunThere()
    {
        await using StandaloneApp app = await StandaloneApp.StartAsync(engines: 2);
        Assert.Equal(201, (await app.PostAsync("/networks/create", """{"Name":"shop"}""")).Status);
        FakeEngine owner = app.Engines.Single(static e => e.Networks.ContainsKey("shop"));
        FakeEngine other = app.Engines.Single(e => e != owner);

        for (int i = 0; i < 3; i++)
        {
            await app.CreateAsync($"web{i}", """{"Image":"busybox","HostConfig":{"NetworkMode":"shop"}}""");
        }

        Assert.Equal(3, owner.Containers.Count);
        Assert.Equal(
            ["node-1/bridge", "node-2/bridge", "shop"],
            (await app.GetJsonAsync("/networks")).AsArray().Select(static n => n.GetText("Name")).Order(StringComparer.Ordinal)
        );
        Assert.Equal(409, (await app.PostAsync("/networks/create", """{"Name":"shop"}""")).Status);

        // The volume goes to the network's engine so that a container can use both, even though the other engine has fewer containers.
        await app.PostAsync("/volumes/create", """{"Name":"files"}""");
        Assert.Single(owner.Volumes);
        await app.CreateAsync($"{other.Name}/alone");
        (int status, string error) = await app.PostAsync("/networks/shop/connect", """{"Container":"alone"}""");
        Assert.Equal(400, status);
        Assert.Contains($"network shop is on {owner.Name}", error, StringComparison.Ordinal);
        Assert.Equal(204, (await app.SendAsync(HttpMethod.Delete, "/networks/shop")).Status);
        Assert.Equal(404, (await app.GetAsync("/networks/shop")).Status);
    }

    [Fact]
    public async Task Objects_OfAComposeProject_AreOnOneEngine()
    {
        const string Labels = "\"Labels\":{\"com.docker.compose.project\":\"shop\"}";
        await using StandaloneApp app = await StandaloneApp.StartAsync(engines: 3);

        // Concurrently, as a client might.
        await Task.WhenAll(Enumerable.Range(0, 4).Select(i => app.PostAsync("/networks/create", $$"""{"Name":"n{{i}}",{{Labels}}}""")));
        await Task.WhenAll(Enumerable.Range(0, 4).Select(i => app.PostAsync("/volumes/create", $$"""{"Name":"v{{i}}",{{Labels}}}""")));

        FakeEngine owner = app.Engines.Single(static e => !e.Volumes.IsEmpty);
        Assert.Equal((5, 4), (owner.Networks.Count, owner.Volumes.Count));
    }

    [Fact]
    public async Task Volume_KeepsItsContainersOnItsEngine()
    {
        await using StandaloneApp app = await StandaloneApp.StartAsync(engines: 3);
        Assert.Equal(201, (await app.PostAsync("/volumes/create", """{"Name":"node-2/data"}""")).Status);

        await app.CreateAsync("db", """{"Image":"busybox","HostConfig":{"Binds":["data:/data"]}}""");
        await app.SendAsync(HttpMethod.Delete, "/containers/db");
        await app.CreateAsync("db", """{"Image":"busybox","HostConfig":{"Binds":["node-2/data:/data"]}}""");

        Assert.Equal("data:/data", app.Engines[1].Containers.Values.Single()["HostConfig"]!["Binds"]![0].AsText());
        Assert.Equal(201, (await app.PostAsync("/volumes/create", """{"Name":"data"}""")).Status);
        Assert.Single((await app.GetJsonAsync("/volumes"))["Volumes"]!.AsArray());
        Assert.Equal(204, (await app.SendAsync(HttpMethod.Delete, "/volumes/data")).Status);
        Assert.Equal(404, (await app.GetAsync("/volumes/data")).Status);
    }

    [Fact]
    public async Task Events_OfAllEngines_AreInOneStream_AlsoAfterAReturn()
    {
        await using StandaloneApp app = await StandaloneApp.StartAsync(engines: 2);
        using StreamReader events = await app.OpenEventsAsync();

        await app.CreateAsync("node-1/web");
        Assert.Equal("node-1", await ReadEngineAsync(events));
        await app.CreateAsync("node-2/db");
        Assert.Equal("node-2", await ReadEngineAsync(events));

        await app.Engines[1].StopAsync();
        await app.WaitAsync(app.Engines[1], EngineState.Gone);
        await app.Engines[1].StartAsync();
        await app.WaitAsync(app.Engines[1], EngineState.Ready);

        // The stream reconnects shortly afterward. The fake engine keeps no history, so keep publishing the event until then.
        Task<string> next = ReadEngineAsync(events);
        await Eventually.TrueAsync("the stream contains the event", () =>
        {
            app.Engines[1].Publish("start", "1");
            return Task.FromResult(next.IsCompleted);
        });

        Assert.Equal("node-2", await next);
    }

    [Fact]
    public async Task Prune_AddsTheResultsOfAllEngines()
    {
        await using StandaloneApp app = await StandaloneApp.StartAsync(engines: 2);

        (int status, string result) = await app.PostAsync("/containers/prune");

        Assert.Equal((200, """{"ContainersDeleted":["node-1","node-2"],"SpaceReclaimed":20}""" + "\n"), (status, result));
    }

    [Fact]
    public async Task Image_OfOneEngine_IsInspectedThere()
    {
        await using StandaloneApp app = await StandaloneApp.StartAsync(engines: 2);
        app.Engines[1].Images["own"] = "sha256:2";

        Assert.Equal("sha256:2", (await app.GetJsonAsync("/images/own/json")).GetText("Id"));
        Assert.Equal(404, (await app.SendAsync(HttpMethod.Get, "/images/nothing/json")).Status);
    }

    [Fact]
    public async Task Save_SeveralImages_NeedsOneEngineWithAllOfThem()
    {
        await using StandaloneApp app = await StandaloneApp.StartAsync(engines: 2);
        app.Engines[0].Images["first"] = "sha256:2";
        app.Engines[1].Images["second"] = "sha256:3";

        (int status, string archive) = await app.SendAsync(HttpMethod.Get, "/images/get?names=busybox&names=second");
        (int split, string error) = await app.SendAsync(HttpMethod.Get, "/images/get?names=first&names=second");

        Assert.Equal((200, "busybox,second of node-2"), (status, archive));
        Assert.Equal(400, split);
        Assert.Contains("Save them separately", error, StringComparison.Ordinal);
        Assert.Equal(404, (await app.SendAsync(HttpMethod.Get, "/images/get?names=nothing")).Status);
    }

    [Fact]
    public async Task Build_AlwaysUsesTheFirstEngine()
    {
        await using StandaloneApp app = await StandaloneApp.StartAsync(engines: 2);

        Assert.Equal((200, "built on node-1"), await app.PostAsync("/v1.50/build?t=own"));
        Assert.Equal((200, "built on node-1"), await app.PostAsync("/build"));
    }

    private static async Task<string> ReadEngineAsync(StreamReader events)
    {
        string line = await events.ReadLineAsync(TestContext.Current.CancellationToken) ?? "";
        return JsonNode.Parse(line)!["Actor"]!["Attributes"].GetText("node.name");
    }
}
