// SPDX-License-Identifier: Apache-2.0
using Swarm.EngineApi.Tests.Support;

namespace Swarm.EngineApi.Tests.Clusters;

/// <summary>The requests that clients send to create and join clusters.</summary>
internal static class ClusterRequests
{
    /// <summary>The spec that the Docker CLI sends when no options are set.</summary>
    private const string EmptySpec = """
        {"Labels":null,"Orchestration":{},"Raft":{"ElectionTick":0,"HeartbeatTick":0},"Dispatcher":{},"CAConfig":{},"TaskDefaults":{},
        "EncryptionConfig":{"AutoLockManagers":false}}
        """;

    public static Task<EngineResponse> InitAsync(this EngineApp app, string more = "", string spec = EmptySpec) =>
        app.PostAsync(
            "/v1.50/swarm/init",
            $$"""
            {"ListenAddr":"10.0.0.{{app.Place.Number}}:2377","AdvertiseAddr":"","DataPathAddr":"","DataPathPort":0,"ForceNewCluster":false,
            "Spec":{{spec}},"AutoLockManagers":false,"Availability":"","DefaultAddrPool":[],"SubnetSize":24{{more}}}
            """
        );

    public static Task<EngineResponse> JoinAsync(this EngineApp app, string token, string manager = "10.0.0.1:2377") =>
        app.PostAsync(
            "/v1.50/swarm/join",
            $$"""
            {"ListenAddr":"10.0.0.{{app.Place.Number}}:2377","AdvertiseAddr":"","DataPathAddr":"","RemoteAddrs":["{{manager}}"],
            "JoinToken":"{{token}}","Availability":""}
            """
        );

    public static Task<EngineResponse> LeaveAsync(this EngineApp app, string query = "") => app.PostAsync($"/v1.50/swarm/leave{query}", "");

    public static Task<EngineResponse> UnlockAsync(this EngineApp app, string key) =>
        app.PostAsync("/v1.50/swarm/unlock", $$"""{"UnlockKey":"{{key}}"}""");

    /// <summary>Gets the node's state as the Docker CLI sees it.</summary>
    public static async Task<string> GetStateAsync(this EngineApp app) => (await app.GetAsync("/_ping")).Headers["Swarm"];

    /// <summary>Gets a join token.</summary>
    /// <param name="app">A manager.</param>
    /// <param name="role">Worker or Manager.</param>
    public static async Task<string> GetTokenAsync(this EngineApp app, string role) =>
        (await app.GetAsync("/swarm")).Json.GetProperty("JoinTokens").GetProperty(role).GetString()!;
}
