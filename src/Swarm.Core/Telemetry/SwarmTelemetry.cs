// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Core;

/// <summary>
/// The names of this library's meters and activity sources, each named after its package. To collect everything with OpenTelemetry, call
/// <c>metrics.AddMeter(SwarmTelemetry.Meters)</c> and <c>tracing.AddSource(SwarmTelemetry.ActivitySources)</c>.
/// </summary>
public static class SwarmTelemetry
{
    /// <summary>Metrics and activities for a node, its features and the state of its cluster.</summary>
    public const string Hosting = "Swarm.Hosting";

    /// <summary>Client-side metrics and activities for runs, sandboxes and their commands.</summary>
    public const string Client = "Swarm.Client";

    /// <summary>Metrics and activities for the agent, which runs a node's tasks.</summary>
    public const string Agent = "Swarm.Agent";

    /// <summary>Metrics for container tasks.</summary>
    public const string Docker = "Swarm.Runtime.Docker";

    /// <summary>Metrics and activities for in-process tasks.</summary>
    public const string InProcess = "Swarm.Runtime.InProcess";

    /// <summary>Metrics and activities for the cluster store: commands, log entries and controllers.</summary>
    public const string Store = "Swarm.Store";

    /// <summary>Metrics for Raft groups, including the one formed by the cluster's managers.</summary>
    public const string Raft = "Swarm.Raft";

    /// <summary>gRPC server metrics and activities that supplement ASP.NET Core's.</summary>
    public const string RpcServer = "Swarm.Rpc.Server";

    /// <summary>Gateway metrics.</summary>
    public const string Gateway = "Swarm.Gateway";

    /// <summary>Metrics for overlay networks and DNS servers.</summary>
    public const string Networking = "Swarm.Networking";

    /// <summary>
    /// Metrics under SwarmKit's names, for existing dashboards. This meter duplicates others, so it is not included in
    /// <see cref="Meters"/>.
    /// </summary>
    public const string SwarmKit = "SwarmKit";

    /// <summary>Gets the names of all meters.</summary>
    /// <value>A new array on each access.</value>
    public static string[] Meters => [Hosting, Client, Agent, Docker, InProcess, Store, Raft, RpcServer, Gateway, Networking];

    /// <summary>Gets the names of all activity sources.</summary>
    /// <value>A new array on each access.</value>
    public static string[] ActivitySources => [Hosting, Client, Agent, InProcess, Store, RpcServer];
}
