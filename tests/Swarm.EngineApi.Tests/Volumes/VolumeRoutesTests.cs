// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using Swarm.Api.Objects;
using Swarm.EngineApi.Tests.Support;

namespace Swarm.EngineApi.Tests.Volumes;

public sealed class VolumeRoutesTests : IAsyncLifetime
{
    private readonly EngineCluster _cluster = new();

    // The managers also update the volume, because its plugin doesn't exist.
    private Task<EngineResponse> DrainAsync(string name) =>
        EngineKit.UpdateAsync(async () =>
        {
            JsonElement volume = (await App.GetAsync($"/volumes/{name}")).Json.GetProperty("ClusterVolume");
            ulong version = volume.GetProperty("Version").GetProperty("Index").GetUInt64();
            return await App.SendAsync(
                HttpMethod.Put,
                FormattableString.Invariant($"/volumes/{name}?version={version}"),
                """{"Spec":{"Availability":"drain"}}"""
            );
        });

    private const string Spec = """
        "ClusterVolumeSpec":{"AccessMode":{"Scope":"multi","Sharing":"all","BlockVolume":{}},"AccessibilityRequirements":{},
        "CapacityRange":{"RequiredBytes":0,"LimitBytes":0},"Availability":"active"},"Driver":"csi-nosuch"
        """;

    private EngineApp App => _cluster.App;

    public ValueTask InitializeAsync() => _cluster.InitializeAsync();

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task ClusterVolume_CreatedChangedAndRemoved_HasDockersResponses()
    {
        EngineResponse created = await CreateAsync("cv");
        JsonElement volume = created.Json.GetProperty("ClusterVolume");
        string id = volume.GetProperty("ID").GetString()!;
        EngineResponse changed = await DrainAsync("cv");
        JsonElement found = (await App.GetAsync($"/volumes/{id}")).Json;
        EngineResponse removed = await App.SendAsync(HttpMethod.Delete, "/volumes/cv?force=1");

        Assert.Equal(
            (201, "csi-nosuch", "global"),
            (created.Status, created.Json.GetProperty("Driver").GetString(), created.Json.GetProperty("Scope").GetString())
        );
        Assert.Equal((200, ""), (changed.Status, changed.Body));
        Assert.Equal("drain", found.GetProperty("ClusterVolume").GetProperty("Spec").GetProperty("Availability").GetString());
        Assert.Equal((204, ""), (removed.Status, removed.Body));
    }

    [Fact]
    public async Task List_BothSides_AreMerged()
    {
        await CreateAsync("listed");
        _cluster.Engine.Objects["/volumes"] = """{"Volumes":[{"Name":"local1"}],"Warnings":["w"]}""";

        JsonElement list = (await App.GetAsync("/volumes")).Json;
        JsonElement old = (await App.GetAsync("/v1.41/volumes")).Json;

        Assert.Equal("local1", list.GetProperty("Volumes")[0].GetProperty("Name").GetString());
        Assert.Contains("listed", list.GetProperty("Volumes").EnumerateArray().Select(static v => v.GetProperty("Name").GetString()));
        Assert.Equal("""["w"]""", list.GetProperty("Warnings").GetRawText());
        Assert.Equal(1, old.GetProperty("Volumes").GetArrayLength());
    }

    [Fact]
    public async Task Request_ForAVolumeOfTheEngine_IsForwarded()
    {
        await CreateAsync("both");
        _cluster.Engine.Objects["/volumes/both"] = "{}";

        Assert.Equal(FixedEngine.Response, (await App.GetAsync("/volumes/both")).Json.GetString());
        Assert.Equal(FixedEngine.Response, (await App.SendAsync(HttpMethod.Delete, "/volumes/both")).Json.GetString());
        Assert.Equal(FixedEngine.Response, (await App.SendAsync(HttpMethod.Delete, "/volumes/nosuch?force=1")).Json.GetString());
        Assert.Equal(FixedEngine.Response, (await App.PostAsync("/volumes/create", """{"Name":"local2"}""")).Json.GetString());
    }

    // An engine volume with the same name would take precedence. Only the ID identifies the cluster volume unambiguously.
    [Fact]
    public async Task Remove_EngineDoesNotRespond_DeletesTheClusterVolumeOnlyByItsId()
    {
        string id = (await CreateAsync("kept")).Json.GetProperty("ClusterVolume").GetProperty("ID").GetString()!;
        _cluster.Engine.IsStopped = true;
        try
        {
            EngineResponse[] rejected =
            [
                await App.SendAsync(HttpMethod.Delete, "/volumes/kept"),
                await App.SendAsync(HttpMethod.Delete, "/volumes/kept?force=1"),
            ];
            Assert.All(rejected, static response =>
                Assert.Equal((503, "the Docker Engine does not respond"), (response.Status, response.Error))
            );
            Assert.False(_cluster.State.Get<Volume>(id)!.PendingDelete);

            EngineResponse removed = await App.SendAsync(HttpMethod.Delete, $"/volumes/{id}?force=1");
            Assert.Equal((204, ""), (removed.Status, removed.Body));
        }
        finally
        {
            _cluster.Engine.IsStopped = false;
        }
    }

    [Fact]
    public async Task Request_ForAVolumeThatNobodyHas_HasTheErrorOfTheCluster()
    {
        EngineResponse[] responses = [await App.GetAsync("/volumes/cv1"), await App.SendAsync(HttpMethod.Delete, "/volumes/cv1")];

        Assert.All(responses, static response => Assert.Equal((404, "volume cv1 not found"), (response.Status, response.Error)));
        Assert.Equal(FixedEngine.Response, (await App.GetAsync("/v1.41/volumes/cv1")).Json.GetString());
    }

    [Fact]
    public async Task Request_Invalid_HasDockersError()
    {
        await CreateAsync("known");
        EngineResponse secret = await App.PostAsync(
            "/volumes/create",
            """{"ClusterVolumeSpec":{"AccessMode":{"BlockVolume":{}},"Secrets":[{"Key":"a","Secret":"s"}]},"Driver":"d","Name":"cv1"}"""
        );
        EngineResponse version = await App.SendAsync(HttpMethod.Put, "/volumes/known", "{}");
        EngineResponse conflict = await App.SendAsync(HttpMethod.Put, "/volumes/known?version=999999", "{}");
        EngineResponse missing = await App.SendAsync(HttpMethod.Put, "/volumes/nosuch?version=1", "{}");

        Assert.Equal((400, "rpc error: code = InvalidArgument desc = secret not found: s"), (secret.Status, secret.Error));
        Assert.Equal(
            (400, "invalid swarm object version '': strconv.ParseUint: parsing \"\": invalid syntax"),
            (version.Status, version.Error)
        );
        Assert.Equal((500, "rpc error: code = Unknown desc = update out of sequence"), (conflict.Status, conflict.Error));
        Assert.Equal((404, "volume nosuch not found"), (missing.Status, missing.Error));
    }

    private Task<EngineResponse> CreateAsync(string name) => App.PostAsync("/volumes/create", "{" + Spec + $",\"Name\":\"{name}\"}}");
}
