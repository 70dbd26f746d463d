// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using Swarm.Api;
using Swarm.Core;
using Swarm.EngineApi.Clusters;
using Swarm.EngineApi.Systems;
using Swarm.EngineApi.Tests.Support;
using Swarm.Hosting;

namespace Swarm.EngineApi.Tests.Clusters;

/// <summary>Creates, updates and leaves clusters through the API.</summary>
public sealed class ClusterRoutesTests : IAsyncDisposable
{
    private readonly EngineKit _kit = new();

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _kit.DisposeAsync();

    [Fact]
    public async Task Init_AllSettings_AreInTheCluster_AndTheAddressesSurviveARestart()
    {
        EngineApp app = await _kit.StartAsync();

        EngineResponse created = await app.PostAsync(
            "/v1.50/swarm/init",
            """
            {"ListenAddr":"10.0.0.1:9377","AdvertiseAddr":"10.0.0.1","DataPathAddr":"10.99.0.1","DataPathPort":7789,"ForceNewCluster":false,
            "Spec":{"Labels":null,"Orchestration":{"TaskHistoryRetentionLimit":3},
            "Raft":{"SnapshotInterval":5000,"KeepOldSnapshots":2,"ElectionTick":0,"HeartbeatTick":0},"Dispatcher":{"HeartbeatPeriod":6000000000},
            "CAConfig":{"NodeCertExpiry":2592000000000000},"TaskDefaults":{},"EncryptionConfig":{"AutoLockManagers":false}},
            "AutoLockManagers":false,"Availability":"drain","DefaultAddrPool":["10.20.0.0/16"],"SubnetSize":26}
            """
        );

        Assert.Equal((200, $"\"{app.Node.NodeId}\"\n"), (created.Status, created.Body));
        JsonElement cluster = (await app.GetAsync("/v1.50/swarm")).Json;
        Assert.Equal(
            "ID Version CreatedAt UpdatedAt Spec TLSInfo RootRotationInProgress DefaultAddrPool SubnetSize DataPathPort JoinTokens",
            string.Join(' ', cluster.EnumerateObject().Select(static p => p.Name))
        );
        string spec = """
            {"Name":"default","Labels":{},"Orchestration":{"TaskHistoryRetentionLimit":3},
            "Raft":{"SnapshotInterval":5000,"KeepOldSnapshots":2,"LogEntriesForSlowFollowers":500,"ElectionTick":10,"HeartbeatTick":1},
            "Dispatcher":{"HeartbeatPeriod":6000000000},"CAConfig":{"NodeCertExpiry":2592000000000000},"TaskDefaults":{},
            "EncryptionConfig":{"AutoLockManagers":false}}
            """.ReplaceLineEndings("");
        Assert.Equal(spec, cluster.GetProperty("Spec").GetRawText());
        Assert.Equal("[\"10.20.0.0/16\"]", cluster.GetProperty("DefaultAddrPool").GetRawText());
        Assert.Equal((26, 7789), (cluster.GetProperty("SubnetSize").GetInt32(), cluster.GetProperty("DataPathPort").GetInt32()));
        Assert.StartsWith(
            "-----BEGIN CERTIFICATE-----",
            cluster.GetProperty("TLSInfo").GetProperty("TrustRoot").GetString(),
            StringComparison.Ordinal
        );
        Assert.NotEmpty(cluster.GetProperty("TLSInfo").GetProperty("CertIssuerSubject").GetBytesFromBase64());
        Assert.Equal(
            NodeSpec.Types.Availability.Drain,
            (await app.Node.Client.Nodes.GetAsync(app.Node.NodeId, Cancellation)).Spec.Availability
        );

        app = await _kit.RestartAsync(app);
        await Eventually.TrueAsync(() => app.Node.Status.HasLeader);
        DockerSwarmInfo info = SwarmInfo.Create(app.Node);
        Assert.Equal(("10.0.0.1", "10.0.0.1:9377"), (info.NodeAddr, Assert.Single(info.RemoteManagers!).Addr));
        Assert.Equal((1, 1), (info.Nodes, info.Managers));
        Assert.Null(info.Cluster!.JoinTokens);
    }

    [Fact]
    public async Task Init_TwiceAtOnce_CreatesOneCluster()
    {
        EngineApp app = await _kit.StartAsync();

        EngineResponse[] responses = await Task.WhenAll(app.InitAsync(), app.InitAsync());

        Assert.Equal([200, 503], responses.Select(static r => r.Status).Order());
        Assert.Equal(ClusterMembership.AlreadyInSwarm, responses.Single(static r => r.Status == 503).Error);
        Assert.Equal(app.Node.NodeId, responses.Single(static r => r.Status == 200).Json.GetString());
    }

