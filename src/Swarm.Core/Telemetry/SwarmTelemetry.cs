// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Core;

/// <summary>
/// The names of all meters and activity sources of this project. A package uses its own name for both. To collect everything with
/// OpenTelemetry, call <c>metrics.AddMeter(SwarmTelemetry.Meters)</c> and <c>tracing.AddSource(SwarmTelemetry.ActivitySources)</c>.
/// </summary>
public static class SwarmTelemetry
{
    /// <summary>The metrics and activities of a node and its features, and the state of its cluster.</summary>
    public const string Hosting = "Swarm.Hosting";

    /// <summary>The metrics and activities of runs, sandboxes and their commands, as seen by the caller.</summary>
    public const string Client = "Swarm.Client";

    /// <summary>The metrics and activities of the agent, which runs the tasks of a node.</summary>
    public const string Agent = "Swarm.Agent";

    /// <summary>The metrics of tasks as containers.</summary>
    public const string Docker = "Swarm.Runtime.Docker";

    /// <summary>The metrics and activities of tasks inside the application.</summary>
    public const string InProcess = "Swarm.Runtime.InProcess";

    /// <summary>The metrics and activities of the cluster state: commands, log entries and controllers.</summary>
    public const string Store = "Swarm.Store";

    /// <summary>The metrics of Raft groups. The managers of a cluster are a Raft group.</summary>
    public const string Raft = "Swarm.Raft";

    /// <summary>The metrics and activities of the gRPC servers, in addition to those of ASP.NET Core.</summary>
    public const string RpcServer = "Swarm.Rpc.Server";

    /// <summary>The metrics of the gateway.</summary>
    public const string Gateway = "Swarm.Gateway";

    /// <summary>The metrics of overlay networks and DNS servers.</summary>
    public const string Networking = "Swarm.Networking";

    /// <summary>
    /// Metrics with the names of SwarmKit, for existing dashboards. <see cref="Meters"/> does not contain this meter, because it repeats
    /// other metrics.
    /// </summary>
    public const string SwarmKit = "SwarmKit";

    /// <summary>Gets the names of all meters.</summary>
    /// <value>A new array for each call.</value>
    public static string[] Meters => [Hosting, Client, Agent, Docker, InProcess, Store, Raft, RpcServer, Gateway, Networking];

    /// <summary>Gets the names of all activity sources.</summary>
    /// <value>A new array for each call.</value>
    public static string[] ActivitySources => [Hosting, Client, Agent, InProcess, Store, RpcServer];
}
