// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Nodes;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Standalone.Containers;

namespace Swarm.EngineApi.Tests.Standalone;

public sealed class CreateBodyTests
{
    [Fact]
    public void Conditions_InVariables_MoveToLabels()
    {
        CreateBody body = Read(
            """{"Image":"nginx","Env":["A=1","constraint:storage==ssd","affinity:container!=~web*","B=constraint:x"]}"""
        );

        Assert.Equal(["storage==ssd"], body.Constraints.Select(static c => c.Text));
        Assert.Equal(["container!=~web*"], body.Affinities.Select(static a => a.Text));
        Assert.Equal(
            """{"Image":"nginx","Env":["A=1","B=constraint:x"],"Labels":{"com.docker.swarm.constraints":"[\"storage==ssd\"]","""
                + "\""
                + """com.docker.swarm.affinities":"[\"container!=~web*\"]"}}""",
            JsonFields.WriteText(body.Json)
        );
    }

    [Fact]
    public void Conditions_InLabelsAndVariables_AllApply()
    {
        CreateBody body = Read("""{"Env":["constraint:b==2"],"Labels":{"com.docker.swarm.constraints":"[\"a==1\"]"}}""");

        Assert.Equal(["a==1", "b==2"], body.Constraints.Select(static c => c.Text));
        Assert.Equal("""["a==1","b==2"]""", body.Json["Labels"].GetText("com.docker.swarm.constraints"));
    }

    [Fact]
    public void Conditions_None_ChangeNothing()
    {
        const string Text = """{"Image":"nginx","Env":["A=1"],"Labels":{"x":"y"},"HostConfig":{"Memory":9007199254740993}}""";

        Assert.Equal(Text, JsonFields.WriteText(Read(Text).Json));
    }

    [Fact]
    public void Conditions_InvalidLabel_IsRejected()
    {
        var error = Assert.Throws<EngineApiException>(() => Read("""{"Labels":{"com.docker.swarm.constraints":"a==1"}}"""));

        MessageAssert.Mentions(error.Message, "com.docker.swarm.constraints", "use a list");
    }

    [Fact]
    public void References_AllPlaces_AreFoundAndChanged()
    {
        CreateBody body = Read(
            """
            {"HostConfig":{
              "NetworkMode":"shop","PidMode":"container:web","IpcMode":"private",
              "VolumesFrom":["node-1/data:ro"],"Links":["db","node-1/cache:c"],
              "Binds":["files:/files:ro","/etc:/etc"],
              "Mounts":[{"Type":"volume","Source":"logs","Target":"/logs"},{"Type":"bind","Source":"/srv","Target":"/srv"}]},
             "NetworkingConfig":{"EndpointsConfig":{"shop":{"Aliases":["x"],"Links":["db:database"]},"bridge":{}}}}
            """
        );

        Assert.Equal(
            ["Container cache", "Container data", "Container db", "Container web", "Network shop", "Volume files", "Volume logs"],
            body.GetReferences().Select(static r => $"{r.Kind} {r.Name.Split('/')[^1]}").Order(StringComparer.Ordinal)
        );

        body.RewriteReferences(static (kind, name) => $"{kind}-{name.Split('/')[^1]}");

        JsonNode host = body.Json["HostConfig"]!;
        Assert.Equal(
            ("Network-shop", "container:Container-web", "private"),
            (host.GetText("NetworkMode"), host.GetText("PidMode"), host.GetText("IpcMode"))
        );
        Assert.Equal(["Container-data:ro"], Texts(host["VolumesFrom"]));
        Assert.Equal(["Container-db:db", "Container-cache:c"], Texts(host["Links"]));
        Assert.Equal(["Volume-files:/files:ro", "/etc:/etc"], Texts(host["Binds"]));
        Assert.Equal(["Volume-logs", "/srv"], host.GetItems("Mounts").Select(static m => m.GetText("Source")));
        JsonNode endpoints = body.Json["NetworkingConfig"]!["EndpointsConfig"]!;
        Assert.Equal(["x"], Texts(endpoints["Network-shop"]!["Aliases"]));
        Assert.Equal(["Container-db:database"], Texts(endpoints["Network-shop"]!["Links"]));
        Assert.NotNull(endpoints["bridge"]);
    }

    [Theory]
    [InlineData("")]
    [InlineData("default")]
    [InlineData("bridge")]
    [InlineData("host")]
    [InlineData("none")]
    public void References_NetworkOfEachEngine_IsNone(string mode) =>
        Assert.Empty(Read($$"""{"HostConfig":{"NetworkMode":"{{mode}}"} }""").GetReferences());

    private static CreateBody Read(string text) => new((JsonObject)JsonNode.Parse(text)!);

    private static IEnumerable<string> Texts(JsonNode? list) => list.AsItems().Select(static i => i.AsText());
}