    [Theory]
    [InlineData(
        ",\"AdvertiseAddr\":\"nosuchif\"",
        400,
        "advertise address must be a non-zero IP address or network interface (with optional port number)"
    )]
    [InlineData(
        ",\"ListenAddr\":\"nosuchif\"",
        400,
        "listen address must be an IP address or network interface (with optional port number)"
    )]
    [InlineData(",\"ListenAddr\":\"\"", 400, "invalid ListenAddr \"\": invalid empty address")]
    [InlineData(
        ",\"DataPathAddr\":\"0.0.0.0\"",
        400,
        "data path address must be a non-zero IP address or network interface (without a port number)"
    )]
    [InlineData(",\"DataPathPort\":80", 500, "Datapath port number is not in valid range (1024-49151) : 80")]
    [InlineData(",\"DefaultAddrPool\":[\"10.0.0.0\"]", 500, "invalid base pool 10.0.0.0: invalid CIDR address: 10.0.0.0")]
    [InlineData(",\"SubnetSize\":30", 500, "subnet size is out of range: 30")]
    [InlineData(",\"Availability\":\"busy\"", 500, "invalid Availability: \"busy\"")]
    [InlineData(",\"Spec\":{\"Name\":\"other\"}", 400, "swarm spec must be named \"default\"")]
    [InlineData(
        ",\"Spec\":{\"CAConfig\":{\"NodeCertExpiry\":1}}",
        400,
        "rpc error: code = InvalidArgument desc = minimum certificate expiry time is: 1h0m0s"
    )]
    public async Task Init_InvalidValue_ChangesNothing(string value, int status, string text)
    {
        EngineApp app = await _kit.StartAsync();

        EngineResponse response = await app.InitAsync(value);

        Assert.Equal((status, text), (response.Status, response.Error));
        Assert.Equal(SwarmNodeState.NoCluster, app.Node.Status.State);
    }

    [Fact]
    public async Task Init_ManagersRejectASetting_LeavesNoCluster()
    {
        EngineApp app = await _kit.StartAsync();

        // A key without its certificate.
        EngineResponse response = await app.InitAsync(spec: """{"CAConfig":{"SigningCAKey":"key"}}""");

        Assert.Equal(400, response.Status);
        Assert.StartsWith("rpc error: code = InvalidArgument desc = ", response.Error, StringComparison.Ordinal);
        Assert.Equal(SwarmNodeState.NoCluster, app.Node.Status.State);
        Assert.Equal(200, (await app.InitAsync()).Status);
    }

    [Fact]
    public async Task Update_SpecOfTheCluster_ChangesOneValue_AndRotatesTokens()
    {
        EngineApp app = await _kit.StartManagerAsync();
        JsonElement before = (await app.GetAsync("/swarm")).Json;
        string spec = before.GetProperty("Spec").GetRawText();
        Assert.Contains("\"TaskHistoryRetentionLimit\":5", spec, StringComparison.Ordinal);
        string changed = spec.Replace("\"TaskHistoryRetentionLimit\":5", "\"TaskHistoryRetentionLimit\":7", StringComparison.Ordinal);

        await UpdateAsync(app, changed, "&rotateManagerToken=false&rotateManagerUnlockKey=false&rotateWorkerToken=true");

        JsonElement after = (await app.GetAsync("/swarm")).Json;
        Assert.Equal(changed, after.GetProperty("Spec").GetRawText());
        Assert.True(VersionOf(after) > VersionOf(before));
        Assert.NotEqual(TokenOf(before, "Worker"), TokenOf(after, "Worker"));
        Assert.Equal(TokenOf(before, "Manager"), TokenOf(after, "Manager"));
    }

    [Fact]
    public async Task Update_AutoLock_CreatesRotatesAndRemovesTheKey()
    {
        EngineApp app = await _kit.StartManagerAsync();
        Assert.Equal("", await ReadKeyAsync(app));

        await SetAutoLockAsync(app, true, rotate: false);
        string first = await ReadKeyAsync(app);
        Assert.StartsWith("SWMKEY-1-", first, StringComparison.Ordinal);
        await SetAutoLockAsync(app, true, rotate: true);
        Assert.NotEqual(first, await ReadKeyAsync(app));
        await SetAutoLockAsync(app, false, rotate: false);

        Assert.Equal("", await ReadKeyAsync(app));
    }

    [Fact]
    public async Task Update_ForceRotate_ReplacesTheRootCertificate_ButSettingsWithoutTheCounterDoNot()
    {
        EngineApp app = await _kit.StartManagerAsync();
        string root = RootOf((await app.GetAsync("/swarm")).Json);

        await UpdateAsync(app, """{"CAConfig":{"ForceRotate":1}}""");
        await Eventually.TrueAsync("the cluster has a new root certificate", async () =>
            (await app.GetAsync("/swarm")).Json is var now && !now.GetProperty("RootRotationInProgress").GetBoolean() && RootOf(now) != root
        );
        root = RootOf((await app.GetAsync("/swarm")).Json);
        await UpdateAsync(app, """{"Orchestration":{"TaskHistoryRetentionLimit":2}}""");

        JsonElement cluster = (await app.GetAsync("/swarm")).Json;
        Assert.Equal((root, false), (RootOf(cluster), cluster.GetProperty("RootRotationInProgress").GetBoolean()));
        Assert.Equal(1, cluster.GetProperty("Spec").GetProperty("CAConfig").GetProperty("ForceRotate").GetInt32());
    }

    [Theory]
    [InlineData("", "{}", 400, "invalid swarm version '': strconv.ParseUint: parsing \"\": invalid syntax")]
    [InlineData("?version=1&rotateWorkerToken=maybe", "{}", 400, "invalid value for rotateWorkerToken: maybe")]
    [InlineData("?version=99999", "{\"Spec\":{}}", 500, "rpc error: code = Unknown desc = update out of sequence")]
    [InlineData(
        "?version=99999",
        "{\"Name\":\"default\",\"CAConfig\":{\"NodeCertExpiry\":1}}",
        400,
        "rpc error: code = InvalidArgument desc = minimum certificate expiry time is: 1h0m0s"
    )]
    [InlineData(
        "?version=1",
        "{\"CAConfig\":{\"ExternalCAs\":[{\"Protocol\":\"acme\",\"URL\":\"https://ca\"}]}}",
        400,
        "invalid protocol: \"acme\""
    )]
    public async Task Update_InvalidRequest_HasDockersError(string query, string body, int status, string text)
    {
        EngineApp app = await _kit.StartManagerAsync();

        EngineResponse response = await app.PostAsync($"/v1.50/swarm/update{query}", body);

        Assert.Equal((status, text), (response.Status, response.Error));
    }

    [Fact]
    public async Task Leave_WhileTasksRun_StopsThemFirst()
    {
        EngineApp app = await _kit.StartAsync();
        Assert.Equal(200, (await app.InitAsync()).Status);
        await app.Node.Client.Services.CreateAsync(ServiceBuilder.Replicated("work", 3).Work(EngineKit.Work), Cancellation);
        await Eventually.TrueAsync(() => app.Place.RunningWork == 3);

        Assert.Equal(200, (await app.LeaveAsync("?force=true")).Status);

        Assert.Equal((0, SwarmNodeState.NoCluster), (app.Place.RunningWork, app.Node.Status.State));
    }

    private static ulong VersionOf(JsonElement cluster) => cluster.GetProperty("Version").GetProperty("Index").GetUInt64();

    private static string TokenOf(JsonElement cluster, string role) => cluster.GetProperty("JoinTokens").GetProperty(role).GetString()!;

    private static string RootOf(JsonElement cluster) => cluster.GetProperty("TLSInfo").GetProperty("TrustRoot").GetString()!;

    private static async Task<string> ReadKeyAsync(EngineApp app) =>
        (await app.GetAsync("/swarm/unlockkey")).Json.GetProperty("UnlockKey").GetString()!;

    private static Task SetAutoLockAsync(EngineApp app, bool isLocked, bool rotate) =>
        UpdateAsync(
            app,
            $$$"""{"EncryptionConfig":{"AutoLockManagers":{{{(isLocked ? "true" : "false")}}}}}""",
            $"&rotateManagerUnlockKey={rotate}"
        );

    // The leader also writes the cluster object, so the version can go stale at any moment.
    private static Task UpdateAsync(EngineApp app, string spec, string query = "") =>
        Eventually.TrueAsync("the cluster accepts the update", async () =>
        {
            ulong version = VersionOf((await app.GetAsync("/swarm")).Json);
            EngineResponse response = await app.PostAsync($"/swarm/update?version={version}{query}", spec);
            Assert.True(response.Status == 200 || response.Error.Contains("sequence", StringComparison.Ordinal), response.Body);
            return response.Status == 200;
        });
}
